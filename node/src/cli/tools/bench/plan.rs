//! Generates the workload.

use std::collections::VecDeque;

use crate::cli::args::BenchArgs;
use crate::cli::failure::{Exit, Failure};

/// How many of its own keys a client remembers, to get and erase them.
const REMEMBERED: usize = 1024;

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
    /// A random ID that makes this run's values unique.
    run: u64,
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Put { key: String, value: String, erasable: bool },
    Get { key: String },
    Erase { key: String },
}

impl Plan {
    pub(super) fn new(args: &BenchArgs) -> Result<Self, Failure> {
        if args.gets + args.erases > 100 {
            let why = "--gets and --erases are percentages and must add up to at most 100";
            return Err(Failure::new(Exit::Usage, why));
        }
        let run = fastrand::u64(..);
        let prefix = args.prefix.clone().unwrap_or_else(|| format!("bench-{:08x}-", run >> 32));
        Ok(Self { keys: args.keys, prefix, gets: args.gets, erases: args.erases, run })
    }
}

/// An endless sequence of requests for one client.
pub(super) struct Calls {
    plan: Plan,
    client: u32,
    puts: u64,
    own_keys: VecDeque<String>,
}

impl Calls {
    pub(super) fn new(plan: Plan, client: u32) -> Self {
        Self { plan, client, puts: 0, own_keys: VecDeque::new() }
    }

    pub(super) fn next(&mut self) -> Call {
        let percent = fastrand::u8(0..100);
        if percent < self.plan.gets {
            if let Some(key) = self.pick_key() {
                return Call::Get { key };
            }
        } else if percent < self.plan.gets + self.plan.erases
            && let Some(key) = self.pick_key()
        {
            return Call::Erase { key };
        }
        self.put()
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
        self.puts += 1;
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
        let value = format!("{:016x}-{}-{}-", self.plan.run, self.client, self.puts);
        Call::Put { key, value: format!("{value:.<VALUE_LEN$}"), erasable: self.plan.erases > 0 }
    }

    fn numbered(&self, n: u64) -> String {
        format!("{}{n}", self.plan.prefix)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(keys: Option<u64>, gets: u8, erases: u8) -> Plan {
        Plan { keys, prefix: "k".into(), gets, erases, run: 7 }
    }

    #[test]
    fn fresh_keys_have_16_bytes_and_values_64() {
        let mut calls = Calls::new(plan(None, 0, 0), 3);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..100 {
            let Call::Put { key, value, erasable: false } = calls.next() else { panic!("a put") };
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
                Call::Put { key, erasable: true, .. } | Call::Get { key } | Call::Erase { key } => {
                    seen.insert(key);
                }
                Call::Put { .. } => panic!("erases need erasable puts"),
            }
        }
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), ["k0", "k1", "k2"]);
    }

    #[test]
    fn first_request_is_a_put_without_a_pool() {
        assert!(matches!(Calls::new(plan(None, 100, 0), 0).next(), Call::Put { .. }));
        let mut calls = Calls::new(plan(None, 100, 0), 0);
        calls.next();
        assert!(matches!(calls.next(), Call::Get { .. }));
    }
}
