//! A rolling upgrade of a cluster in which the previous release still marks shared locks.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use paxoskv_harness::processes::{Cluster, Process, instead, program, until};
use serde_json::Value as Json;
use xtask::history;

use crate::released::marked::{assert_held, assert_tokens_rise, release_holders};
use crate::released::{GRACE, unpack};
use crate::upgrade::seats::restart;

fn of_previous_release() -> (Cluster, Json) {
    let (mut cluster, expected) = unpack("f597ab10", "marked.tar.gz");
    for seat in 1..=3 {
        cluster.start_program(seat, &history::program());
    }
    cluster.complete();
    (cluster, expected)
}

#[test]
fn marked_locks_stay_held_and_keep_their_tokens() {
    let (mut cluster, expected) = of_previous_release();
    assert_held(&cluster, 1, &expected);
    for upgraded in 1..=3 {
        restart(&mut cluster, upgraded, program());
        (1..=3).for_each(|seat| assert_held(&cluster, seat, &expected));
    }
    release_holders(&cluster, &expected);
    assert_tokens_rise(&cluster, &expected);
}

/// One has a stored marker. The previous release marks the other before the upgrade starts.
const LOCKS: [&str; 2] = ["vacant", "fresh"];

/// Takes both locks in turn until it is stopped. Each holder logs its start and its end.
fn contend(program: &Path, at: &str, name: &str, log: &Path, is_stopped: &AtomicBool) {
    for (turn, lock) in LOCKS.iter().cycle().take_while(|_| !is_stopped.load(Ordering::Relaxed)).enumerate() {
        let is_shared = !(turn + name.len()).is_multiple_of(3);
        let line = format!("{lock} {is_shared} $PAXOSKV_FENCING_TOKEN {name} >> '{}'", log.display());
        let script = format!("echo start {line}; sleep 0.1; echo end {line}");
        let mut arguments = [&["lock", lock, "--at", at][..], &GRACE].concat();
        arguments.extend(is_shared.then_some("--shared").into_iter().chain(["--", "sh", "-c", &script]));
        Process::start_by(&instead(program), &arguments, b"").end().done();
    }
}

/// Checks that a writer is alone, and that each holder's token is above those of the earlier ones that it excludes.
fn assert_exclusion(log: &str, lock: &str) {
    let (mut holders, mut last_writer, mut last) = (BTreeMap::new(), None, None);
    for line in log.lines() {
        let [event, of, is_shared, token, name] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let (is_shared, token) = (is_shared == "true", token.parse::<u64>().ok());
        if of == lock && event == "end" {
            holders.remove(name);
        } else if of == lock {
            assert!(
                holders.values().all(|shares| *shares && is_shared),
                "{line} beside {holders:?} in\n{log}"
            );
            assert!(token > if is_shared { last_writer } else { last }, "{line} in\n{log}");
            (last_writer, last) = (if is_shared { last_writer } else { token }, last.max(token));
            holders.insert(name, is_shared);
        }
    }
}

#[test]
fn clients_of_both_releases_exclude_each_other_throughout() {
    /// Stops the clients when a panic unwinds, too.
    struct Stop<'a>(&'a AtomicBool);
    impl Drop for Stop<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::Relaxed);
        }
    }
    let ((mut cluster, _), before) = (of_previous_release(), history::program());
    let (at, log) = ([1, 2, 3].map(|seat| cluster.address(seat)).join(","), cluster.folder().join("log"));
    let (is_stopped, read) = (AtomicBool::new(false), || std::fs::read_to_string(&log).unwrap_or_default());
    // Six turns cover both modes of both locks.
    let take_turns = |names: &[&str]| {
        let turns =
            |name: &&str| read().lines().filter(|line| line.ends_with(&format!(" {name}"))).count() / 2;
        let wanted: Vec<_> = names.iter().map(|name| turns(name) + 6).collect();
        until("turns", || {
            names.iter().zip(&wanted).all(|(name, wanted)| turns(name) >= *wanted).then_some(())
        });
    };
    std::thread::scope(|threads| {
        let _stop = Stop(&is_stopped);
        let start = |program, name| {
            let (at, log, is_stopped) = (&at, &log, &is_stopped);
            threads.spawn(move || contend(program, at, name, log, is_stopped));
        };
        let names = ["old", "older", "new", "newer"];
        names[..2].iter().for_each(|name| start(&before, name));
        take_turns(&names[..2]);
        restart(&mut cluster, 1, program());
        take_turns(&names[..2]);
        names[2..].iter().for_each(|name| start(program(), name));
        for seat in 2..=3 {
            take_turns(&names);
            restart(&mut cluster, seat, program());
        }
        take_turns(&names);
    });
    LOCKS.iter().for_each(|lock| assert_exclusion(&read(), lock));
    cluster.unharmed();
}
