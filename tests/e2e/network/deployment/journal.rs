//! Checks what clients have recorded with `journal.mjs`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};

use paxoskv_harness::history::judge;
use paxoskv_harness::processes::{Printed, until};
use serde_json::{Value as Json, json};

use super::{Lan, poll};
use crate::counters::check_locks;

/// The path of a file with one line of JSON for each event.
pub(super) struct Journal(String);

impl Journal {
    pub(super) fn new(lan: &Lan) -> Self {
        let path = lan.path("journal");
        File::create(&path).unwrap();
        Self(path)
    }

    /// The variable that tells a client where to write.
    pub(super) fn variable(&self) -> String {
        format!("JOURNAL={}", self.0)
    }

    /// The complete lines after a byte offset.
    fn since(&self, offset: u64) -> Vec<Json> {
        let (mut file, mut text) = (File::open(&self.0).unwrap(), String::new());
        file.seek(SeekFrom::Start(offset)).unwrap();
        file.read_to_string(&mut text).unwrap();
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    pub(super) fn count(&self, event: &str) -> usize {
        self.since(0).iter().filter(|line| line["event"] == event).count()
    }

    /// The names of the events that are among `names`, in order.
    pub(super) fn events<'a>(&self, names: &[&'a str]) -> Vec<&'a str> {
        let name_of = |line: &Json| names.iter().copied().find(|name| line["event"] == *name);
        self.since(0).iter().filter_map(name_of).collect()
    }

    /// Waits for another acknowledged write and another lock holder, so that no test passes by being stuck.
    #[track_caller]
    pub(super) fn wait_for_progress(&self) {
        let offset = std::fs::metadata(&self.0).unwrap().len();
        let has = |wanted: fn(&Json) -> bool| self.since(offset).iter().any(wanted).then_some(());
        until("a write", || has(|line| line["op"] == "put" && line["ok"]["value"] == line["value"]));
        until("a lock holder", || has(|line| line["event"] == "held"));
    }

    /// Checks that lock holders never overlap, that their tokens rise, and that the calls are linearizable. A final
    /// read of every key, from `machine` at `address`, finds any lost write. Clients may still be running.
    pub(super) fn check(&self, lan: &Lan, machine: u8, address: &str) {
        let earlier = self.since(0);
        let keys: BTreeSet<&str> = earlier.iter().filter_map(|line| line["key"].as_str()).collect();
        let call_ns = earlier.iter().filter_map(|line| line["return_ns"].as_u64()).max().unwrap() + 1;
        let listed = list(lan, machine, address);
        let read = |key: &&str| {
            let ok = listed.get(*key).cloned().unwrap_or_else(|| json!({ "value": null }));
            json!({ "op": "get", "key": key, "call_ns": call_ns, "return_ns": i64::MAX, "ok": ok })
        };

        // This has the calls of all values that were listed. A call's second line, with its result, replaces the first.
        let lines = self.since(0);
        let calls: BTreeMap<&str, &Json> =
            lines.iter().filter_map(|line| Some((line["id"].as_str()?, line))).collect();
        let history = calls.into_values().cloned().chain(keys.iter().map(read));
        let path = lan.path("history");
        std::fs::write(&path, history.map(|line| format!("{line}\n")).collect::<String>()).unwrap();
        println!("{} operations", judge(path.as_ref()));
        check_locks(&Printed { out: lines.iter().map(Json::to_string).collect(), ..Printed::default() });
    }
}

/// The entries of a consistent listing, by key.
fn list(lan: &Lan, machine: u8, address: &str) -> BTreeMap<String, Json> {
    let mut listed = Printed::default();
    poll("a listing", || {
        listed = lan.command(machine, &format!("keys --json --consistent --timeout 20s --at {address}"));
        listed.status == Some(0)
    });
    let entries = listed.out.iter().map(|line| serde_json::from_str::<Json>(line).unwrap());
    entries.map(|entry| (entry["key"].as_str().unwrap().to_owned(), entry)).collect()
}
