//! What each operation does and answers when operations run one at a time.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::{Answer, Kind, Leases, Operation};

/// The newest revision of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Current {
    entry: u64,
    /// `None` while no answer or swap has determined it.
    generation: Option<u64>,
    revision: u64,
    value: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Key {
    current: Option<Current>,
    /// The last entry, if it ended other than by a conditional erase. One of those may still win.
    lapsed: Option<Current>,
    /// The lowest generation that is still unused.
    unused: u64,
    /// When the operation that ended the last entry returned.
    ended_until: u64,
}

impl Key {
    fn read(&self) -> Answer {
        self.current.map_or(Answer::Absent, |current| {
            Answer::found(current.value, current.generation.unwrap_or(0), current.revision)
        })
    }

    fn end(&mut self, by: &Operation) {
        // An entry that nobody has seen has used up a generation too.
        self.unused += u64::from(self.current.is_some_and(|current| current.generation.is_none()));
        self.lapsed = self.current.take().filter(|current| current.generation.is_some());
        self.ended_until = by.returned.map_or(u64::MAX, |(at, _)| at);
    }

    fn has_version(&self, entry: &Current, generation: u64, revision: u64) -> bool {
        entry.revision == revision
            && entry.generation.map_or(generation >= self.unused, |own| own == generation)
    }
}

/// All keys that are checked together, and which leases have ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct State {
    keys: BTreeMap<u64, Key>,
    ended: BTreeSet<u64>,
}

/// The sequential specification, with the facts that a history's answers reveal.
pub(super) struct Semantics<'a> {
    leases: &'a Leases,
    /// The generation of each entry that was seen.
    generations: HashMap<u64, u64>,
    /// The values that were seen, by key, generation and revision.
    values: HashMap<(u64, u64, u64), u64>,
    /// Keys where an erase or a swap may be all that was seen of a put.
    hidden_puts: HashSet<u64>,
}

impl<'a> Semantics<'a> {
    pub(super) fn new(history: &[Operation], leases: &'a Leases) -> Result<Self, String> {
        let (mut generations, mut values) = (HashMap::new(), HashMap::new());
        for operation in history {
            match answer(operation) {
                Some(Answer::Entry(entry, generation)) => {
                    if *generations.entry(entry).or_insert(generation) != generation {
                        return Err(format!("entry {entry} was seen in two generations"));
                    }
                    values.insert((operation.key, generation, 0), entry);
                }
                Some(Answer::Revised { value, generation, revision }) => {
                    values.insert((operation.key, generation, revision), value);
                }
                _ => {}
            }
        }
        let may_hide_put = |operation: &&Operation| match (operation.kind, answer(operation)) {
            (Kind::Erase, Some(Answer::Ended)) => true,
            (Kind::Swap { generation, .. }, Some(Answer::Ended))
            | (_, Some(Answer::Revised { generation, .. })) => {
                !values.contains_key(&(operation.key, generation, 0))
            }
            _ => false,
        };
        let hidden_puts = history.iter().filter(may_hide_put).map(|operation| operation.key).collect();
        Ok(Self { leases, generations, values, hidden_puts })
    }

    /// False for an unanswered operation that cannot have changed anything that was seen.
    pub(super) fn is_needed(&self, operation: &Operation) -> bool {
        match (operation.returned, operation.kind) {
            (Some(_), _) | (None, Kind::End(_) | Kind::Erase) => true,
            (None, Kind::Put(entry)) => {
                self.hidden_puts.contains(&operation.key) || self.generations.contains_key(&entry)
            }
            (None, Kind::Swap { generation, revision, value, skipped }) => {
                let winner = self.values.get(&(
                    operation.key,
                    generation,
                    revision.saturating_add(1 + u64::from(skipped)),
                ));
                winner.is_none_or(|winner| Some(*winner) == value)
            }
            (None, set @ Kind::Set { .. }) => {
                self.is_needed(&Operation { kind: set.as_swap(), ..*operation })
            }
            (None, Kind::Get | Kind::Over(_)) => false,
        }
    }

    /// Whether one operation may change what another answers.
    pub(super) fn matters(&self, state: &State, one: &Operation, other: &Operation) -> bool {
        match (one.kind, other.kind) {
            (Kind::End(lease), Kind::Over(entry)) => self.leases_of(entry).contains(&lease),
            (Kind::End(lease), _) => {
                state.keys.get(&other.key).is_some_and(|key| self.is_attached(key, lease))
            }
            _ => one.key == other.key,
        }
    }

    /// Whether an operation has seen a version that is already past, so that no later state fits its answer.
    pub(super) fn is_too_late(&self, state: &State, operation: &Operation) -> bool {
        let (generation, revision) = match answer(operation) {
            Some(Answer::Entry(entry, _)) if self.is_over(state, entry) => return true,
            Some(Answer::Entry(_, generation)) => (generation, 0),
            Some(Answer::Revised { generation, revision, .. }) => (generation, revision),
            _ => return false,
        };
        state.keys.get(&operation.key).is_some_and(|key| match key.current {
            Some(current) if current.generation == Some(generation) => current.revision > revision,
            _ => key.unused > generation,
        })
    }

    /// The state after an operation, if its answer is the right one.
    pub(super) fn apply(&self, state: &State, operation: &Operation) -> Option<State> {
        let (mut next, answer) = (state.clone(), answer(operation));
        let key = state.keys.get(&operation.key).copied().unwrap_or_default();
        let right = match (operation.kind, key.current) {
            (Kind::End(lease), _) => {
                self.end(&mut next, lease, operation);
                Answer::Ended
            }
            (Kind::Over(entry), _) => return self.is_over(state, entry).then_some(next),
            (Kind::Get, _) | (Kind::Put(_), Some(_)) => key.read(),
            (Kind::Put(entry), None) => {
                let generation = self.generations.get(&entry).copied();
                if self.is_over(state, entry) || generation.is_some_and(|generation| generation < key.unused)
                {
                    return None;
                }
                write(&mut next, operation.key, Current { entry, generation, revision: 0, value: entry })
            }
            (Kind::Erase, Some(_)) => {
                next.keys.get_mut(&operation.key)?.end(operation);
                Answer::Ended
            }
            // It may have seen the entry that another operation ended at the same time.
            (Kind::Erase, None) if answer == Some(Answer::Ended) && key.ended_until > operation.call => {
                Answer::Ended
            }
            (Kind::Erase, None) => Answer::Absent,
            (Kind::Set { generation, revision, value, skipped }, current) => {
                let own = match answer {
                    Some(Answer::Revised { revision, .. }) => revision,
                    None => revision + 1 + u64::from(skipped),
                    Some(_) => revision + 1,
                };
                // It acts as a swap of the current revision, if that is in its range.
                let base = current.map(|base| base.revision).filter(|base| (revision..own).contains(base));
                let revision = base.unwrap_or(revision);
                let skipped = u16::try_from(own.checked_sub(revision + 1)?).ok()?;
                let kind = Kind::Swap { generation, revision, value: Some(value), skipped };
                return self.apply(state, &Operation { kind, ..*operation });
            }
            (Kind::Swap { generation, revision, value, skipped }, current) => {
                let base = current.or(key.lapsed.filter(|_| answer == Some(Answer::Ended)));
                match (base.filter(|base| key.has_version(base, generation, revision)), value) {
                    (Some(base), Some(value)) => {
                        let (generation, revision) = (Some(generation), revision + 1 + u64::from(skipped));
                        write(&mut next, operation.key, Current { generation, revision, value, ..base })
                    }
                    (Some(base), None) => self.erase(&mut next, base.entry, generation, operation),
                    (None, _) => answer.filter(|answer| *answer == Answer::Lost).unwrap_or(key.read()),
                }
            }
        };
        answer.is_none_or(|answer| answer == right).then_some(next)
    }

    /// A conditional erase wins, which ends the entry's own latch.
    fn erase(&self, state: &mut State, entry: u64, generation: u64, by: &Operation) -> Answer {
        let key = state.keys.entry(by.key).or_default();
        if key.current.is_some() {
            key.end(by);
        }
        (key.lapsed, key.unused) = (None, generation + 1);
        if self.leases_of(entry).contains(&entry) {
            self.end(state, entry, by);
        }
        Answer::Ended
    }

    fn end(&self, state: &mut State, lease: u64, by: &Operation) {
        state.ended.insert(lease);
        state.keys.values_mut().filter(|key| self.is_attached(key, lease)).for_each(|key| key.end(by));
    }

    fn leases_of(&self, entry: u64) -> &[u64] {
        self.leases.get(&entry).map_or(&[], Vec::as_slice)
    }

    fn is_attached(&self, key: &Key, lease: u64) -> bool {
        key.current.is_some_and(|current| self.leases_of(current.entry).contains(&lease))
    }

    fn is_over(&self, state: &State, entry: u64) -> bool {
        self.leases_of(entry).iter().any(|lease| state.ended.contains(lease))
    }
}

fn write(state: &mut State, key: u64, current: Current) -> Answer {
    let key = state.keys.entry(key).or_default();
    let unused = current.generation.map_or(key.unused, |generation| generation + 1);
    *key = Key { current: Some(current), unused, ..Key::default() };
    key.read()
}

fn answer(operation: &Operation) -> Option<Answer> {
    operation.returned.map(|(_, answer)| answer)
}

/// Whether an operation's answer shows that it changed nothing.
pub(super) fn is_read(operation: &Operation) -> bool {
    match (operation.kind, answer(operation)) {
        (_, None) => false,
        (Kind::Over(_), _) => true,
        (Kind::Put(own), Some(Answer::Entry(value, _)))
        | (
            Kind::Swap { value: Some(own), .. } | Kind::Set { value: own, .. },
            Some(Answer::Revised { value, .. }),
        ) => own != value,
        (_, Some(answer)) => answer != Answer::Ended,
    }
}
