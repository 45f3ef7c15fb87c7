//! Verifies the unit, and runs its command line without systemd.

use std::process::Command;

use paxoskv_harness::processes::{Signal, program};

use super::{Lan, output, packaged};

fn unit() -> String {
    std::fs::read_to_string(packaged("paxoskv@.service")).unwrap()
}

#[test]
fn systemd_accepts_the_unit() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("paxoskv@1.service");
    std::fs::write(&file, unit().replace("/usr/bin/paxoskv", program().to_str().unwrap())).unwrap();
    // An unknown setting is only a warning.
    let printed = output(Command::new("systemd-analyze").args(["verify", "--man=no"]).arg(file));
    assert!(!printed.contains("paxoskv"), "{printed}");
}

#[test]
fn the_unit_has_its_secret_and_bootstraps_only_on_request() {
    let lan = Lan::new(1, |_| "machine".into());
    std::fs::write(lan.path("paxoskv.toml"), "cluster-size = 1\nlisten = '10.77.1.1:7401'\n").unwrap();
    let unit = unit().replace("\\\n", " ").replace("%i", "1");
    let unit = unit.replace("/etc/", &lan.path("")).replace("/var/lib/", &lan.path(""));
    let values = |key| unit.lines().filter_map(move |line| line.strip_prefix::<&str>(key));
    let command = values("ExecStart=").next().unwrap().replace("${CREDENTIALS_DIRECTORY}/", &lan.path(""));
    let arguments: Vec<&str> = command.split_whitespace().skip(1).collect();
    // Before version 251, systemd ignores an assignment with %d.
    let mut variables: Vec<String> =
        values("Environment=").filter(|set| !set.contains("%d")).map(str::to_owned).collect();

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
