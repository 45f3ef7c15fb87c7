//! `cargo xtask web`: builds the npm package. With `--serve`, it serves the demo page and a room relay on one port.

use std::net::TcpListener;
use std::path::PathBuf;
use std::process::Command;

use clap::{Args, ValueEnum};

use crate::run::{cargo, target};
use crate::{certificate, package};

/// The same build as `cargo demo`, which compiles fastest.
const BUILD: &str = "build --locked --profile demo --package paxoskv-cli --no-default-features";

/// An entry of the package that can be built alone.
#[derive(Clone, Copy, ValueEnum)]
enum Entry {
    /// `paxoskv/node`
    Node,
}

/// What to build, and whether and how to serve the page.
#[derive(Args)]
pub struct Options {
    /// Build only this entry's WebAssembly, which is much quicker [default: all entries]
    #[arg(conflicts_with = "serve")]
    entry: Option<Entry>,
    /// Then serve the page and a room relay on this port [default: 8000]
    #[arg(long, value_name = "PORT", num_args = 0..=1, default_missing_value = "8000")]
    serve: Option<u16>,
    /// Serve other devices too: listen on all interfaces, with a self-signed certificate.
    #[arg(long, requires = "serve")]
    https: bool,
    /// Like --https, but with this certificate chain (PEM).
    #[arg(long, value_name = "FILE", requires_all = ["serve", "tls_key"])]
    tls_cert: Option<PathBuf>,
    /// The private key (PEM) of --tls-cert.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// Build nothing: serve the existing package with this `paxoskv` binary.
    #[arg(long, value_name = "BINARY", requires = "serve")]
    prebuilt: Option<PathBuf>,
}

/// Builds the package and, if requested, serves it until the process is stopped.
///
/// # Errors
///
/// A build failed, or the port or the certificate cannot be used.
pub fn build_and_serve(options: Options) -> Result<(), String> {
    if let Some(Entry::Node) = options.entry {
        return package::build_for_node();
    }
    let Some(port) = options.serve else { return package::build() };
    let mut tls = options.tls_cert.zip(options.tls_key);
    let host = if options.https || tls.is_some() { "0.0.0.0" } else { "127.0.0.1" };
    // Report mistakes before the builds, which take minutes.
    TcpListener::bind((host, port))
        .map_err(|e| format!("cannot listen on {host}:{port}: {e}; choose a port with --serve PORT"))?;
    for file in tls.iter().flat_map(|(chain, key)| [chain, key]) {
        file.metadata().map_err(|e| format!("{}: {e}", file.display()))?;
    }
    if options.prebuilt.is_none() {
        package::build()?;
        cargo(&BUILD.split(' ').collect::<Vec<_>>())?;
    }
    if options.https && tls.is_none() {
        let (chain, key) = certificate::self_signed(&target().join("https"), &host_names()?)?;
        println!("{} is self-signed: accept the browser's warning on each device", chain.display());
        tls = Some((chain, key));
    }
    let mut relay = Command::new(options.prebuilt.unwrap_or_else(|| target().join("demo/paxoskv")));
    relay.args(["relay", "--listen", &format!("{host}:{port}"), "--web"]).arg(package::folder());
    // The terminal may have these set for nodes.
    for name in ["ALLOW_ORIGIN", "CONFIG", "TLS_CERT", "TLS_KEY"] {
        relay.env_remove(format!("PAXOSKV_{name}"));
    }
    if let Some((chain, key)) = tls {
        relay.arg("--tls-cert").arg(chain).arg("--tls-key").arg(key);
    }
    replace_process(&mut relay)
}

fn host_names() -> Result<Vec<String>, String> {
    let interfaces =
        if_addrs::get_if_addrs().map_err(|e| format!("cannot list the network interfaces: {e}"))?;
    let addresses = interfaces.iter().map(if_addrs::Interface::ip).filter(|ip| ip.is_ipv4());
    Ok(addresses.map(|ip| ip.to_string()).chain(["localhost".to_owned()]).collect())
}

/// A child process would keep the port after this one was killed.
#[cfg(unix)]
fn replace_process(command: &mut Command) -> Result<(), String> {
    Err(format!("cannot start the relay: {}", std::os::unix::process::CommandExt::exec(command)))
}

#[cfg(not(unix))]
fn replace_process(command: &mut Command) -> Result<(), String> {
    crate::run::run(command)
}
