//! What `paxoskv bench --history` writes, and its form for the checker of linearizability.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use serde_json::Value as Json;

use paxoskv_support::linear::{self, Answer, Kind, Operation};

/// Reads the lines of a history one by one: a long one has gigabytes.
pub fn read(path: &Path) -> impl Iterator<Item = Json> + use<> {
    let lines = BufReader::new(File::open(path).unwrap()).lines();
    lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap())
}

/// Checks that each key's history is linearizable; how many operations there were.
pub fn judge(path: &Path) -> usize {
    let keys = by_key(read(path));
    // The search goes as deep as a history is long.
    let judging = std::thread::Builder::new().stack_size(1 << 30).spawn(move || {
        for (key, operations) in &keys {
            linear::check(operations).unwrap_or_else(|what| panic!("{key}: {what}"));
        }
        keys.values().map(Vec::len).sum()
    });
    judging.unwrap().join().unwrap_or_else(|_| {
        let kept = std::env::temp_dir().join(format!("paxoskv-history-{}", std::process::id()));
        std::fs::copy(path, &kept).unwrap();
        panic!("a history is not linearizable: {}", kept.display())
    })
}

/// Each key's operations, in the order of their calls.
fn by_key(lines: impl Iterator<Item = Json>) -> BTreeMap<String, Vec<Operation>> {
    let mut entries = HashMap::new();
    let mut keys: BTreeMap<String, Vec<Operation>> = BTreeMap::new();
    for line in lines {
        keys.entry(line["key"].as_str().unwrap().to_owned())
            .or_default()
            .push(operation(&line, &mut entries));
    }
    for operations in keys.values_mut() {
        operations.sort_by_key(|operation| operation.call);
    }
    keys
}

/// `entries` gives each value a number; the values of a run are all different.
fn operation(line: &Json, entries: &mut HashMap<String, u64>) -> Operation {
    let mut entry = |value: &Json| {
        let next = entries.len() as u64;
        *entries.entry(value.as_str().unwrap().to_owned()).or_insert(next)
    };
    let swap = |value| {
        let [generation, revision] =
            ["generation", "revision"].map(|name| line["expected"][name].as_u64().unwrap());
        Kind::Swap { generation, revision, value, skipped: 0 }
    };
    let kind = match line["op"].as_str().unwrap() {
        "put" => Kind::Put(entry(&line["value"])),
        "get" => Kind::Get,
        "swap" => swap(Some(entry(&line["value"]))),
        "erase" if line["expected"].is_object() => swap(None),
        "erase" => Kind::Erase,
        other => panic!("no operation: {other}"),
    };
    let ok = &line["ok"];
    if line["op"] == "swap" && !ok.is_null() {
        assert_eq!(ok["won"], ok["value"] == line["value"], "a swap wins iff it returns its value: {line}");
    }
    let answer = match (kind, ok["erased"].as_bool()) {
        (_, Some(true)) => Answer::Ended,
        (Kind::Swap { value: None, .. }, _) => Answer::Lost,
        (Kind::Erase, _) => Answer::Absent,
        _ if ok["value"].is_null() => Answer::Absent,
        _ => Answer::found(
            entry(&ok["value"]),
            ok["generation"].as_u64().unwrap(),
            ok["revision"].as_u64().unwrap_or(0),
        ),
    };
    // What failed may have happened, and may do so yet.
    let returned = (!ok.is_null()).then(|| (line["return_ns"].as_u64().unwrap(), answer));
    Operation { key: 0, kind, call: line["call_ns"].as_u64().unwrap(), returned }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Judges concurrent lines that expect the version of an earlier mutable put.
    fn is_linearizable(rivals: [Json; 2]) -> bool {
        let ok = json!({ "value": "a", "generation": 3, "revision": 0 });
        let put = json!({ "op": "put", "key": "k", "value": "a", "call_ns": 0, "return_ns": 1, "ok": ok });
        linear::check(&by_key([put].into_iter().chain(rivals))["k"]).is_ok()
    }

    fn line(op: &str, value: Option<&str>, ok: Json) -> Json {
        json!({
            "op": op, "key": "k", "value": value, "expected": { "generation": 3, "revision": 0 },
            "call_ns": 2, "return_ns": 3, "ok": ok,
        })
    }

    #[test]
    fn reads_swaps_and_conditional_erases() {
        let swap = |own: &str, found: &str| {
            let ok = json!({ "value": found, "generation": 3, "revision": 1, "won": own == found });
            line("swap", Some(own), ok)
        };
        let erase = |erased| line("erase", None, json!({ "erased": erased }));
        assert!(is_linearizable([swap("b", "b"), swap("c", "b")]));
        assert!(is_linearizable([line("swap", Some("b"), Json::Null), swap("c", "b")]));
        assert!(is_linearizable([swap("b", "b"), erase(false)]));
        assert!(is_linearizable([erase(true), erase(false)]));
        assert!(!is_linearizable([swap("b", "b"), swap("c", "c")]));
        assert!(!is_linearizable([swap("b", "b"), erase(true)]));
        assert!(!is_linearizable([erase(true), erase(true)]));
    }
}
