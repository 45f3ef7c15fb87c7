//! The files in `packaging`, what deployments do to instances, and machines without DNS.

mod elastic;
mod job;
mod journal;
mod kubernetes;
mod manual;
mod pm2;
mod systemd;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use paxoskv_harness::network::Network;
use paxoskv_harness::processes::{Printed, Process, until, write_secret};
use tempfile::TempDir;

fn packaged(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../packaging").join(name)
}

/// Runs a tool that must succeed, and returns all that it prints.
#[track_caller]
fn output(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|e| panic!("{command:?}: {e}; run `cargo xtask setup`"));
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{command:?}: {text}");
    text
}

/// Like [`until`], but slowly, for conditions that start a process.
#[track_caller]
fn poll(what: &str, mut is_met: impl FnMut() -> bool) {
    until(what, || {
        let met = is_met().then_some(());
        if met.is_none() {
            std::thread::sleep(Duration::from_millis(250));
        }
        met
    });
}

/// Machines on one bridge that have a hosts file, but no name servers.
struct Lan {
    network: Network,
    folder: TempDir,
}

impl Lan {
    fn new(machines: u8, name: impl Fn(u8) -> String) -> Self {
        let (mut network, folder) = (Network::new(1), TempDir::new().unwrap());
        let hosts: Vec<String> = (0..machines)
            .map(|_| network.machine(&[1]))
            .map(|n| format!("10.77.1.{n} {}\n", name(n)))
            .collect();
        std::fs::write(folder.path().join("hosts"), hosts.concat()).unwrap();
        std::fs::write(folder.path().join("resolv.conf"), "").unwrap();
        write_secret(folder.path().join("secret"), "what nobody else knows");
        Self { network, folder }
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Starts `paxoskv` with these variables, given as `NAME=value`. The mounts are private to the process.
    fn start(&self, machine: u8, variables: &[String], arguments: &[impl AsRef<str>]) -> Process {
        let script = r#"for f in hosts resolv.conf; do mount --bind "$0/$f" "/etc/$f"; done; exec env "$@""#;
        let mounts = ["unshare", "--mount", "sh", "-ec", script, &self.path("")].map(str::to_owned);
        Process::start_by(&[&self.network.on(machine)[..], &mounts[..], variables].concat(), arguments, b"")
    }

    /// Runs a client command on a machine, with the secret.
    fn command(&self, machine: u8, line: &str) -> Printed {
        let secret = [format!("PAXOSKV_SECRET_FILE={}", self.path("secret"))];
        self.start(machine, &secret, &line.split(' ').collect::<Vec<_>>()).end()
    }

    /// Waits until the instance at `address` sees three seats, all of which vote.
    #[track_caller]
    fn wait_for_three_seats(&self, machine: u8, address: &str) {
        let status = format!("status --timeout 2s --at {address}");
        poll("three seats", || self.command(machine, &status).text().contains("3 of 3 seats"));
    }

    /// The status of a GET request from a machine to its own address.
    fn http_status(&self, machine: u8, port_and_path: &str, options: &[&str]) -> String {
        let on = self.network.on(machine);
        let mut curl = Command::new(&on[0]);
        curl.args(&on[1..]).args(["curl", "-sS", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"]);
        output(curl.args(options).arg(format!("http://10.77.1.{machine}:{port_and_path}")))
    }
}

#[test]
fn libp2p_works_without_name_servers() {
    let lan = Lan::new(2, |n| format!("machine-{n}"));
    let secret = [format!("PAXOSKV_SECRET_FILE={}", lan.path("secret"))];
    let listen = "--libp2p-listen=/ip4/10.77.1.1/tcp/7411,/ip4/10.77.1.1/tcp/7421/ws";
    let node =
        lan.start(1, &secret, &["node", "1", "--memory", "--cluster-size=1", "--transport=libp2p", listen]);
    node.seats(true, 1);
    for at in ["/ip4/10.77.1.1/tcp/7411", "/ip4/10.77.1.1/tcp/7421/ws", "/dns4/machine-1/tcp/7411"] {
        assert_eq!(lan.start(2, &secret, &["put", "key", "1", "--at", at]).end().done().line(), "1");
    }
    let unknown =
        lan.start(2, &secret, &["get", "key", "--timeout=1s", "--at=/dns4/machine-9/tcp/7411"]).end();
    assert!(unknown.err.concat().contains("no node answered"), "{unknown:?}");
}
