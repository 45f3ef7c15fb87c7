//! The programs that builds for browsers, and tests in browsers and in networks, need: names, versions, and where they are.

pub mod etcd;
pub mod needs;
pub(crate) mod npm;
pub mod setup;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::run::{output, root, target};

/// A program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tool {
    /// Its name.
    pub program: &'static str,
    /// Where it comes from.
    pub source: Source,
}

/// Where a program comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The Debian package of that name, or several with spaces between them. Any version will do.
    Debian(&'static str),
    /// The crate of that name, in exactly that version.
    Crate(&'static str, Version),
    /// The Python package of the program's name, in that version; `tests/e2e/requirements.txt` pins all that it needs.
    Python(&'static str),
    /// The conda-forge package of the program's name, in that version.
    Conda(&'static str),
}

/// The version of a crate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// This one.
    Exactly(&'static str),
    /// The version of that crate in `Cargo.lock`, since the tool reads what that crate writes.
    LikeLocked(&'static str),
}

/// Chromium.
pub const CHROMIUM: Tool = Tool { program: "chromium", source: Source::Debian("chromium") };
/// Chromium's WebDriver.
pub const CHROMEDRIVER: Tool = Tool { program: "chromedriver", source: Source::Debian("chromium-driver") };
/// Firefox.
pub const FIREFOX: Tool = Tool { program: "firefox-esr", source: Source::Debian("firefox-esr") };
/// Firefox's WebDriver.
pub const GECKODRIVER: Tool =
    Tool { program: "geckodriver", source: Source::Crate("geckodriver", Version::Exactly("0.37.1")) };
/// The WebDriver of WebKit, with the browser that it drives.
pub const WEBKIT_DRIVER: Tool =
    Tool { program: "WebKitWebDriver", source: Source::Debian("webkit2gtk-driver") };
/// A screen for browsers that cannot do without one.
pub const XVFB: Tool = Tool { program: "Xvfb", source: Source::Debian("xvfb") };
/// Runs JavaScript without a browser.
pub const NODE: Tool = Tool { program: "node", source: Source::Debian("nodejs") };
/// Installs packages of JavaScript.
pub const NPM: Tool = Tool { program: "npm", source: Source::Debian("npm") };
/// Makes JavaScript bindings for wasm-pack.
pub const WASM_BINDGEN: Tool =
    Tool { program: "wasm-bindgen", source: Source::Crate("wasm-bindgen-cli", LOCKED_BINDGEN) };
/// Runs tests in wasm; a part of the same crate.
pub const WASM_TEST_RUNNER: Tool =
    Tool { program: "wasm-bindgen-test-runner", source: Source::Crate("wasm-bindgen-cli", LOCKED_BINDGEN) };
/// Runs the tests of the bindings in browsers.
pub const WASM_PACK: Tool =
    Tool { program: "wasm-pack", source: Source::Crate("wasm-pack", Version::Exactly("0.14.0")) };
/// Runs each native test in a process of its own.
pub const NEXTEST: Tool =
    Tool { program: "cargo-nextest", source: Source::Crate("cargo-nextest", Version::Exactly("0.9.132")) };
/// Checks the licences and sources of dependencies.
pub const CARGO_DENY: Tool =
    Tool { program: "cargo-deny", source: Source::Crate("cargo-deny", Version::Exactly("0.19.0")) };
/// Builds the manual's site.
pub const MDBOOK: Tool =
    Tool { program: "mdbook", source: Source::Crate("mdbook", Version::Exactly("0.5.2")) };
/// Compiles the fuzzing engine.
pub const CXX: Tool = Tool { program: "c++", source: Source::Debian("g++") };

/// Checks crates with all combinations of their features.
pub const CARGO_HACK: Tool =
    Tool { program: "cargo-hack", source: Source::Crate("cargo-hack", Version::Exactly("0.6.46")) };
/// Lints the GitHub workflows.
pub const ACTIONLINT: Tool = Tool { program: "actionlint", source: Source::Conda("1.7.12") };
/// Compiles C for the static Linux binary.
pub const MUSL_GCC: Tool = Tool { program: "musl-gcc", source: Source::Debian("musl-tools") };
/// Shows whether a binary is static.
pub const READELF: Tool = Tool { program: "readelf", source: Source::Debian("binutils") };
/// Compiles C for Windows.
pub const MINGW: Tool =
    Tool { program: "x86_64-w64-mingw32-gcc", source: Source::Debian("gcc-mingw-w64-x86-64") };

/// Runs programs for Windows.
pub const WINE: Tool = Tool { program: "wine", source: Source::Debian("wine") };

/// Asks over HTTP, as the guide does.
pub const CURL: Tool = Tool { program: "curl", source: Source::Debian("curl") };
/// Makes certificates.
pub const OPENSSL: Tool = Tool { program: "openssl", source: Source::Debian("openssl") };
/// Serves files, as the guide does.
pub const PYTHON: Tool = Tool { program: "python3", source: Source::Debian("python3") };
/// Collects the metrics of nodes, as the guide does. Its package has `promtool`, too.
pub const PROMETHEUS: Tool = Tool { program: "prometheus", source: Source::Debian("prometheus") };

/// Asks over HTTP whatever a description of an interface permits.
pub const SCHEMATHESIS: Tool = Tool { program: "schemathesis", source: Source::Python("4.32.5") };

/// Validates manifests against the Kubernetes schemas that it ships.
pub const KUBERNETES_VALIDATE: Tool =
    Tool { program: "kubernetes-validate", source: Source::Python("1.37.0") };
/// Verifies systemd units.
pub const SYSTEMD_ANALYZE: Tool = Tool { program: "systemd-analyze", source: Source::Debian("systemd") };

/// Counts instructions.
pub const VALGRIND: Tool = Tool { program: "valgrind", source: Source::Debian("valgrind") };

/// Makes network namespaces, and runs programs in them.
pub const IP: Tool = Tool { program: "ip", source: Source::Debian("iproute2") };
/// Makes routers of machines.
pub const NFT: Tool = Tool { program: "nft", source: Source::Debian("nftables") };
/// A STUN and TURN server for WebRTC.
pub const COTURN: Tool = Tool { program: "turnserver", source: Source::Debian("coturn") };
/// A load balancer in front of the HTTP API.
pub const NGINX: Tool = Tool { program: "nginx", source: Source::Debian("nginx") };

/// Compiles protocol buffers, which building etcd's client takes. It needs the definitions in the second package.
pub const PROTOC: Tool =
    Tool { program: "protoc", source: Source::Debian("protobuf-compiler libprotobuf-dev") };
/// etcd, which benchmarks start beside this project.
pub const ETCD: Tool = Tool { program: "etcd", source: Source::Debian("etcd-server") };
/// PostgreSQL, for the tests of Patroni.
pub const POSTGRES: Tool = Tool { program: "pg_ctlcluster", source: Source::Debian("postgresql") };
/// ZooKeeper, for the benchmarks.
pub const ZOOKEEPER: Tool = Tool { program: "zkServer.sh", source: Source::Debian("zookeeper") };
/// Redis, for the same.
pub const REDIS: Tool = Tool { program: "redis-server", source: Source::Debian("redis-server") };

const LOCKED_BINDGEN: Version = Version::LikeLocked("wasm-bindgen");

/// All tools.
pub const ALL: &[Tool] = &[
    NODE,
    NPM,
    CHROMIUM,
    CHROMEDRIVER,
    FIREFOX,
    WEBKIT_DRIVER,
    XVFB,
    WASM_BINDGEN,
    WASM_TEST_RUNNER,
    WASM_PACK,
    NEXTEST,
    CARGO_DENY,
    CXX,
    GECKODRIVER,
    CURL,
    OPENSSL,
    PYTHON,
    PROMETHEUS,
    SCHEMATHESIS,
    KUBERNETES_VALIDATE,
    SYSTEMD_ANALYZE,
    VALGRIND,
    IP,
    NFT,
    NGINX,
    COTURN,
];

impl Version {
    /// The version's number.
    ///
    /// # Errors
    ///
    /// `Cargo.lock` does not name the crate.
    pub fn number(self) -> Result<String, String> {
        match self {
            Self::Exactly(version) => Ok(version.to_owned()),
            Self::LikeLocked(name) => {
                let path = root().join("Cargo.lock");
                let lock = std::fs::read_to_string(&path).map_err(|e| format!("{}: {e}", path.display()))?;
                locked(&lock, name).ok_or_else(|| format!("{} has no {name}", path.display()))
            }
        }
    }
}

fn locked(lock: &str, name: &str) -> Option<String> {
    let (_, found) = lock.split_once(&format!("\nname = \"{name}\"\nversion = \""))?;
    found.split('"').next().map(str::to_owned)
}

impl Tool {
    /// Where the program is in the right version, if it is anywhere.
    pub fn find(self) -> Option<PathBuf> {
        let wanted = match self.source {
            Source::Debian(_) => None,
            Source::Crate(_, version) => Some(version.number().ok()?),
            Source::Python(version) | Source::Conda(version) => Some(version.to_owned()),
        };
        let name = format!("{}{}", self.program, std::env::consts::EXE_SUFFIX);
        folders().map(|folder| folder.join(&name)).filter(|path| path.is_file()).find(|path| {
            wanted.as_ref().is_none_or(|wanted| {
                // A subcommand of Cargo wants to be told that it is one.
                let subcommand = self.program.strip_prefix("cargo-");
                let printed =
                    output(Command::new(path).args(subcommand).arg("--version")).unwrap_or_default();
                printed.split_whitespace().any(|word| word.trim_start_matches('v') == wanted)
            })
        })
    }

    /// Where the program is.
    ///
    /// # Errors
    ///
    /// The program is missing; the error says what installs it.
    pub fn need(self) -> Result<PathBuf, String> {
        self.find().ok_or_else(|| {
            let version = match self.source {
                Source::Debian(_) => String::new(),
                Source::Crate(_, version) => format!(" {}", version.number().unwrap_or_default()),
                Source::Python(version) | Source::Conda(version) => format!(" {version}"),
            };
            format!("{}{version} is not installed: `cargo xtask setup` installs it", self.program)
        })
    }
}

/// Chromium and Firefox, with their drivers.
pub const BROWSERS: &[Tool] = &[CHROMIUM, CHROMEDRIVER, FIREFOX, GECKODRIVER];

/// What tests in WebKit need.
pub const WEBKIT: &[Tool] = &[WEBKIT_DRIVER, XVFB];

/// Where [`setup`] installs programs from crates.
pub fn installed() -> PathBuf {
    target().join("tools")
}

/// Where it installs programs of crates that others have compiled, in a folder each.
pub fn compiled() -> PathBuf {
    installed().join("compiled")
}

/// Where it installs Python packages.
pub fn python() -> PathBuf {
    installed().join("python")
}

/// Where Debian has servers, which are not on everyone's path.
const SERVERS: &[&str] = &["/usr/sbin", "/usr/share/zookeeper/bin"];

/// The folders in which programs are looked for.
fn folders() -> impl Iterator<Item = PathBuf> {
    let path: Vec<PathBuf> =
        std::env::var_os("PATH").map(|path| std::env::split_paths(&path).collect()).unwrap_or_default();
    let home = std::env::home_dir().map(|home| home.join(".cargo"));
    let cargo = std::env::var_os("CARGO_HOME").map(PathBuf::from).or(home);
    let cargo = cargo.map(|cargo| cargo.join("bin"));
    let compiled = std::fs::read_dir(compiled()).into_iter().flatten().flatten();
    [installed().join("bin"), python().join("bin")]
        .into_iter()
        .chain(compiled.map(|folder| folder.path().join("bin")))
        .chain(path)
        .chain(cargo)
        .chain(SERVERS.iter().map(PathBuf::from))
}

/// A `PATH` with all the folders in which tools are looked for.
///
/// # Errors
///
/// The name of a folder cannot be in a `PATH`.
pub fn path() -> Result<std::ffi::OsString, String> {
    std::env::join_paths(folders()).map_err(|e| e.to_string())
}

/// A `PATH` on which these programs come first.
///
/// # Errors
///
/// A program is missing.
pub fn path_with(tools: &[Tool]) -> Result<std::ffi::OsString, String> {
    let mut folders = Vec::new();
    for tool in tools {
        folders.extend(tool.need()?.parent().map(Path::to_path_buf));
    }
    folders.extend(std::env::var_os("PATH").iter().flat_map(std::env::split_paths));
    std::env::join_paths(folders).map_err(|e| e.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_that_of_the_lock_file() {
        let lock = "[[package]]\nname = \"wasm\"\nversion = \"1.0\"\n\n[[package]]\nname = \"wasm-bindgen\"\n\
                    version = \"0.2.108\"\nsource = \"registry\"\n";
        assert_eq!(locked(lock, "wasm-bindgen").as_deref(), Some("0.2.108"));
        assert_eq!(locked(lock, "bindgen"), None);
        assert!(LOCKED_BINDGEN.number().is_ok());
    }
}
