//! The first store of a cluster that is made from the surviving stores of another.
//!
//! The old cluster's holders may still be at work, so every caller first waits for the longest grace or TTL. A TTL can
//! be a day, and beyond a minute only the keys that such sessions hold stay taken. They pass to new sessions with the
//! same TTL, which nobody renews: the old ones may have held keys that the stores do not show.

use std::collections::BTreeMap;
use std::time::Duration;

use super::contents::{Contents, new_store_holding};
use super::store::stored_acceptor;
use crate::codec::Reader;
use crate::random::Random;
use crate::storage::Record;
use crate::types::{
    Bootstrap, Bucket, ClusterId, Entry, Key, KeyId, LOCKS, Lease, RequestId, SessionId, SessionInfo, Value,
};

/// The longest TTL that delays the whole cluster.
const MAX_TTL_WAIT: Duration = Duration::from_secs(60);

/// The records of a new cluster's only store.
#[doc(hidden)]
pub struct FirstStore {
    pub(crate) cluster: ClusterId,
    pub(crate) records: Vec<Record>,
}

impl FirstStore {
    /// How long the old stores must have been stopped before the new one runs.
    pub fn wait_for_holders(old: &Contents) -> Duration {
        let key_latches = old.key_latches();
        // The session of a key with a TTL has no holder.
        let held = states(old)
            .filter(|(session, state)| !session.is_of_key(state, &|latch| key_latches.contains(latch)));
        let ttl =
            held.map(|(_, state)| SessionInfo::of(state).ttl).max().unwrap_or_default().min(MAX_TTL_WAIT);
        old.grace().max(ttl + SessionInfo::margin(ttl))
    }

    /// The records of the store that replaces `old`. The arguments are as for [`new_store_at`](super::new_store_at).
    pub fn replacing(name: &str, entropy: [u8; 32], unix: Duration, old: &Contents) -> Vec<Record> {
        Self::new(name, &mut Random::new(entropy, 0), unix, Some(old)).records
    }

    /// Fencing tokens continue from `unix`, the wall clock time.
    pub(crate) fn new(name: &str, random: &mut Random, unix: Duration, old: Option<&Contents>) -> Self {
        let mut entropy = [0; 32];
        entropy.chunks_mut(16).for_each(|half| half.copy_from_slice(&random.name()));
        let held = old.map(held_with_ttl).into_iter().flatten().flat_map(|(id, (ttl, mut entry))| {
            let session = SessionId::of_nonce(random.name(), false);
            let holders: Vec<Lease> = entry.holders().map(SessionId::lease).collect();
            entry.leases.retain(|lease| !holders.contains(lease));
            entry.leases.push(session.lease());
            [(session.state_key(), session.state_entry(ttl, None, RequestId(random.name()))), (id, entry)]
        });
        let keys = old.into_iter().flat_map(Contents::keys);
        let records: Vec<_> = new_store_holding(name, entropy, unix, keys, held.collect()).collect();
        let bootstrap = records
            .first()
            .and_then(stored_acceptor)
            .and_then(|(_, row)| Bootstrap::from_value(&row.state.learned()?.value));
        let Some(bootstrap) = bootstrap else { unreachable!("the first record is the bootstrap") };
        Self { cluster: bootstrap.id(), records }
    }
}

/// The TTL sessions, with their states.
fn states(old: &Contents) -> impl Iterator<Item = (SessionId, &Entry)> {
    old.in_force().filter_map(|(id, state)| Some((SessionId::of_state(id)?, state)))
}

/// The keys that clients hold through those sessions, with the longest TTL of each.
fn held_with_ttl(old: &Contents) -> BTreeMap<KeyId, (Duration, Entry)> {
    let ttls: BTreeMap<SessionId, Duration> =
        states(old).map(|(session, state)| (session, SessionInfo::of(state).ttl)).collect();
    let mut held = BTreeMap::new();
    for (id, entry) in old.in_force() {
        let Some(ttl) = entry.holders().filter_map(|session| ttls.get(&session).copied()).max() else {
            continue;
        };
        let Some((id, entry)) = stand_in(id, entry) else { continue };
        let (longest, _) = held.entry(id).or_insert((ttl, entry));
        *longest = ttl.max(*longest);
    }
    held
}

/// The entry that keeps a key taken. Any request in a lock's line or gate becomes an exclusive holder of that lock.
fn stand_in(id: &KeyId, entry: &Entry) -> Option<(KeyId, Entry)> {
    if !id.is_system() {
        return Some((id.clone(), entry.clone()));
    }
    let holder = |value| Entry { value, leases: Vec::new(), request: entry.request };
    let mut key = Reader::new(id.key());
    if id.is_in(LOCKS) && key.array().is_ok() {
        let lock = KeyId::new(Bucket::system(LOCKS), Key::new(key.text().ok()?).ok()?);
        return Some((lock, holder(Value::new("a holder from before the recovery").ok()?)));
    }
    let is_held = id.is_claim() && id.own_lease().is_none();
    is_held.then(|| (id.clone(), holder(entry.clone().with_stamp(None).value)))
}
