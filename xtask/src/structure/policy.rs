//! The replica's queue only delays requests, so it must have no means to vote, decide or answer.

use std::collections::BTreeMap;
use std::path::PathBuf;

const QUEUE: &str = "core/src/replica/queue";

/// Acceptors and learners are behind the first two. Messages and answers leave through a mutable context.
const FORBIDDEN: &[&str] = &["registers", "paxos::", "mut Context", "Outbox", "Event", "Outcome", "Message"];

/// The lines of the queue's code that name any of these.
pub(super) fn faults(texts: &BTreeMap<PathBuf, String>) -> Vec<String> {
    let mut faults = Vec::new();
    for (file, text) in texts.iter().filter(|(file, _)| file.starts_with(QUEUE)) {
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim_start().starts_with("//"))
        {
            let named = FORBIDDEN.iter().filter(|name| line.contains(**name));
            faults.extend(
                named.map(|name| format!("{}:{number}: the queue must not use `{name}`", file.display())),
            );
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_queue_may_read_the_context_but_not_change_it() {
        assert!(crate::run::root().join(QUEUE).is_dir());
        let check = |text: &str| faults(&[(PathBuf::from(QUEUE).join("line.rs"), text.to_owned())].into());
        assert_eq!(check("// No Outcome.\nfn review(cx: &Context) {}"), Vec::<String>::new());
        assert_eq!(check("fn review(cx: &mut Context) {}").len(), 1);
    }
}
