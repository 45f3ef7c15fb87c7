//! Generates the reference pages of the CLI, the HTTP API, the settings and the metrics from their sources.

mod commands;
mod http;
mod metrics;
mod settings;
mod text;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::files::{read, write};
use crate::run::{all_errors, cargo, command, root, target};

/// Rewrites the pages. Without a `program`, it builds `paxoskv`.
///
/// # Errors
///
/// A source has an unexpected form, or the program does not build or run.
pub fn rewrite(program: Option<PathBuf>) -> Result<(), String> {
    let build = || {
        cargo(&["build", "--locked", "--package", "paxoskv-cli"])?;
        Ok(target().join("debug/paxoskv").with_extension(std::env::consts::EXE_EXTENSION))
    };
    let program = program.map_or_else(build, |path| std::path::absolute(path).map_err(|e| e.to_string()))?;
    pages(&program)?.iter().try_for_each(|(path, page)| write(&root().join(path), page))
}

/// Checks that the committed pages are current.
pub(crate) fn check(program: &Path) -> Result<(), String> {
    all_errors(pages(program)?.iter().map(|(path, page)| match read(&root().join(path))? == *page {
        true => Ok(()),
        false => Err(format!("{path} differs from its source: run `cargo xtask reference`")),
    }))
}

/// Each page's path and text.
fn pages(program: &Path) -> Result<Vec<(String, String)>, String> {
    let pages = [
        ("commands", "CLI commands", "the help of `paxoskv`", commands::page(program)?),
        ("http-operations", "HTTP operations", "the [OpenAPI description][source]", http::page()?),
        ("settings", "Settings", "the documentation of the Rust types", settings::page(program)?),
        ("metrics", "Metrics", "a node's `/metrics`", metrics::page(program)?),
    ];
    let finish = |(name, title, source, body): (&str, &str, &str, String)| {
        let source = source.replace("[source]", &format!("(../../{})", http::SOURCE));
        let notice =
            text::paragraph(&format!("*`cargo xtask reference` generates this page from {source}.*"));
        (format!("docs/reference/{name}.md"), format!("# {title}\n\n{notice}{}\n", body.trim_end()))
    };
    Ok(pages.map(finish).into())
}

/// The program, without the options that the environment may have.
fn paxoskv(program: &Path) -> Command {
    let mut paxoskv = command(program);
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("PAXOSKV_") {
            paxoskv.env_remove(name);
        }
    }
    paxoskv.env_remove("RUST_LOG").env_remove("COLUMNS").env("NO_COLOR", "1");
    paxoskv
}
