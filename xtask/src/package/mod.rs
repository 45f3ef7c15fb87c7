//! The npm package: `web/pkg`.

mod compile;
mod layout;
mod node;
pub(crate) mod sizes;
pub(crate) mod tarball;
mod wasm_opt;
mod workerd;

use std::path::PathBuf;

pub(crate) use compile::{bind, compile_in};
pub(crate) use layout::{copy_all, lay_out_glue};

use crate::run::{both, command, root, run, target};
use crate::tools::{NODE, NPM, npm, setup};

/// A build of the crate: an entry of the package, with a directory of its own.
struct Build {
    /// The directory in the package. That of the entry for tabs is the root.
    folder: &'static str,
    /// Features of `paxoskv-web`.
    features: &'static str,
    /// The most bytes that a browser may have to download, gzipped. `None` for an entry that only servers load.
    budget: Option<usize>,
}

/// The entries `paxoskv`, `paxoskv/ws`, `paxoskv/libp2p`, `paxoskv/webrtc` and `paxoskv/node`.
const BUILDS: [Build; 5] = [
    Build { folder: "", features: "", budget: Some(438_000) },
    Build { folder: "ws", features: "ws", budget: Some(479_000) },
    Build { folder: "libp2p", features: "libp2p", budget: Some(883_000) },
    Build { folder: WEBRTC, features: "webrtc", budget: Some(512_000) },
    NODE_BUILD,
];

const NODE_BUILD: Build = Build { folder: FOR_NODE, features: "node", budget: None };

/// The builds whose entries have their own API, and so are not copies of the entry for tabs.
const WEBRTC: &str = "webrtc";
const FOR_NODE: &str = "node";

/// Whether `wasm-opt` shrinks the modules that browsers download, as it does in a release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Finish {
    Shrunk,
    Plain,
}

impl Build {
    /// The directory of its module and bindings.
    fn made(&self) -> PathBuf {
        target().join("web/made").join(self.folder)
    }

    fn compile(&self, finish: Finish) -> Result<(), String> {
        // Data lies above the stack, so a small stack also shortens its addresses.
        let flags: &[&str] = if ["", "ws"].contains(&self.folder) { &[workerd::SMALL_STACK] } else { &[] };
        let features = ["--locked", "--no-default-features", "--features=_npm", "--features", self.features];
        // Linking uses one core, which leaves another for the generator of the bindings.
        let (module, generator) = both(|| compile_in(root(), &features, flags), compile::bindgen);
        let is_shrunk = finish == Finish::Shrunk && self.budget.is_some() && wasm_opt::is_available();
        let bind = if is_shrunk { compile::bind_and_shrink } else { bind };
        bind(&generator.and(module)?, &self.made(), "paxoskv")
    }
}

/// The directory to serve: the page is at `/www/` then.
pub fn folder() -> PathBuf {
    root().join("web")
}

/// Where `cargo xtask test` leaves the package that `cargo xtask web node` would build.
pub fn node_only() -> PathBuf {
    target().join("web/node-only")
}

/// Builds the package.
///
/// # Errors
///
/// A step failed, or a build is over its budget.
pub fn build() -> Result<(), String> {
    assemble(Finish::Shrunk)?;
    if !wasm_opt::is_available() {
        println!(
            "Install Node.js and npm to shrink the WebAssembly, check its size, use paxoskv/node, and use workerd \
             without wrangler."
        );
        return Ok(());
    }
    sizes::check()
}

/// Builds a package for servers: `paxoskv/node`, and the entries without WebAssembly.
pub(crate) fn build_for_node() -> Result<(), String> {
    setup::target()?;
    NODE.need().and(NPM.need())?;
    let (compiled, installed) = both(|| NODE_BUILD.compile(Finish::Plain), npm::install_tools);
    compiled.and(installed)?;
    layout::node_only(&folder().join("pkg"))?;
    println!("web/pkg has paxoskv/node. For browsers and Workers, run `cargo xtask web`.");
    Ok(())
}

/// Builds the package, whatever its size.
pub(crate) fn assemble(finish: Finish) -> Result<(), String> {
    setup::target()?;
    BUILDS.iter().try_for_each(|build| build.compile(finish))?;
    layout::node_only(&node_only())?;
    layout::all_entries(&folder().join("pkg"))
}

/// Checks the package's types, by the examples in strict TypeScript.
pub(crate) fn check_types() -> Result<(), String> {
    run(command(NPM.need()?).args(["run", "check"]).current_dir(folder().join("examples/typescript")))
}

/// Installs the dependencies of the examples, which include a copy of the package, and bundles the one that is a page.
pub(crate) fn build_examples() -> Result<(), String> {
    npm::install_tools()?;
    run(command(NPM.need()?).args(["ci", "--no-audit", "--no-fund"]).current_dir(folder().join("examples")))?;
    npm::install("web/examples/workers")?;
    run(command(NPM.need()?)
        .args(["--prefix", "web/examples/typescript", "run", "bundle", "--"])
        .arg(format!("--outdir={}", examples().display())))
}

/// Where the bundled example is.
pub fn examples() -> PathBuf {
    target().join("web/examples")
}
