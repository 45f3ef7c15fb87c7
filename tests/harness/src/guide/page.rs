//! Extracts the files and commands from the code blocks of a page.

use std::path::{Path, PathBuf};

/// The first tutorial's command to start three nodes. It also runs before a page that starts no nodes itself.
const START: &str = "for n in 1 2 3; do paxoskv node --peers localhost:7401,localhost:7402,localhost:7403 2> node-$n.log & done";

/// The languages of blocks that are neither run nor saved.
const SHOWN: [&str; 4] = ["ini", "mermaid", "sql", "text"];

/// Pages that show Cargo commands or manifests, which are not run.
const WITH_CARGO: &[&str] = &[
    "../README",
    "operations/deploy",
    "reference/react",
    "reference/stores-and-transports",
    "start/browser",
    "start/cli",
    "start/node",
    "start/rust",
    "start/workers",
];

/// Tested files that contain the Rust blocks of all pages. `tests/e2e/npm/package/readme.rs` runs the README's.
const RUST_SOURCES: &[&str] = &[
    "../README.md",
    "../node/examples/job.rs",
    "../node/examples/service.rs",
    "../node/tests/public/embedding/recipes.rs",
    "../tests/e2e/network/deployment/manual/configuration.rs",
    "../tests/e2e/network/deployment/manual/counter.rs",
    "../tests/e2e/network/deployment/manual/discovery.rs",
    "../tests/e2e/network/deployment/manual/leader.rs",
    "../tests/e2e/network/deployment/manual/lock.rs",
    "../web/examples/rust-tabs/src/lib.rs",
];

#[derive(Default)]
pub(super) struct Page {
    /// The name and lines of each file that the reader must save.
    pub(super) files: Vec<(String, Vec<String>)>,
    pub(super) steps: Vec<Step>,
}

/// A command, its line number in the page, and its expected output.
pub(super) struct Step {
    pub(super) line: usize,
    pub(super) command: String,
    pub(super) prints: Vec<String>,
}

/// A code block: the line number of its opening fence, its language, and its lines.
type Block = (usize, String, Vec<String>);

/// The `docs` directory.
pub fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs")
}

/// Parses a page of `docs`, such as `start/cli`. Panics if it has a code block that no test covers.
#[track_caller]
pub(super) fn read(page: &str) -> Page {
    let text = std::fs::read_to_string(folder().join(page).with_extension("md"));
    let text = text.unwrap_or_else(|error| panic!("{page}.md: {error}"));
    let mut read = Page::default();
    for block in blocks(&text) {
        let (line, language, lines) = &block;
        match (&**language, file(&block)) {
            (_, Some(name)) => read.files.push((name.to_owned(), lines.clone())),
            ("console", _) => read.steps.extend(steps(&block)),
            ("js" | "jsx", _) => {
                assert!(is_checked(lines), "{page}.md:{line}: no checked example has this code")
            }
            (language, _) if SHOWN.contains(&language) => {}
            ("sh" | "toml", _) if WITH_CARGO.contains(&page) => {}
            ("rust" | "rust,no_run" | "rust,test_harness", _) => {
                let mut sources =
                    RUST_SOURCES.iter().flat_map(|file| std::fs::read_to_string(folder().join(file)));
                assert!(
                    sources.any(|text| text.contains(&lines.join("\n"))),
                    "{page}.md:{line}: no test has this code"
                );
            }
            _ => panic!("{page}.md:{line}: expected a `console` block, or a comment with a file name"),
        }
    }
    let starts =
        |step: &Step| ["for seat in 1 2", "for n in 1 2"].iter().any(|start| step.command.starts_with(start));
    if !read.steps.is_empty() && !read.steps.iter().any(starts) {
        let step = |command: &str, prints: &[&str]| {
            let prints = prints.iter().map(ToString::to_string).collect();
            Step { line: 0, command: command.to_owned(), prints }
        };
        let ready = step("curl localhost:7401/readyz", &["[quorum:yes] 3 of 3 seats"]);
        read.steps.splice(0..0, [step(START, &[]), ready]);
    }
    read
}

/// The JavaScript blocks in the section of a page that has this second-level heading.
#[track_caller]
pub fn scripts<'a>(page: &'a str, heading: &str) -> Vec<&'a str> {
    let start = format!("\n## {heading}\n");
    let Some((_, rest)) = page.split_once(&start) else { panic!("no section is called {heading:?}") };
    let section = rest.split_once("\n## ").map_or(rest, |(section, _)| section);
    let scripts: Vec<&str> =
        section.split("```js\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(!scripts.is_empty(), "the section {heading:?} has no JavaScript");
    scripts
}

fn blocks(text: &str) -> Vec<Block> {
    let (mut blocks, mut open): (Vec<Block>, Option<Block>) = (Vec::new(), None);
    for (line, text) in (1..).zip(text.lines()) {
        match (text.strip_prefix("```"), &mut open) {
            (Some(_), Some(_)) => blocks.extend(open.take()),
            (Some(language), None) => open = Some((line, language.to_owned(), Vec::new())),
            (None, Some((.., lines))) => lines.push(text.to_owned()),
            (None, None) => {}
        }
    }
    assert!(open.is_none(), "unclosed code block");
    blocks
}

fn steps((line, _, lines): &Block) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for (line, text) in (line + 1..).zip(lines) {
        match (text.strip_prefix("$ "), text.strip_prefix("> "), steps.last_mut()) {
            (Some(command), ..) => steps.push(Step { line, command: command.to_owned(), prints: Vec::new() }),
            (_, Some(more), Some(last)) if last.prints.is_empty() => last.command += &format!("\n{more}"),
            (.., Some(last)) => last.prints.push(text.clone()),
            (.., None) => panic!("line {line}: a `console` block must start with a command"),
        }
    }
    steps
}

/// The file name in a block's first comment, if any: `# name`, `# name: description`, `// name.mjs` or
/// `<!-- name -->`.
fn file((_, language, lines): &Block) -> Option<&str> {
    let (first, second) = (lines.first()?, lines.get(1)?);
    match &**language {
        "toml" | "yaml" => first.strip_prefix("# "),
        "python" => first.strip_prefix("# ")?.split(':').next(),
        "sh" if first.starts_with("#!") => second.strip_prefix("# ")?.split(':').next(),
        "js" => first.strip_prefix("// ").filter(|name| name.ends_with(".mjs")),
        "html" => second.strip_prefix("<!-- ")?.strip_suffix(" -->"),
        _ => None,
    }
}

/// Whether JavaScript code is part of an example that is type-checked, or that the browser tests run.
fn is_checked(lines: &[String]) -> bool {
    let examples = folder().join("../web/examples");
    [
        "typescript/src",
        "bundlers/hot",
        "bundlers/next/app",
        "bundlers/room",
        "bundlers/vitest",
        "cron",
        "members/hooks",
        "workers/third-vote",
        "workers/three-objects",
    ]
    .iter()
    .flat_map(|directory| std::fs::read_dir(examples.join(directory)).unwrap())
    .filter_map(|file| std::fs::read_to_string(file.unwrap().path()).ok())
    .any(|text| text.contains(&lines.join("\n")))
}
