//! Windows, as far as it can be had on Linux: cross-compiling, and Wine.

use std::fs;
use std::path::Path;

use crate::run::{cargo_command, command, run, target};
use crate::tools::setup;
use crate::tools::{MINGW, WINE};

/// Windows, with the C compiler that Debian has for it.
const WINDOWS: &str = "x86_64-pc-windows-gnu";

/// Where the programs of Rust that run under Debian's Wine take random numbers from: a library that it lacks.
const RANDOM: &str = "
#include <windows.h>
BOOLEAN NTAPI SystemFunction036(PVOID, ULONG);
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE bytes, SIZE_T length) {
    return SystemFunction036(bytes, (ULONG)length);
}
";

/// The crates whose tests run there: the core, links, the node with its store, and the binary.
const TESTED: [&str; 8] = ["-p", "paxoskv-core", "-p", "paxoskv-links", "-p", "paxoskv", "-p", "paxoskv-cli"];

/// Compiles the program and its tests for Windows, and runs them under Wine.
///
/// # Errors
///
/// The tests did not compile, or did not succeed.
pub fn check() -> Result<(), String> {
    setup::tools(&[MINGW, WINE])?;
    setup::add_target(WINDOWS)?;
    let folder = target().join(WINDOWS).join("debug");
    random_numbers(&folder.join("deps")).map_err(|error| format!("{}: {error}", folder.display()))?;
    let test = |which: &[&str]| {
        run(cargo_command()
            .args(["test", "--locked", "--profile", "dev", "--target", WINDOWS])
            .args(TESTED)
            .args(which)
            .env("CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER", WINE.need()?)
            .env("WINEPREFIX", target().join("wine"))
            .env("WINEDEBUG", "-all"))
    };
    // Wine has a file system of its own, on which to cut and change a store at every single byte takes hours.
    test(&["--lib", "--", "--include-ignored", "--skip", "storage::tests::bytes", "--skip", "more_seeds"])?;
    test(&["--test", "program", "--", "--include-ignored"])
}

/// Puts the library where the tests find it, and where the program does that they start.
fn random_numbers(folder: &Path) -> Result<(), String> {
    let failed = |error: std::io::Error| error.to_string();
    fs::create_dir_all(folder).map_err(failed)?;
    let (source, library) = (folder.join("random.c"), folder.join("bcryptprimitives.dll"));
    fs::write(&source, RANDOM).map_err(failed)?;
    run(command(MINGW.need()?).arg("-shared").arg("-o").arg(&library).arg(&source).arg("-ladvapi32"))?;
    fs::copy(&library, folder.with_file_name("bcryptprimitives.dll")).map_err(failed)?;
    Ok(())
}
