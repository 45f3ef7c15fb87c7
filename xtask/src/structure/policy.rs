//! The boundary between the replica's policy and the code on which agreement depends.

use std::collections::BTreeMap;
use std::path::PathBuf;

const POLICY: &str = "core/src/replica/policy";
const REGISTERS: &str = "core/src/replica/registers";

/// Acceptors and learners are behind the first two. Messages and answers leave through a mutable context.
const POWERS: &[&str] = &["registers", "paxos::", "mut Context", "Outbox", "Event", "Outcome", "Message"];

/// Measurements of the network, and sources of timeouts.
const TUNING: &[&str] = &[
    "cx.probes",
    "cx.avoids",
    "cx.pace",
    "cx.recent_pace",
    "cx.postponed",
    "cx.jitter",
    "Duration::from",
    "replica::time",
    "settings.backoff",
    "settings.finish_after",
    "settings.forward_timeout",
    "settings.heartbeat",
    "settings.retry_after",
];

/// The lines of code that name something from the other side.
pub(super) fn faults(texts: &BTreeMap<PathBuf, String>) -> Vec<String> {
    let sides = [
        (POLICY, POWERS, "would let policy vote, decide or answer"),
        (REGISTERS, TUNING, "belongs in replica/policy"),
    ];
    let mut faults = Vec::new();
    for (file, text) in texts.iter().filter(|(file, _)| file.iter().all(|name| name != "tests")) {
        let Some((_, forbidden, why)) = sides.iter().find(|side| file.starts_with(side.0)) else { continue };
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim_start().starts_with("//"))
        {
            let named = forbidden.iter().filter(|name| line.contains(**name));
            faults.extend(named.map(|name| format!("{}:{number}: `{name}` {why}", file.display())));
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_faults(directory: &str, text: &str) -> usize {
        assert!(crate::run::root().join(directory).is_dir());
        faults(&[(PathBuf::from(directory).join("mod.rs"), text.to_owned())].into()).len()
    }

    #[test]
    fn policy_may_read_the_context_but_not_change_it() {
        assert_eq!(count_faults(POLICY, "// No Outcome.\nfn review(cx: &Context) {}"), 0);
        assert_eq!(count_faults(POLICY, "fn review(cx: &mut Context) {}"), 1);
    }

    #[test]
    fn only_policy_reads_measurements() {
        assert_eq!(count_faults(POLICY, "cx.probes.is_slow(link)"), 0);
        assert_eq!(count_faults(REGISTERS, "cx.probes.is_slow(link)"), 1);
    }
}
