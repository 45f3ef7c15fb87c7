//! Generates the workload.

use std::collections::{BTreeMap, VecDeque};

use paxoskv::KeyVersion;

use crate::args::BenchArgs;
use crate::failure::{Exit, Failure};

/// How many of its own keys a client remembers, to get and erase them, and how many versions.
const REMEMBERED: usize = 1024;

/// The default percentage of gets.
const GETS: u8 = 50;

/// The lengths of generated keys and values, in bytes.
const KEY_LEN: usize = 16;
const VALUE_LEN: usize = 64;

/// The workload parameters, shared by all clients.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    keys: Option<u64>,
    prefix: String,
    gets: u8,
    erases: u8,
    swaps: u8,
    /// A random ID that makes this run's values unique.
    run: u64,
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Put { key: String, value: String, mode: Mode },
    Get { key: String },
    Erase { key: String, expected: Option<KeyVersion> },
    Swap { key: String, value: String, expected: KeyVersion },
}

/// What can happen to an entry after its put.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Permanent,
    Erasable,
    Mutable,
}

impl Plan {
    pub(super) fn new(args: &BenchArgs) -> Result<Self, Failure> {
        let (erases, swaps) = (args.erases, args.swaps);
        let rest = 100_u8.saturating_sub(erases + swaps);
        let gets = args.gets.unwrap_or(if swaps > 0 { GETS.min(rest) } else { GETS });
        if gets.saturating_add(erases + swaps) > 100 {
            let why = "--gets and --erases are percentages and, with --swaps, must add up to at most 100";
            return Err(Failure::new(Exit::Usage, why));
        }
        let run = fastrand::u64(..);
        let prefix = args.prefix.clone().unwrap_or_else(|| format!("bench-{:08x}-", run >> 32));
        Ok(Self { keys: args.keys, prefix, gets, erases, swaps, run })
    }
}

/// An endless sequence of requests for one client.
pub(super) struct Calls {
    plan: Plan,
    client: u32,
    writes: u64,
    own_keys: VecDeque<String>,
    /// The versions that this client saw last, which its swaps expect.
    versions: BTreeMap<String, KeyVersion>,
}

impl Calls {
    pub(super) fn new(plan: Plan, client: u32) -> Self {
        Self { plan, client, writes: 0, own_keys: VecDeque::new(), versions: BTreeMap::new() }
    }

    pub(super) fn next(&mut self) -> Call {
        let Plan { gets, erases, swaps, .. } = self.plan;
        let call = match fastrand::u8(0..100) {
            percent if percent < gets => self.pick_key().map(|key| Call::Get { key }),
            percent if percent < gets + erases => self.pick_key().map(|key| {
                let expected = self.versions.get(&key).copied().filter(|_| fastrand::bool());
                Call::Erase { key, expected }
            }),
            percent if percent < gets + erases + swaps => self.pick_key().map(|key| self.swap(key)),
            _ => None,
        };
        call.unwrap_or_else(|| self.put())
    }

    /// Remembers the version in the answer to `call`, or forgets the key if the answer has none.
    pub(super) fn observe(&mut self, call: &Call, version: Option<KeyVersion>) {
        let (Call::Put { key, .. } | Call::Get { key } | Call::Erase { key, .. } | Call::Swap { key, .. }) =
            call;
        let Some(version) = version.filter(|_| self.plan.swaps > 0) else {
            self.versions.remove(key);
            return;
        };
        // This is the key itself, or the one that makes room for it.
        if let Some((replaced, _)) = self.remembered(key) {
            self.versions.remove(&replaced);
        }
        self.versions.insert(key.clone(), version);
    }

    /// Looks a key up. If it is missing and there is no room for more versions, returns the next key instead.
    fn remembered(&self, key: &str) -> Option<(String, KeyVersion)> {
        let (next, version) = self.versions.range(key.to_owned()..).chain(&self.versions).next()?;
        (next == key || self.versions.len() == REMEMBERED).then(|| (next.clone(), *version))
    }

    /// Without a version to expect, this returns a put, which creates the key or reveals its version.
    fn swap(&mut self, key: String) -> Call {
        match self.remembered(&key) {
            Some((key, expected)) => Call::Swap { key, value: self.value(), expected },
            None => Call::Put { key, value: self.value(), mode: Mode::Mutable },
        }
    }

    /// Picks a key that may have a value: one from the `--keys` pool, or one that this client has put.
    fn pick_key(&self) -> Option<String> {
        match self.plan.keys {
            Some(keys) => Some(self.numbered(fastrand::u64(..keys))),
            None if self.own_keys.is_empty() => None,
            None => self.own_keys.get(fastrand::usize(..self.own_keys.len())).cloned(),
        }
    }

    fn put(&mut self) -> Call {
        let key = match self.plan.keys {
            Some(keys) => self.numbered(fastrand::u64(..keys)),
            None => {
                let key = format!("{:0KEY_LEN$x}", fastrand::u64(..));
                if self.own_keys.len() == REMEMBERED {
                    self.own_keys.pop_front();
                }
                self.own_keys.push_back(key.clone());
                key
            }
        };
        let mode = match (self.plan.swaps, self.plan.erases) {
            (0, 0) => Mode::Permanent,
            (0, _) => Mode::Erasable,
            _ => Mode::Mutable,
        };
        Call::Put { key, value: self.value(), mode }
    }

    /// Returns a value that no other request writes.
    fn value(&mut self) -> String {
        self.writes += 1;
        let value = format!("{:016x}-{}-{}-", self.plan.run, self.client, self.writes);
        let padding = ".".repeat(VALUE_LEN.saturating_sub(value.len()));
        value + &padding
    }

    fn numbered(&self, n: u64) -> String {
        format!("{}{n}", self.plan.prefix)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(keys: Option<u64>, gets: u8, erases: u8) -> Plan {
        Plan { keys, prefix: "k".into(), gets, erases, swaps: 0, run: 7 }
    }

    #[test]
    fn fresh_keys_have_16_bytes_and_values_64() {
        let mut calls = Calls::new(plan(None, 0, 0), 3);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..100 {
            let Call::Put { key, value, mode: Mode::Permanent } = calls.next() else { panic!("a put") };
            assert_eq!((key.len(), value.len()), (16, 64));
            assert!(seen.insert(key) && seen.insert(value));
        }
    }

    #[test]
    fn draws_keys_from_the_pool() {
        let mut calls = Calls::new(plan(Some(3), 40, 30), 0);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..300 {
            match calls.next() {
                Call::Put { key, mode: Mode::Erasable, .. }
                | Call::Get { key }
                | Call::Erase { key, expected: None } => {
                    seen.insert(key);
                }
                other => panic!("unexpected {other:?}"),
            }
        }
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), ["k0", "k1", "k2"]);
    }

    #[test]
    fn swaps_in_a_huge_pool_use_bounded_memory() {
        let mut calls = Calls::new(Plan { swaps: 50, ..plan(Some(u64::MAX), 0, 0) }, 0);
        let mut swaps = 0;
        for _ in 0..5 * REMEMBERED {
            let call = calls.next();
            swaps += usize::from(matches!(call, Call::Swap { .. }));
            calls.observe(&call, Some(KeyVersion::default()));
        }
        assert!(swaps > REMEMBERED, "{swaps}");
        assert_eq!(calls.versions.len(), REMEMBERED);
    }

    #[test]
    fn first_request_is_a_put_without_a_pool() {
        assert!(matches!(Calls::new(plan(None, 100, 0), 0).next(), Call::Put { .. }));
        let mut calls = Calls::new(plan(None, 100, 0), 0);
        calls.next();
        assert!(matches!(calls.next(), Call::Get { .. }));
    }
}
