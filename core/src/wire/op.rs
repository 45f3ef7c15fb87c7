//! Client operations and their outcomes.

use super::report::{self, Report};
use crate::codec::{Malformed, Reader, Wire, Writer, wire_enum, wire_struct};
use crate::types::{
    Bucket, Entry, Error, Generation, Incarnation, Key, KeyId, KeyVersion, Lease, NodeId, RequestId,
    SavedKey, SessionId, Status, Value,
};

/// An operation that a client requests from the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op {
    /// Proposes an entry for a key.
    Put {
        /// The key.
        id: KeyId,
        /// The entry, including its leases and request ID.
        entry: Entry,
        /// The only generation in which the entry may be proposed. An observer sets it because a seat that it has given
        /// up on may still be running the put, and must not get the entry chosen after another seat has reported that
        /// it lost.
        within: Option<Generation>,
        /// The put's position in the queue, if it waits for the current entry to end.
        turn: Option<Turn>,
    },
    /// Reads a key's value. May run a round of Paxos.
    Get {
        /// The key.
        id: KeyId,
    },
    /// Reads what one seat has learned of a key, without consulting a quorum.
    Peek {
        /// The key.
        id: KeyId,
    },
    /// Like [`Peek`](Self::Peek), for a write that is to follow. A seat that may be far behind answers that the key is
    /// absent. But if it has an entry, it reads the key for an observer.
    Guess {
        /// The key.
        id: KeyId,
    },
    /// Requests one seat's report about itself. The outcome is a value that encodes it.
    Report {
        /// The kind of report.
        report: Report,
    },
    /// Announces that the sender's device leaves its room for good, and is not just reloading. It needs no response.
    LeaveNotice {},
    /// Requests the place of this node's own store in its room. It is never sent.
    StoreStatus {
        /// For how many milliseconds a ping is recent. Any time but 0 means that the device is leaving.
        within: u64,
        /// Whether to merge the linked stores into this one.
        is_recovering: bool,
    },
    /// Ends a latch, or a session of the requesting node.
    End {
        /// The lease.
        lease: Lease,
    },
    /// Lists the keys that one seat has learned.
    Keys {
        /// The bucket.
        bucket: Bucket,
        /// Restricts the listing to text keys with this prefix. Empty for all keys.
        prefix: String,
        /// Only keys after this one.
        after: Option<Key>,
    },
    /// Requests the cluster's status.
    Status {},
    /// Waits until the seat has learned a version of the key later than `after`.
    Watch {
        /// The key.
        id: KeyId,
        /// The version that the caller already knows.
        after: Version,
    },
    /// Reads one page of a point-in-time snapshot of all keys.
    Backup {
        /// The backup to continue, or `None` to start a new one.
        number: Option<u64>,
        /// Only keys after this one.
        after: Option<KeyId>,
    },
    /// Waits until the seat has learned of changes to keys in a bucket.
    Changes {
        /// The bucket.
        bucket: Bucket,
        /// Restricts the changes to text keys with this prefix. Empty for all keys.
        prefix: String,
        /// Only changes after this cursor, or `None` for all keys.
        after: Option<Cursor>,
    },
    /// Requests the time from which a duration counts: a quorum's latest clock.
    Clock {},
    /// Sends a message to a session of any node.
    Send {
        /// The message.
        mail: Mail,
    },
    /// Waits for the next message to a session of the local node.
    Receive {
        /// The session's number on this node.
        n: u64,
    },
    /// Answers a request that the local node has received.
    Answer {
        /// The request's number.
        number: u64,
        /// The answer, or `None` if the request will not be answered.
        value: Option<Value>,
    },
    /// Replaces one version of a key. A swap that loses has the outcome of a get.
    Swap {
        /// The key.
        id: KeyId,
        /// The version to replace.
        expected: KeyVersion,
        /// The new value, or `None` to erase the entry. The one erase that wins gets [`Outcome::Ended`].
        value: Option<Value>,
        /// A [`SwapId`](crate::SwapId), which is the same in all copies of this swap.
        request: RequestId,
        /// Whether the swap was sent to a seat before, and so may already have taken effect.
        is_retry: bool,
    },
    /// A [`Swap`](Self::Swap) whose client retries until it wins. The entry that a loser gets is only a hint for its
    /// next try, and can be stale.
    Update {
        /// The key.
        id: KeyId,
        /// The version to replace.
        expected: KeyVersion,
        /// The new value.
        value: Value,
        /// As in a swap.
        request: RequestId,
        /// As in a swap.
        is_retry: bool,
        /// The number of further calls that it stands for, each of which takes a revision.
        skipped: u16,
    },
    /// An [`Update`](Self::Update) whose value does not depend on the old one. It can win a later revision than the
    /// next, or lose with an [`Outcome::Offer`].
    Set {
        /// The key.
        id: KeyId,
        /// The version to replace.
        expected: KeyVersion,
        /// The new value.
        value: Value,
        /// As in a swap.
        request: RequestId,
        /// As in a swap.
        is_retry: bool,
        /// As in an update, including the spare revisions.
        skipped: u16,
        /// How many of the first skipped revisions are for the offer that the lane's previous swap got.
        spare: u16,
    },
    /// Like [`Watch`](Self::Watch), but also returns for a later revision of the same entry.
    WatchRevision {
        /// The key.
        id: KeyId,
        /// The version of the entry that the caller already knows.
        after: KeyVersion,
    },
    /// Lists the keys that a quorum reports as attached to a session.
    Attached {
        /// The session.
        session: SessionId,
        /// Only keys after this one.
        after: Option<KeyId>,
    },
    /// Requests consecutive names for latches, deadlines and TTL sessions.
    Names {
        /// The number of names.
        count: u32,
    },
    /// Like [`Keys`](Self::Keys), but the seat first syncs with a quorum.
    List {
        /// The bucket.
        bucket: Bucket,
        /// Restricts the listing to text keys with this prefix. Empty for all keys.
        prefix: String,
        /// Only keys after this one.
        after: Option<Key>,
        /// The process that sent the previous page of this listing, and so need not sync again.
        synced: Option<Incarnation>,
        /// Whether a seat of 0.1.2 waits for a quorum. Later ones always do.
        waits: bool,
    },
    /// Lists the keys from `first` to `last`, with the outcome of [`Keys`](Self::Keys) or [`List`](Self::List).
    Range {
        /// The bucket.
        bucket: Bucket,
        /// The lowest key.
        first: Key,
        /// The highest key.
        last: Key,
        /// Whether the seat first syncs with a quorum.
        syncs: bool,
    },
}

/// Where a waiting put joins the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Turn {
    /// Behind all puts that are already waiting at the same seat.
    Last,
    /// Ahead of all puts that are already waiting at the same seat.
    First,
}

impl Wire for Turn {
    fn write(&self, w: &mut Writer) {
        (*self == Self::First).write(w);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        Ok(if bool::read(r)? { Self::First } else { Self::Last })
    }
}

/// A message from one session to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mail {
    /// The recipient's session.
    pub to: SessionId,
    /// A session of the sender.
    pub from: SessionId,
    /// The payload.
    pub value: Value,
    /// Whether the sender waits for an answer.
    pub asks: bool,
    /// Whether other nodes may be asked to relay it.
    pub relay: bool,
}

wire_struct!(Mail { to, from, value, asks, relay });

/// A key's position in its sequence of states: vacant in generation 0, holding a value in generation 0, vacant in
/// generation 1, and so on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// The generation.
    pub generation: Generation,
    /// Whether the key has a value in that generation.
    pub valued: bool,
}

wire_struct!(Version { generation, valued });

/// A position in one seat's sequence of changes, from which a watch of many keys resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cursor {
    /// The incarnation of the seat that numbered the changes.
    pub incarnation: Incarnation,
    /// The number of the last change seen.
    pub number: u64,
}

wire_struct!(Cursor { incarnation, number });

impl Cursor {
    /// A cursor that no seat can continue.
    pub(crate) const UNKNOWN: Self =
        Self { incarnation: Incarnation { node: NodeId([0; 16]), boot: 0 }, number: u64::MAX };
}

wire_enum!(Op, "an operation" {
    0 => Put { id, entry, within, turn },
    1 => Get { id },
    2 => Peek { id },
    3 => End { lease },
    4 => Keys { bucket, prefix, after },
    5 => Status {},
    6 => Watch { id, after },
    7 => Changes { bucket, prefix, after },
    8 => Backup { number, after },
    9 => Clock {},
    10 => Send { mail },
    11 => Receive { n },
    12 => Answer { number, value },
    13 => Swap { id, expected, value, request, is_retry },
    14 => WatchRevision { id, after },
    15 => Attached { session, after },
    110 => Names { count },
    170 => Update { id, expected, value, request, is_retry, skipped },
    // 171 was in use, and is reserved.
    172 => Set { id, expected, value, request, is_retry, skipped, spare },
    200 => List { bucket, prefix, after, synced, waits },
    201 => Range { bucket, first, last, syncs },
    210 => StoreStatus { within, is_recovering },
} written_as {
    Self::Report { report } => Self::Peek { id: report.key() },
    Self::Guess { id } => Self::Peek { id: report::guess_key(id) },
    Self::LeaveNotice {} => Self::Peek { id: report::leave_notice_key() },
} read_by Op::restore);

impl Op {
    /// Whether this requests the first page of a prefix watch, which a seat sends as soon as it has synced.
    pub(crate) fn starts_prefix_watch(&self) -> bool {
        matches!(self, Self::Changes { after: Some(Cursor::UNKNOWN), .. })
    }

    /// Recognises the operations that travel in the form of another.
    fn restore(self) -> Self {
        match &self {
            Self::Peek { id } if !id.is_system() => self,
            Self::Peek { id } if *id == report::leave_notice_key() => Self::LeaveNotice {},
            Self::Peek { id } if let Some(id) = report::guessed_by(id) => Self::Guess { id },
            Self::Peek { id } => Report::of_key(id).map_or(self, |report| Self::Report { report }),
            _ => self,
        }
    }
}

impl Outcome {
    /// The response that carries a [`Report`].
    pub(crate) fn report(report: &impl Wire) -> Self {
        let entry =
            Entry { value: Value::from_wire(report), leases: Vec::new(), request: RequestId([0; 16]) };
        Self::Value { entry, generation: Generation(0), won: false }
    }
}

/// The result of an [`Op`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The key's current value, in response to a put or a get.
    Value {
        /// The entry in force.
        entry: Entry,
        /// The fencing token.
        generation: Generation,
        /// Whether it is the caller's own entry.
        won: bool,
    },
    /// The key has no value.
    Absent {
        /// The generation of the key's next value.
        generation: Generation,
    },
    /// The lease has ended.
    Ended {},
    /// One page of a listing.
    Keys {
        /// The keys, in the order of their encodings.
        items: Vec<Listed>,
        /// Whether there are more after the last of these.
        more: bool,
    },
    /// The state of the cluster.
    Status {
        /// The cluster as this seat sees it.
        status: Status,
    },
    /// The put's generation is over. The put must be retried in a newer one. For a swap, the request may be a
    /// duplicate, and must be sent again.
    Moved {
        /// The newest generation that the seat knows.
        generation: Generation,
    },
    /// One page of changes.
    Changes {
        /// The cursor for the next request.
        cursor: Cursor,
        /// The states of keys that have changed.
        items: Vec<Change>,
        /// Whether there are more changes after these.
        more: bool,
    },
    /// One page of a backup.
    Backup {
        /// Identifies the backup at this seat.
        number: u64,
        /// The keys, in listing order.
        keys: Vec<SavedKey>,
        /// Whether there are more after the last of these.
        more: bool,
    },
    /// The time by the seat's clock.
    Clock {
        /// Milliseconds since the Unix epoch.
        unix_ms: u64,
    },
    /// A message for a session of the local node.
    Received {
        /// The number to pass to [`Op::Answer`], if the sender waits for an answer.
        number: Option<u64>,
        /// A session of the sender.
        from: SessionId,
        /// The payload.
        value: Value,
    },
    /// A message was delivered or answered.
    Answered {
        /// The answer, if one was requested.
        value: Option<Value>,
    },
    /// A message was not relayed, because the seat has no link to the recipient's node.
    Unreachable {},
    /// One page of a session's keys. It can include keys whose entries are not in force.
    Attached {
        /// The keys, in listing order.
        keys: Vec<KeyId>,
        /// Whether there may be more after the last of these.
        more: bool,
    },
    /// Names that no other request gets.
    Names {
        /// The lowest, as a big-endian number.
        first: [u8; 16],
    },
    /// A repeated swap may have won, but its receipt would have expired.
    Forgotten {},
    /// An [`Op::Set`] has lost, and other sets wait to share its next try.
    Offer {
        /// A later revision of the entry. It can be stale.
        entry: Entry,
        /// The number of revisions that they need.
        spare: u16,
    },
    /// The operation failed.
    Failed {
        /// The cause.
        error: Error,
    },
    /// One page of an [`Op::List`].
    List {
        /// The keys, in the order of their encodings.
        items: Vec<Listed>,
        /// Whether there are more after the last of these.
        more: bool,
        /// The node that answers. The boot number is opaque: return it unchanged for the next page.
        synced: Incarnation,
    },
    /// A put of a mutable entry has won, and the entry was erased before its seat learned that. This holds only if
    /// no earlier put had the same entry.
    Erased {
        /// The entry's generation.
        generation: Generation,
    },
}

wire_enum!(Outcome, "an outcome" {
    0 => Value { entry, generation, won },
    1 => Absent { generation },
    2 => Ended {},
    3 => Keys { items, more },
    4 => Status { status },
    5 => Failed { error },
    6 => Moved { generation },
    7 => Changes { cursor, items, more },
    8 => Backup { number, keys, more },
    9 => Clock { unix_ms },
    10 => Received { number, from, value },
    11 => Answered { value },
    12 => Unreachable {},
    13 => Attached { keys, more },
    110 => Names { first },
    111 => Forgotten {},
    170 => Offer { entry, spare },
    200 => List { items, more, synced },
    210 => Erased { generation },
});

/// A key in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The key.
    pub key: Key,
    /// The fencing token of its entry.
    pub generation: Generation,
    /// Its entry.
    pub entry: Entry,
}

wire_struct!(Listed { key, generation, entry });

/// A key's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: Key,
    /// Its generation.
    pub generation: Generation,
    /// Its entry in that generation, or `None` if the key is vacant.
    pub entry: Option<Entry>,
}

wire_struct!(Change { key, generation, entry });
