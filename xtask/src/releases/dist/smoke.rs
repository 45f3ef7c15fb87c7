//! Tries the binary of a release. It has another profile than the tested one and, on Linux, another C library.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::run::{command, output};

/// The members are out of order, since this build lacks `serde_json/preserve_order`.
const VALUE: &str = r#"{"z":1,"a":2}"#;

/// Starts a node with its store in `data`, and puts a value through its host name.
pub(crate) fn test(binary: &Path, data: &Path) -> Result<(), String> {
    let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
    let address = free.map_err(|error| format!("no free port: {error}"))?;
    let node = ["node", "1", "--cluster-size=1", "--listen", &address.to_string(), "--data"];
    let node = unconfigured(binary).args(node).arg(data).spawn();
    let mut node = node.map_err(|error| format!("the node did not start: {error}"))?;

    // The client retries until the node listens.
    let at = format!("--at=localhost:{}", address.port());
    let printed = output(unconfigured(binary).args(["put", "key", VALUE, "--json", "--timeout=60s", &at]));
    node.kill().and_then(|()| node.wait()).map_err(|error| format!("the node did not stop: {error}"))?;

    let printed = printed.ok_or("`paxoskv put` failed")?;
    let expected = format!(r#"{{"value":{VALUE},"generation":0,"won":true}}"#);
    if printed.trim() == expected { Ok(()) } else { Err(format!("expected {expected}, but got {printed}")) }
}

/// The environment may name the user's own cluster.
fn unconfigured(binary: &Path) -> Command {
    let mut command = command(binary);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("PAXOSKV_")) {
        command.env_remove(name);
    }
    command.stdin(Stdio::null()).stderr(Stdio::inherit());
    command
}
