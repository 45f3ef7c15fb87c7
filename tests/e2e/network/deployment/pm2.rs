//! `pm2 reload` of a Node application in cluster mode, whose processes write keys and compete for a lock.

use paxoskv_harness::processes::{Process, instead};
use serde_json::{Value as Json, json};

use super::journal::Journal;
use super::{Lan, poll};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/network/pm2");

/// The application lists one port for each process.
const PROCESSES: usize = 3;
const FIRST_PORT: &str = "127.0.0.1:7401";

/// Starts a command of pm2, without its update checks and its agent. The machine has no route to any other.
fn pm2(lan: &Lan, journal: &Journal, arguments: &[&str]) -> Process {
    let program = format!("{DIRECTORY}/node_modules/pm2/bin/pm2");
    assert!(std::fs::exists(&program).unwrap(), "run `npm ci --ignore-scripts` in {DIRECTORY}");
    let quiet = ["PM2_DISABLE_VERSION_CHECK=true", "PM2_DISCRETE_MODE=true", "PM2_NO_INTERACTION=true"];
    // In a PID namespace, the daemon and the application end with this process.
    let contained = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];
    let mut by = vec![format!("PM2_HOME={}", lan.path("pm2")), journal.variable()];
    by.extend(quiet.into_iter().chain(contained).map(str::to_owned));
    by.extend(instead("node".as_ref()));
    lan.start(1, &by, &[&[program.as_str()][..], arguments].concat())
}

/// `options` are those of `join`.
fn survives_reloads(lan: &Lan, mut options: Json) {
    let is_on_disk = options["data"].is_string();
    options["secret"] = std::fs::read_to_string(lan.path("secret")).unwrap().into();
    let app = json!({
        "name": "app",
        "script": format!("{DIRECTORY}/app.mjs"),
        "cwd": lan.path(""),
        "exec_mode": "cluster",
        "instances": PROCESSES,
        "wait_ready": true,
        // A start that has to sit this out fails the test.
        "listen_timeout": 3_600_000,
        "kill_timeout": 45_000,
        "env": { "OPTIONS": options.to_string() },
    });
    let (journal, config) = (Journal::new(lan), lan.path("ecosystem.json"));
    std::fs::write(&config, json!({ "apps": [app] }).to_string()).unwrap();
    let daemon = pm2(lan, &journal, &["start", &config, "--no-daemon"]);
    let wait_until_healed = |starts: usize| {
        poll("the processes", || {
            assert!(daemon.is_running());
            journal.count("started") >= starts
        });
        lan.wait_for_three_seats(1, FIRST_PORT);
        journal.wait_for_progress();
        // No process has crashed, or was killed before it had left.
        assert_eq!((journal.count("started"), journal.count("left")), (starts, starts - PROCESSES));
    };
    let run = |arguments: &[&str]| {
        let ended = pm2(lan, &journal, arguments).end();
        assert_eq!(ended.status, Some(0), "{ended:?}");
    };
    wait_until_healed(PROCESSES);
    poll("the last process to be ready", || journal.count("ready") > 0);

    // Each process stops only after its successor has seen all seats up, and before the next one starts.
    let steps = ["started", "ready", "left"];
    let earlier = journal.events(&steps).len();
    run(&["reload", "app", "--parallel", "1"]);
    wait_until_healed(2 * PROCESSES);
    assert_eq!(journal.events(&steps)[earlier..], steps.repeat(PROCESSES));

    // By default, pm2 replaces two processes at a time. That must lose nothing either.
    run(&["reload", "app"]);
    wait_until_healed(3 * PROCESSES);
    if is_on_disk {
        run(&["stop", "app"]);
        run(&["start", "app"]);
        wait_until_healed(4 * PROCESSES);
    }
    journal.check(lan, 1, FIRST_PORT);
}

#[test]
fn reload_keeps_data_on_disk() {
    let lan = Lan::new(1, |_| "host".into());
    survives_reloads(&lan, json!({ "data": lan.path("data") }));
}

#[test]
fn reload_keeps_elastic_data_in_memory() {
    survives_reloads(&Lan::new(1, |_| "host".into()), json!({ "elastic": true, "memory": true }));
}
