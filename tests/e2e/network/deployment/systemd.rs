//! Verifies the unit, and runs its command line without systemd.

use std::process::Command;

use paxoskv_harness::processes::{Signal, program};

use super::{Lan, output, packaged};

fn unit(name: &str) -> String {
    std::fs::read_to_string(packaged(name)).unwrap()
}

#[test]
fn systemd_accepts_the_units() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["paxoskv.service", "paxoskv@.service"] {
        let file = folder.path().join(name.replace('@', "@1"));
        std::fs::write(&file, unit(name).replace("/usr/bin/paxoskv", program().to_str().unwrap())).unwrap();
        // An unknown setting is only a warning.
        let printed = output(Command::new("systemd-analyze").args(["verify", "--man=no"]).arg(file));
        assert!(!printed.contains("paxoskv"), "{printed}");
    }
}

/// The variables and the arguments of a unit, with this configuration file.
fn command_line(lan: &Lan, name: &str, configuration: &str) -> (Vec<String>, Vec<String>) {
    std::fs::write(lan.path("paxoskv.toml"), configuration).unwrap();
    let unit = unit(name).replace("\\\n", " ").replace("%i", "1");
    let unit = unit.replace("/etc/", &lan.path("")).replace("/var/lib/", &lan.path(""));
    let values = |key| unit.lines().filter_map(move |line| line.strip_prefix::<&str>(key));
    let command = values("ExecStart=").next().unwrap().replace("${CREDENTIALS_DIRECTORY}/", &lan.path(""));
    // Before version 251, systemd ignores an assignment with %d.
    let variables = values("Environment=").filter(|set| !set.contains("%d")).map(str::to_owned);
    (variables.collect(), command.split_whitespace().skip(1).map(str::to_owned).collect())
}

#[test]
fn the_unit_needs_only_its_peers() {
    let lan = Lan::new(3, |n| format!("machine-{n}"));
    let peers = "peers = ['machine-1:7401', 'machine-2:7401', 'machine-3:7401']\n";
    let (variables, arguments) = command_line(&lan, "paxoskv.service", peers);
    let nodes = [1, 2, 3].map(|machine| lan.start(machine, &variables, &arguments));
    nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(lan.http_status(1, "7401/v1/status", &[]), "401");
}

#[test]
fn the_unit_for_a_seat_has_its_secret_and_bootstraps_only_on_request() {
    let lan = Lan::new(1, |_| "machine".into());
    let configuration = "cluster-size = 1\nlisten = '10.77.1.1:7401'\n";
    let (mut variables, arguments) = command_line(&lan, "paxoskv@.service", configuration);

    let waiting = lan.start(1, &variables, &arguments);
    waiting.logs("may not bootstrap");
    assert_eq!(lan.http_status(1, "7401/readyz", &[]), "503");
    waiting.signal(Signal::SIGTERM);
    waiting.end();

    variables.push("PAXOSKV_NO_BOOTSTRAP=false".into());
    let node = lan.start(1, &variables, &arguments);
    node.seats(true, 1);
    assert_eq!(lan.http_status(1, "7401/v1/status", &[]), "401");
}
