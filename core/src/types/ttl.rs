//! The state of a TTL session, which is a mutable key.
// See `docs/internals/protocol.md#ttl-sessions`.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::key::SESSIONS;
use super::{Bucket, Entry, Incarnation, Key, KeyId, Lease, NodeId, RequestId, SessionId, Value};
use crate::codec::{Hex, Reader, decode, encode, wire_struct};

/// The shortest and the longest TTL.
pub(crate) const TTLS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(24 * 3_600);

/// Intents are names, because seats compact those, and nothing lists them.
pub(crate) const INTENT_BUCKET: &str = "$name";

/// The start of an intent's name. The hash of its claim's key and its latch follow, in hexadecimal.
pub(crate) const INTENT_PREFIX: &str = "\0intent/";

/// What the cluster stores about a TTL session. See [`Cluster::session_info`](crate::Cluster::session_info).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SessionInfo {
    /// How long the session lasts after each renewal.
    pub ttl: Duration,
    /// The [label](crate::OpenSession::label) that it was opened with.
    pub label: Option<Value>,
}

struct Stored {
    ttl_ms: u64,
    label: Option<Value>,
}

wire_struct!(Stored { ttl_ms, label });

impl SessionInfo {
    /// How much longer than `ttl` a seat waits for a renewal. Other nodes rely on this, so it must never shrink.
    pub(crate) fn margin(ttl: Duration) -> Duration {
        (ttl / 100).min(Duration::from_millis(250))
    }

    /// A malformed state, which only a faulty client can write, has the shortest TTL.
    pub(crate) fn of(state: &Entry) -> Self {
        let Stored { ttl_ms, label } =
            decode(state.value.cbor()).unwrap_or(Stored { ttl_ms: 0, label: None });
        Self { ttl: Duration::from_millis(ttl_ms).clamp(*TTLS.start(), *TTLS.end()), label }
    }

    /// The state of a session that cannot be renewed, and whose lease is about to end.
    pub(crate) fn closed() -> Value {
        Self::state(Duration::ZERO, None)
    }

    pub(crate) fn state(ttl: Duration, label: Option<Value>) -> Value {
        Value::from_wire(&Stored { ttl_ms: u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX), label })
    }
}

impl SessionId {
    /// The boot number in the ID of a TTL session. Nodes count their boots from 1.
    pub const TTL_BOOT: u64 = 0;

    /// Set in the number of a TTL session that was opened for a claim.
    pub(crate) const FOR_CLAIM: u64 = 1 << 32;

    /// The TTL session with this nonce. Consecutive nonces share pages of ended leases.
    pub(crate) fn of_nonce(nonce: [u8; 16], is_for_claim: bool) -> Self {
        let nonce = u128::from_be_bytes(nonce);
        let node = NodeId((nonce & !u128::from(u32::MAX)).to_be_bytes());
        let n = u64::from(nonce as u32) | if is_for_claim { Self::FOR_CLAIM } else { 0 };
        Self { incarnation: Incarnation { node, boot: Self::TTL_BOOT }, n }
    }

    /// The inverse of [`of_nonce`](Self::of_nonce).
    pub(crate) fn nonce(self) -> [u8; 16] {
        (u128::from_be_bytes(self.incarnation.node.0) | u128::from(self.n as u32)).to_be_bytes()
    }

    /// The request ID of a key with a sliding expiry, and of the state of this session if it was opened for that key.
    pub(crate) fn key_request(self) -> RequestId {
        RequestId(self.nonce())
    }

    /// The latch of the key with a sliding expiry for which this session was opened, if it can be such a session.
    /// Keys that are bound to that key have it too, and nonces are unique, so no other entry does.
    pub(crate) fn key_latch(self) -> Option<Lease> {
        (self.has_ttl() && self.n & Self::FOR_CLAIM == 0).then(|| Lease::own_latch(self.key_request()))
    }

    /// Whether this session, which has this state, was opened for a key with a sliding expiry. A state from before
    /// 0.1.1 does not show that, so `is_in_use` says whether any entry has a latch.
    pub(crate) fn is_of_key(self, state: &Entry, is_in_use: &dyn Fn(&Lease) -> bool) -> bool {
        self.key_latch().is_some_and(|latch| state.is_state_of_key_session() || is_in_use(&latch))
    }

    /// The latch of the claim for which this TTL session was opened, if any. It has the same name as the session.
    pub(crate) fn opener_latch(self) -> Option<Lease> {
        (self.has_ttl() && self.n & Self::FOR_CLAIM != 0).then(|| Lease::Latch { nonce: self.nonce() })
    }

    /// Returns whether this session has a [TTL](crate::OpenSession::ttl), and so belongs to no node.
    pub fn has_ttl(self) -> bool {
        self.incarnation.boot == Self::TTL_BOOT
    }

    /// Returns the key that holds the state of this TTL session.
    pub fn state_key(self) -> KeyId {
        KeyId::new(Bucket::system(SESSIONS), Key::from_canonical(encode(&self)))
    }

    /// Returns the entry that opens this TTL session when it is put in its [key](Self::state_key).
    pub fn state_entry(self, ttl: Duration, label: Option<Value>, request: RequestId) -> Entry {
        Entry { value: SessionInfo::state(ttl, label), leases: vec![self.lease()], request }.into_mutable()
    }

    /// The TTL session whose state a key holds.
    pub(crate) fn of_state(id: &KeyId) -> Option<Self> {
        decode::<Self>(id.is_in(SESSIONS).then(|| id.key())?).ok().filter(|session| session.has_ttl())
    }
}

impl KeyId {
    /// The lease that every entry of this key has, if the key is a TTL session's state or an intent.
    pub(crate) fn own_lease(&self) -> Option<Lease> {
        if !self.is_in(INTENT_BUCKET) {
            return SessionId::of_state(self).map(SessionId::lease);
        }
        let latch =
            Hex::decode(Reader::new(self.key()).text().ok()?.strip_prefix(INTENT_PREFIX)?.get(16..)?)?;
        Some(Lease::Latch { nonce: latch.try_into().ok()? })
    }
}

impl Entry {
    /// Whether this state of a session is that of a key with a sliding expiry.
    pub(crate) fn is_state_of_key_session(&self) -> bool {
        self.leases.first().and_then(Lease::session).map(SessionId::key_request) == Some(self.request)
    }

    /// The sessions through which a client holds this entry: all but those of keys with a sliding expiry.
    pub(crate) fn holders(&self) -> impl Iterator<Item = SessionId> {
        let sessions = self.leases.iter().filter_map(Lease::session);
        sessions.filter(|session| session.key_latch().is_none_or(|latch| !self.leases.contains(&latch)))
    }

    /// Whether the entry's stamp, or lack of one, is valid for this key.
    pub(crate) fn has_valid_stamp(&self, id: &KeyId) -> bool {
        let Some(stamp) = self.stamp() else { return !id.is_in(SESSIONS) };
        let can_end = match SessionId::of_state(id) {
            Some(session) => self.leases == [session.lease()],
            None => id.can_be_mutable() && self.is_erasable(),
        };
        can_end && (stamp.revision > 0 || !stamp.is_tombstone && stamp.writer == self.request)
    }
}
