//! The history of the clients' operations, and its check for linearizability.

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::codec::Writer;
use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{
    Bucket, CallId, ClusterId, Entry, Error, Generation, Key, KeyId, KeyVersion, Lease, Register, RequestId,
    Value,
};

use super::Micros;
use crate::sim::oracle::Oracle;
use crate::sim::plan::Plan;
use paxoskv_support::linear::{self, Answer, Kind, Leases, Operation};

/// An operation and where it was called.
struct Asked {
    key: u64,
    cluster_id: Option<ClusterId>,
    host: usize,
    operation: Operation,
}

/// What a client has found at a version of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sighting {
    Vacant,
    WriteOnce,
    Erasable,
    Mutable,
}

/// The second try of a set, which carries others.
pub(super) struct Offer {
    pub(super) host: usize,
    pub(super) key: u64,
    pub(super) number: u64,
    pub(super) expected: KeyVersion,
    pub(super) spare: u16,
}

pub(super) struct Clients {
    /// Operations that have not begun.
    pub(super) left: usize,
    /// The size of most values, in bytes.
    value_bytes: usize,
    has_swaps: bool,
    /// An operation's index is one less than the number of its entry and request.
    asked: Vec<Asked>,
    calls: BTreeMap<CallId, (usize, Option<usize>)>,
    next_call: u64,
    /// Where each client is.
    pub(super) at: Vec<Option<usize>>,
    /// Latches that clients have seen and may end: whose, and which.
    pub(super) seen: Vec<Vec<(u64, u64, Lease)>>,
    /// Which leases entries are bound to, by their numbers.
    pub(super) leases: Leases,
    /// The versions of each key that any client has seen.
    pub(super) sightings: BTreeMap<u64, BTreeMap<KeyVersion, Sighting>>,
    /// Operations that were refused as having no effect, by their index in `asked`.
    refused: BTreeSet<usize>,
    /// The retry of each client's latest swap.
    pub(super) retries: BTreeMap<usize, Op>,
    /// The calls that repeat a swap which was chosen.
    pub(super) late_retries: BTreeSet<CallId>,
    /// The numbers of the swaps that were sent as updates, whose losers can get a stale entry.
    pub(super) updates: BTreeSet<u64>,
    /// By client.
    pub(super) offers: BTreeMap<usize, Offer>,
    /// The numbers of the sets that have won a spare revision, and so must not be chosen themselves.
    pub(super) passengers: BTreeSet<u64>,
}

/// The key that stands for the lock.
pub(super) const LOCK: u64 = 1_000;

impl Clients {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            left: plan.operations,
            value_bytes: plan.swarm.value_bytes,
            has_swaps: plan.swaps.is_some(),
            asked: Vec::new(),
            calls: BTreeMap::new(),
            next_call: 0,
            at: vec![None; plan.clients],
            seen: vec![Vec::new(); plan.clients],
            leases: Leases::new(),
            sightings: BTreeMap::new(),
            refused: BTreeSet::new(),
            retries: BTreeMap::new(),
            late_retries: BTreeSet::new(),
            updates: BTreeSet::new(),
            offers: BTreeMap::new(),
            passengers: BTreeSet::new(),
        }
    }

    pub(super) fn next_call(&mut self) -> CallId {
        self.next_call += 1;
        CallId(self.next_call)
    }

    /// The number of the next entry.
    pub(super) fn next_entry(&self) -> u64 {
        self.asked.len() as u64 + 1
    }

    /// The entry with this number. Its value follows from the number, so that any reply can be checked.
    pub(super) fn entry(&self, number: u64, leases: Vec<Lease>) -> Entry {
        let mut bytes = number.to_be_bytes().to_vec();
        bytes.resize(if number.is_multiple_of(8) { 8 } else { self.value_bytes.max(8) }, 0);
        let mut cbor = Writer::new();
        cbor.bytes(&bytes);
        let value = Value::from_cbor(cbor.finish()).unwrap_or_else(|_| unreachable!("a byte string is CBOR"));
        Entry { value, leases, request: request(number) }
    }

    /// An unanswered call at a host that satisfies `test`, described for an error message.
    pub(super) fn pending(&self, test: impl Fn(usize) -> bool) -> Option<String> {
        let open = self.calls.values().map(|(at, _)| &self.asked[*at]).find(|asked| test(asked.host))?;
        Some(format!("host {} has not answered {:?}", open.host, open.operation))
    }

    /// The keys that operations have named.
    pub(super) fn keys(&self) -> BTreeSet<u64> {
        self.asked.iter().map(|asked| asked.key).collect()
    }

    /// Whether a client has tried to erase this entry unconditionally.
    pub(super) fn have_tried_to_end(&self, entry: &Entry) -> bool {
        self.asked.iter().any(|asked| asked.operation.kind == Kind::End(number_of(entry.request)))
    }

    /// No client waits for this call any more.
    pub(super) fn abandon(&mut self, call: CallId) {
        self.calls.remove(&call);
    }

    /// The client that asked, which the last reads have none of, and the key.
    pub(super) fn of_call(&self, call: CallId) -> Option<(Option<usize>, u64)> {
        self.calls.get(&call).map(|(at, client)| (*client, self.asked[*at].key))
    }

    /// Whether a client waits for an answer about this key.
    pub(super) fn want(&self, key: u64) -> bool {
        self.calls.values().any(|(at, client)| client.is_some() && self.asked[*at].key == key)
    }

    pub(super) fn ask(
        &mut self,
        now: Micros,
        host: usize,
        key: u64,
        kind: Kind,
        client: Option<usize>,
    ) -> CallId {
        let operation = Operation { key, kind, call: now, returned: None };
        self.asked.push(Asked { key, cluster_id: None, host, operation });
        let call = self.next_call();
        self.calls.insert(call, (self.asked.len() - 1, client));
        if matches!(kind, Kind::Set { .. }) {
            // An offer is for the lane's next ID. An unanswered get reserves that number.
            let operation = Operation { key, kind: Kind::Get, call: now, returned: None };
            self.asked.push(Asked { key, cluster_id: None, host, operation });
        }
        call
    }

    pub(super) fn ask_reserved(&mut self, now: Micros, number: u64, kind: Kind, client: usize) -> CallId {
        let (at, call) = (number as usize - 1, self.next_call());
        (self.asked[at].operation.kind, self.asked[at].operation.call) = (kind, now);
        self.calls.insert(call, (at, Some(client)));
        call
    }

    /// The client that waits for a call, and its operation.
    pub(super) fn operation(&self, call: CallId) -> Option<(usize, &Operation)> {
        self.calls.get(&call).and_then(|(at, client)| Some(((*client)?, &self.asked[*at].operation)))
    }

    /// A host is down, and its calls will not be answered. Returns the clients that waited there.
    pub(super) fn lost(&mut self, host: usize) -> Vec<usize> {
        let (asked, mut clients) = (&self.asked, Vec::new());
        self.calls.retain(|_, (at, client)| {
            let gone = asked[*at].host == host;
            if gone {
                clients.extend(*client);
            }
            !gone
        });
        clients
    }

    /// The clients of one host go to another.
    pub(super) fn move_on(&mut self, from: usize, to: usize) {
        for at in self.at.iter_mut().filter(|at| **at == Some(from)) {
            *at = Some(to);
        }
    }

    /// Records an answer; returns the client that can go on.
    pub(super) fn reply(
        &mut self,
        now: Micros,
        call: CallId,
        outcome: Outcome,
        cluster_id: Option<ClusterId>,
        oracle: &Oracle,
    ) -> Result<Option<usize>, String> {
        if self.late_retries.remove(&call)
            && matches!(outcome, Outcome::Value { won: false, .. } | Outcome::Absent { .. })
        {
            return Err(format!("the retry of a swap that was chosen is told that it lost: {outcome:?}"));
        }
        let Some((at, client)) = self.calls.remove(&call) else { return Ok(None) };
        if let Outcome::Value { entry, .. } = &outcome
            && entry.value.cbor() != self.entry(number_of(entry.writer()), Vec::new()).value.cbor()
        {
            return Err(format!("a value that nobody put: {entry:?}"));
        }
        let is_hint =
            self.updates.contains(&(at as u64 + 1)) && matches!(outcome, Outcome::Value { won: false, .. });
        self.record_sighting(self.asked[at].key, client, &outcome);
        let asked = &mut self.asked[at];
        if let Some(cluster_id) = cluster_id.filter(|_| !self.passengers.contains(&(at as u64 + 1))) {
            check_state(oracle, cluster_id, id(asked.key), &outcome)?;
            if !is_hint {
                check_in_force(oracle, cluster_id, id(asked.key), &outcome)?;
            }
            check_swap_error(oracle, cluster_id, &asked.operation, &outcome)?;
        }
        asked.cluster_id = cluster_id;
        let may_be_refused =
            self.has_swaps && matches!(asked.operation.kind.as_swap(), Kind::Put(_) | Kind::Swap { .. });
        let answer = match outcome {
            Outcome::Value { entry, generation, won } => {
                let value = number_of(entry.writer());
                if won != (value == at as u64 + 1) {
                    return Err(format!(
                        "{:?} is answered that it won: {won}, with {value}",
                        asked.operation
                    ));
                }
                Some(if is_hint {
                    Answer::Lost
                } else {
                    Answer::found(value, generation.0, entry.revision())
                })
            }
            Outcome::Erased { generation } => Some(Answer::found(at as u64 + 1, generation.0, 0)),
            Outcome::Absent { .. } => Some(Answer::Absent),
            Outcome::Ended {} => Some(Answer::Ended),
            // It may have been in force, and a lease of it has ended by now.
            Outcome::Failed { error: Error::LeaseEnded } => {
                let (key, host, call) = (asked.key, asked.host, asked.operation.call);
                if let Kind::Put(entry) = asked.operation.kind {
                    let returned = Some((now, Answer::Ended));
                    let operation = Operation { key, kind: Kind::Over(entry), call, returned };
                    self.asked.push(Asked { key, cluster_id, host, operation });
                }
                return Ok(client);
            }
            Outcome::Failed { error: Error::WriteOnce } if may_be_refused => {
                self.refused.insert(at);
                None
            }
            Outcome::Failed { error: Error::NoQuorum { .. } | Error::Timeout { .. } } => None,
            Outcome::Forgotten {} if matches!(asked.operation.kind.as_swap(), Kind::Swap { .. }) => None,
            Outcome::Failed {
                error: Error::Storage { .. } | Error::Refused { .. } | Error::Removed { .. } | Error::Closed,
            } => None,
            other => return Err(format!("{:?} was answered {other:?}", asked.operation)),
        };
        asked.operation.returned = answer.map(|answer| (now, answer));
        Ok(client)
    }

    fn record_sighting(&mut self, key: u64, client: Option<usize>, outcome: &Outcome) {
        let (generation, revision, sighting) = match *outcome {
            Outcome::Absent { generation } => (generation, 0, Sighting::Vacant),
            Outcome::Value { ref entry, generation, .. }
                if entry.leases.contains(&Lease::own_latch(entry.request)) =>
            {
                if let Some(client) = client {
                    self.seen[client].push((key, number_of(entry.request), Lease::own_latch(entry.request)));
                }
                let sighting = if entry.is_mutable() { Sighting::Mutable } else { Sighting::Erasable };
                (generation, entry.revision(), sighting)
            }
            Outcome::Value { generation, .. } => (generation, 0, Sighting::WriteOnce),
            _ => return,
        };
        let known = self.sightings.entry(key).or_default().entry(KeyVersion { generation, revision });
        known.and_modify(|known| *known = sighting.max(*known)).or_insert(sighting);
    }

    /// Compares answers with what was chosen, which also finds effects that no client has seen.
    pub(super) fn check_effects(&self, oracle: &Oracle) -> Result<(), String> {
        for (at, Asked { cluster_id, operation, .. }) in self.asked.iter().enumerate() {
            let Some(ledger) = cluster_id.and_then(|id| oracle.ledger(id).ok()) else { continue };
            let written = ledger.written_by(request(at as u64 + 1)).or_else(|| {
                (0..self.at.len()).find_map(|client| ledger.written_by(swap_request(client, at as u64 + 1)))
            });
            let effect = written.filter(|written| !ledger.is_void(&id(operation.key), *written));
            if let Some(written) = effect.filter(|_| self.refused.contains(&at)) {
                return Err(format!("{operation:?} was refused, but has written {written}"));
            }
            let Kind::Swap { generation, revision, value, skipped } = operation.kind.as_swap() else {
                continue;
            };
            let next = KeyVersion {
                generation: Generation(generation),
                revision: revision + 1 + u64::from(skipped),
            };
            let victory =
                value.map_or(Answer::Ended, |value| Answer::found(value, generation, next.revision));
            let is_right = match operation.returned {
                Some((_, answer)) if answer == victory => written == Some(next),
                Some(_) if value.is_some() => effect.is_none(),
                // An erase may lose to the end of a lease although its tombstone is chosen.
                _ => written.is_none_or(|written| written == next),
            };
            if !is_right {
                return Err(format!("{operation:?} has written {written:?}"));
            }
        }
        Ok(())
    }

    pub(super) fn answered(&self) -> usize {
        self.asked.iter().filter(|asked| asked.operation.returned.is_some()).count()
    }

    pub(super) fn operations(&self) -> usize {
        self.asked.len()
    }

    /// Judges every key's history, each cluster's for itself.
    ///
    /// `ends` are leases that may have ended, and since when.
    pub(super) fn check(
        &self,
        ends: &[(u64, u64)],
        is_observer: impl Fn(usize) -> bool,
    ) -> Result<(), String> {
        let mut histories: BTreeMap<Option<ClusterId>, Vec<Operation>> = BTreeMap::new();
        let clusters: BTreeSet<ClusterId> = self.asked.iter().filter_map(|asked| asked.cluster_id).collect();
        for asked in &self.asked {
            // A call that never returned may have happened in any of the clusters. So may a call of an observer: a seat
            // may have taken the request before it was in a cluster. But only one cluster has answered.
            let anywhere = match asked.cluster_id {
                Some(_) => is_observer(asked.host),
                None => asked.operation.returned.is_none(),
            };
            let of = if anywhere { clusters.clone() } else { asked.cluster_id.into_iter().collect() };
            let mut of: Vec<Option<ClusterId>> = of.into_iter().map(Some).collect();
            if of.is_empty() {
                of.push(None);
            }
            for cluster_id in of {
                let returned = asked.operation.returned.filter(|_| cluster_id == asked.cluster_id);
                let operation = Operation { returned, ..asked.operation.clone() };
                histories.entry(cluster_id).or_default().push(operation);
            }
        }
        for history in histories.values_mut() {
            history.extend(ends.iter().map(|(lease, call)| Operation {
                key: 0,
                kind: Kind::End(*lease),
                call: *call,
                returned: None,
            }));
            linear::check_leased(history, &self.leases)?;
        }
        Ok(())
    }
}

/// Checks that the state of a key in a reply is real: the entry is chosen, or the key has reached that generation.
pub(super) fn check_state(
    oracle: &Oracle,
    cluster: ClusterId,
    id: KeyId,
    reply: &Outcome,
) -> Result<(), String> {
    match *reply {
        Outcome::Value { ref entry, .. } if entry.is_tombstone() => {
            Err(format!("a client sees a tombstone of {id:?}"))
        }
        Outcome::Value { ref entry, generation, .. } => {
            oracle.ledger(cluster)?.check_chosen(&Register { id, generation }, entry)
        }
        Outcome::Absent { generation } => oracle.ledger(cluster)?.check_begun(&Register { id, generation }),
        _ => Ok(()),
    }
}

/// Only a watcher may see a revision that was proposed after its entry had ended.
pub(super) fn check_in_force(
    oracle: &Oracle,
    cluster: ClusterId,
    id: KeyId,
    reply: &Outcome,
) -> Result<(), String> {
    if let Outcome::Value { ref entry, generation, .. } = *reply
        && entry.revision() > 0
        && !oracle.ledger(cluster)?.was_proposed_in_force(&Register { id, generation }, entry)
    {
        return Err(format!("a client gets a revision that was never in force: {reply:?}"));
    }
    Ok(())
}

/// Checks that the error of a swap is true.
fn check_swap_error(
    oracle: &Oracle,
    cluster: ClusterId,
    swap: &Operation,
    reply: &Outcome,
) -> Result<(), String> {
    let (Kind::Swap { generation, .. }, Outcome::Failed { error }) = (swap.kind.as_swap(), reply) else {
        return Ok(());
    };
    let Ok(ledger) = oracle.ledger(cluster) else { return Ok(()) };
    let mut choices = ledger.choices_of(&id(swap.key)).iter();
    let is_true = match error {
        Error::WriteOnce => choices.any(|choice| choice.entry.stamp().is_none()),
        Error::LeaseEnded => !choices.any(|choice| {
            choice.generation.0 <= generation && ledger.is_in_force(&choice.entry, ledger.now())
        }),
        _ => true,
    };
    if is_true { Ok(()) } else { Err(format!("{swap:?} wrongly fails with {error:?}")) }
}

pub(super) fn id(key: u64) -> KeyId {
    let mut cbor = Writer::new();
    cbor.uint(key);
    let key = Key::from_cbor(&cbor.finish()).unwrap_or_else(|_| unreachable!("a number is CBOR"));
    KeyId::new(Bucket::default(), key)
}

/// The distance between the IDs of two lanes.
const LANE: u64 = 1 << 48;

fn number_of(request: RequestId) -> u64 {
    u64::try_from(u128::from_be_bytes(request.0)).map_or(0, |id| id % LANE)
}

pub(super) fn request(entry: u64) -> RequestId {
    RequestId(u128::from(entry).to_be_bytes())
}

/// Each client has one lane, which it reuses even after giving up on a swap.
pub(super) fn swap_request(client: usize, entry: u64) -> RequestId {
    request((client as u64 + 1) * LANE + entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_observers_put_may_be_done_in_another_cluster_than_the_one_that_answers() {
        let [ours, other] = [1, 2].map(|n| Some(ClusterId([n; 16])));
        let mut clients = Clients::new(&Plan::new(0));
        let mut add = |host, cluster_id, kind, call, found| {
            let returned = Some((call + 1, Answer::Entry(found, 0)));
            let operation = Operation { key: 0, kind, call, returned };
            clients.asked.push(Asked { key: 0, cluster_id, host, operation });
        };
        add(5, ours, Kind::Put(1), 0, 2);
        add(0, ours, Kind::Put(2), 0, 2);
        add(3, other, Kind::Get, 2, 1);
        assert_eq!(clients.check(&[], |host| host == 5), Ok(()));
        assert!(clients.check(&[], |_| false).is_err());
    }
}
