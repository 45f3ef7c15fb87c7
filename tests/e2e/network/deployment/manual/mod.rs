//! Follows the pages of the manual that have programs for Node or Rust.
//!
//! The other files of this directory are the Rust programs of the recipes. They are compiled into this binary, which
//! takes much less time than an executable for each. `cargo run` on such a page starts the page's test again, and that
//! runs the program instead.

use std::error::Error;

use paxoskv_harness::guide::{Reader, folder};
use paxoskv_harness::processes::program;

/// Set in a process that stands for a page's Rust program.
const AS_PROGRAM: &str = "RUN_PROGRAM_OF_PAGE";

/// Follows a page in a project that has installed the npm package, and in which `cargo` runs a shell script.
fn follow(page: &str, cargo: &str) {
    let (mut reader, web) = (Reader::open(page), folder().join("../web"));
    reader.prepare(&format!(
        "mkdir node_modules && ln -s '{web}/pkg' node_modules/paxoskv
         ln -s '{web}/node_modules/node-cron' node_modules && cp '{web}/examples/cron/job.js' job.mjs",
        web = web.display()
    ));
    reader.install("cargo", cargo);
    reader.finish().unwrap_or_else(|error| panic!("{error}"));
}

fn follow_with_example(page: &str, name: &str) {
    let example = program().with_file_name("examples").join(name);
    follow(page, &format!("exec '{}'", example.display()));
}

/// Follows a recipe, or runs its `main` if the page has started this process.
fn recipe(name: &str, main: fn() -> Result<(), Box<dyn Error>>) {
    if std::env::var_os(AS_PROGRAM).is_some() {
        // The script below discards standard output, which has the test runner's report.
        let output = std::fs::File::options().append(true).open("/dev/fd/3").unwrap();
        nix::unistd::dup2_stdout(output).unwrap();
        return main().unwrap();
    }
    let (binary, test) = (std::env::current_exe().unwrap(), format!("deployment::manual::{name}::page"));
    let run = format!("exec '{}' --exact {test} --nocapture 3>&1 > /dev/null", binary.display());
    follow(&format!("recipes/{name}"), &format!("export {AS_PROGRAM}=1\n{run}"));
}

/// Defines a module for each recipe, with its Rust program and its test.
macro_rules! recipes {
    ($($name:ident),*) => {
        $(mod $name {
            include!(concat!(stringify!($name), ".rs"));

            #[test]
            fn page() {
                super::recipe(stringify!($name), main);
            }
        })*
    };
}

recipes!(configuration, counter, discovery, leader, lock);

#[test]
fn deployment() {
    follow_with_example("operations/deploy", "service");
}

#[test]
fn job_once() {
    follow_with_example("recipes/job-once", "job");
}

#[test]
fn node_tutorial() {
    follow("start/node", "exit 1");
}

#[test]
fn rust_tutorial() {
    follow_with_example("start/rust", "service");
}
