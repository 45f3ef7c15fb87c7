//! Builds the manual as a site with mdBook. `xtask/site` has its configuration, script and styles.
//!
//! | Module | Purpose |
//! |---|---|
//! | `contents` | The navigation, from the manual's index |
//! | `stage` | Copies of the pages, and of the files that they link to |
//! | `links` | A check of the links in the result |

mod contents;
mod links;
mod stage;

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use crate::files::{copy, empty_directory, failed};
use crate::run::{cargo_command, command, root, run, target};
use crate::serve::serve;
use crate::tools::{CHROMIUM, MDBOOK, NODE, NPM, npm, setup};

const ASSETS: &str = "xtask/site";
const MERMAID: &str = "node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js";

/// The options of `cargo xtask site`.
#[derive(clap::Args, Default)]
pub struct Options {
    /// Leave out the Rust API documentation, which has to compile the crates.
    #[arg(long)]
    no_rustdoc: bool,
    /// Then serve the site on this port of localhost.
    #[arg(long, value_name = "PORT", num_args = 0..=1, default_missing_value = "3000")]
    serve: Option<u16>,
}

/// Builds the site into `target/site`.
///
/// # Errors
///
/// A tool is missing, the index lacks a page, or a link of the site is broken.
pub fn build(options: &Options) -> Result<(), String> {
    setup::tools(&[MDBOOK, NPM])?;
    npm::install(ASSETS)?;
    let (assets, book, site) = (root().join(ASSETS), target().join("site-book"), target().join("site"));
    empty_directory(&book)?;
    for file in ["book.toml", "site.css", "site.js"] {
        copy(&assets.join(file), &book.join(file))?;
    }
    copy(&assets.join(MERMAID), &book.join("src/mermaid.js"))?;
    stage::all(&book.join("src"), !options.no_rustdoc)?;
    run(command(MDBOOK.need()?).arg("build").arg(&book).arg("--dest-dir").arg(&site))?;
    if !options.no_rustdoc {
        rustdoc(&site.join(stage::RUSTDOC))?;
    }
    links::check(&site)?;
    println!("the site is in {}", site.display());
    options.serve.map_or(Ok(()), |port| show(&site, port))
}

/// Builds the site, and tries its tabs, diagrams and search in Chromium.
pub(crate) fn test() -> Result<(), String> {
    build(&Options::default())?;
    npm::install_tools()?;
    let script = root().join(ASSETS).join("site.test.mjs");
    run(command(NODE.need()?).arg(script).arg(target().join("site")).arg(CHROMIUM.need()?))
}

fn rustdoc(to: &Path) -> Result<(), String> {
    // In the usual directory, the result would include whatever else has been documented.
    let build = target().join("site-rustdoc");
    let mut doc = cargo_command();
    doc.args(["doc", "--locked", "--no-deps", "--lib", "--target-dir"]).arg(&build);
    run(doc.args(stage::CRATES.map(|(name, _)| format!("--package={name}"))))?;
    fs::rename(build.join("doc"), to).map_err(failed(to))
}

fn show(site: &Path, port: u16) -> Result<(), String> {
    let listener = TcpListener::bind(("127.0.0.1", port)).map_err(|error| format!("port {port}: {error}"))?;
    println!("serving it at http://localhost:{port}/");
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let Err(error) = runtime.block_on(serve(listener, site));
    Err(error.to_string())
}
