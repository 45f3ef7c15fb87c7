//! The entries of a line, and which of them hold the lock.

use crate::api::call::Call;
use crate::api::{Consistency, Found, Listed};
use crate::codec::{decode, wire_enum, wire_struct};
use crate::recipes::marked;
use crate::recipes::request::MaxHolders;
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::types::{Bucket, Class, Error, Generation, Key, KeyId, LOCKS, RequestId, SessionId, Value};

/// How far a request has got. Only a `Numbered` one can have been granted, so others may erase any other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::recipes) enum Stage {
    /// Its ticket is unknown.
    Arrived,
    Numbered {
        ticket: Generation,
    },
    /// It has a TTL, and is of no more use once the session `node` has ended.
    Waiting {
        ticket: Generation,
        node: SessionId,
    },
}

wire_enum!(Stage, "a request's stage" { 0 => Arrived {}, 1 => Numbered { ticket }, 2 => Waiting { ticket, node } });

/// The value of an entry in a line.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::recipes) struct LineValue {
    pub(in crate::recipes) max_holders: MaxHolders,
    pub(in crate::recipes) stage: Stage,
    /// When the request arrived, in milliseconds since the Unix epoch.
    pub(in crate::recipes) since: u64,
    /// Its description of itself.
    pub(in crate::recipes) holder: Value,
}

wire_struct!(LineValue { max_holders, stage, since, holder });

/// A request in a line.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::recipes) struct Queued {
    pub(in crate::recipes) key: Key,
    pub(in crate::recipes) found: Found,
    pub(in crate::recipes) value: LineValue,
}

impl Queued {
    /// Reads an entry of a line. The holder of a gate's place counts as a shared request in that line.
    pub(in crate::recipes) fn read(Listed { key, found }: Listed) -> Option<Self> {
        let value =
            if key.line_name().is_some() { decode(found.cbor()).ok()? } else { value_in_place(&found)? };
        Some(Self { key, found, value })
    }

    pub(super) fn key_id(&self) -> KeyId {
        KeyId::of(&Bucket::system(LOCKS), &self.key)
    }

    /// Stays the same while the entry lasts.
    pub(in crate::recipes) fn id(&self) -> RequestId {
        self.found.entry().request
    }

    pub(in crate::recipes) fn ticket(&self) -> Option<Generation> {
        match self.value.stage {
            Stage::Arrived => None,
            Stage::Numbered { ticket } | Stage::Waiting { ticket, .. } => Some(ticket),
        }
    }

    pub(in crate::recipes) fn has_ttl(&self) -> bool {
        self.found.owner().is_some_and(SessionId::has_ttl)
    }

    pub(in crate::recipes) fn may_be_granted(&self) -> bool {
        matches!(self.value.stage, Stage::Numbered { .. })
    }

    /// The entry as that of any other claim: its value is the description, and its generation the fencing token.
    pub(in crate::recipes) fn as_holder(&self) -> Found {
        let holder = self.found.as_claim(self.value.holder.clone(), self.value.since);
        holder.with_token(self.ticket().unwrap_or_default())
    }
}

fn value_in_place(found: &Found) -> Option<LineValue> {
    let (token, holder) = marked::split_number(found)?;
    let (stage, since) = (Stage::Numbered { ticket: Generation(token) }, found.entry().request.unix_ms());
    Some(LineValue { max_holders: MaxHolders::Unlimited, stage, since, holder })
}

/// Lists the whole line of a lock in order.
pub(in crate::recipes) async fn list(call: &Call, name: &str) -> Result<Vec<Queued>, Error> {
    list_some(call, name, false, consistency()).await
}

/// With `only_limited` this leaves out the shared requests.
pub(super) async fn list_some(
    call: &Call,
    name: &str,
    only_limited: bool,
    consistency: Consistency,
) -> Result<Vec<Queued>, Error> {
    // The places of a gate directly precede the line.
    let first = if only_limited { Key::in_line(name, Class::Limited, 0, 0) } else { marked::place(name, 0)? };
    let last = Key::in_line(name, Class::Limited, u64::MAX, u64::MAX);
    Ok(in_order(read_slots(call, first, last, consistency).await?))
}

pub(super) fn consistency() -> Consistency {
    if Rules::of_thread().lines_need_a_quorum() { Consistency::Quorum } else { Consistency::Local }
}

/// Reads all pages of the keys from `first` to `last`, which are in one lock's places or line.
pub(in crate::recipes) async fn read_slots(
    call: &Call,
    mut first: Key,
    last: Key,
    consistency: Consistency,
) -> Result<Vec<Listed>, Error> {
    let mut all = Vec::new();
    loop {
        let (page, more) = call.range(Bucket::system(LOCKS), (first, last.clone()), consistency).await?;
        let next = page.last().filter(|_| more).and_then(|seen| seen.key.next_slot());
        all.extend(page);
        let Some(next) = next else { return Ok(all) };
        first = next;
    }
}

/// Orders the entries of one line by their tickets. Those without one come last.
pub(in crate::recipes) fn in_order(entries: Vec<Listed>) -> Vec<Queued> {
    let mut line = Vec::new();
    entries.into_iter().filter_map(Queued::read).for_each(|request| insert(&mut line, request));
    line
}

pub(super) fn insert(line: &mut Vec<Queued>, request: Queued) {
    let rank = |request: &Queued| (request.ticket().is_none(), request.ticket());
    line.insert(line.partition_point(|other| rank(other) <= rank(&request)), request);
}

/// The first requests of a whole line: those that nobody is in the way of.
pub(in crate::recipes) fn admitted(line: &[Queued]) -> &[Queued] {
    let mut lowest = MaxHolders::Unlimited;
    let is_blocked = |(ahead, request): (usize, &Queued)| {
        lowest = request.value.max_holders.behind(lowest);
        request.ticket().is_none() || !lowest.has_room(ahead)
    };
    &line[..line.iter().enumerate().position(is_blocked).unwrap_or(line.len())]
}

/// The requests of a whole line that hold the lock, although their clients may have yet to hear of that.
pub(in crate::recipes) fn holders(line: &[Queued]) -> Vec<&Queued> {
    admitted(line).iter().filter(|request| request.may_be_granted()).gather()
}
