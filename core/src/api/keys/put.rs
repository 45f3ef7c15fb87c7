//! Puts and their leases.

use std::future::IntoFuture;
use std::mem::take;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::TryFutureExt;
use futures::future::{Either, select};

use super::deadline::{EntryDeadline, Reading};
use super::sliding::Sliding;
use super::sliding::write::SlidingWrite;
use super::write::{overwrite, put, set_from};
use crate::api::argument::IntoKey;
use crate::api::call::{
    BoxFuture, Call, Caller, Target, bucket_method, due_method, library_method, timeout_method,
};
use crate::api::found::Chosen;
use crate::api::session::Session;
use crate::api::session::renewal;
use crate::settings::millis;
use crate::types::{Bucket, Entry, Error, KeyId, Lease, RequestId, SessionId, Value, each_once};
use crate::wire::{Op, Turn};

/// A put and its options. Created by [`Cluster::put`](crate::Cluster::put) and [`Cluster::set`](crate::Cluster::set).
///
/// An entry is permanent unless it has a *lease*, which is anything that can end it:
///
/// | Method | The entry ends when |
/// |---|---|
/// | [`erasable`](Self::erasable), [`mutable`](Self::mutable) | It is erased |
/// | [`bound_to`](Self::bound_to) | A session ends |
/// | [`bound_to_key`](Self::bound_to_key) | Another key becomes vacant |
/// | [`expires_in`](Self::expires_in), [`until`](Self::until) | A deadline passes |
/// | [`ttl`](Self::ttl) | It is not set again in time |
///
/// All but `ttl` can be combined. The first to end makes the key vacant, atomically with all other keys that share that
/// lease. Leases apply only if this put wins: they never change an existing entry.
#[must_use = "a put does nothing until it is awaited"]
#[derive(Clone)]
pub struct Put {
    caller: Caller,
    target: Target,
    value: Result<Value, Error>,
    /// Set only if a lease is named after the request. Clones share the ID, which the first to run obtains.
    request: Option<Arc<OnceLock<RequestId>>>,
    is_erasable: bool,
    /// Unix times in milliseconds.
    deadlines: Vec<u64>,
    leases: Vec<Lease>,
    /// The TTL sessions among the leases that were given by ID, and so may not exist.
    unchecked: Vec<SessionId>,
    parents: Vec<Target>,
    /// The time to live, measured from when the seats' time is read.
    lasts: Option<Duration>,
    sliding: Option<Sliding>,
    turn: Option<Turn>,
    mode: Mode,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    WriteOnce,
    Mutable,
    /// Mutable, and replaces the value of an existing entry.
    Overwriting,
}

impl Put {
    pub(in crate::api) fn new(caller: Caller, target: Target, value: Result<Value, Error>) -> Self {
        Self {
            caller,
            target,
            value,
            request: None,
            is_erasable: false,
            deadlines: Vec::new(),
            leases: Vec::new(),
            unchecked: Vec::new(),
            parents: Vec::new(),
            lasts: None,
            sliding: None,
            turn: None,
            mode: Mode::WriteOnce,
        }
    }

    timeout_method!(caller);
    due_method!(caller);
    // The first put into an unknown bucket creates it.
    bucket_method!(target.bucket);
    library_method!(target.bucket);

    /// Allows any client to [`erase`](crate::Cluster::erase) the entry.
    pub fn erasable(mut self) -> Self {
        self.name_request();
        self.is_erasable = true;
        self
    }

    /// Allows any client to [`swap`](crate::Cluster::swap) the value, and to erase the entry.
    ///
    /// Reads of a mutable key always consult a quorum.
    pub fn mutable(mut self) -> Self {
        self.mode = self.mode.max(Mode::Mutable);
        self.erasable()
    }

    pub(in crate::api) fn overwriting(mut self) -> Self {
        self.mode = Mode::Overwriting;
        self.erasable()
    }

    fn name_request(&mut self) {
        self.request.get_or_insert_default();
    }

    /// Attaches the entry to a session, so that the key becomes vacant when the [`Session`] ends.
    pub fn bound_to(self, session: &Session) -> Self {
        self.with_leases(session.leases())
    }

    pub(in crate::api) fn with_leases(mut self, leases: impl Iterator<Item = Lease>) -> Self {
        self.leases.extend(leases);
        self
    }

    /// Like [`bound_to`](Self::bound_to), but takes the ID of a session, which can belong to any node.
    pub fn bound_to_peer(mut self, session: SessionId) -> Self {
        self.leases.push(session.lease());
        self.unchecked.extend(session.has_ttl().then_some(session));
        self
    }

    /// Attaches the entry to the current entry of `key` in the default bucket, so that both keys become vacant
    /// atomically.
    ///
    /// A permanent parent adds no lease. If `key` is vacant, the put fails with [`Error::LeaseEnded`].
    pub fn bound_to_key(self, key: impl IntoKey) -> Self {
        self.bound_to_key_in("", key)
    }

    /// Like [`bound_to_key`](Self::bound_to_key), for a key in the named bucket.
    pub fn bound_to_key_in(self, bucket: &str, key: impl IntoKey) -> Self {
        self.with_parent(Target { bucket: Bucket::new(bucket), key: key.into_key() })
    }

    pub(in crate::api) fn with_parent(mut self, parent: Target) -> Self {
        self.parents.push(parent);
        self
    }

    /// Expires the entry once the clocks of a quorum of seats have passed `moment`.
    ///
    /// By those clocks, expiry can be late but never early. If the local clock may be wrong, use
    /// [`expires_in`](Self::expires_in).
    ///
    /// A put never wins after its deadline. It fails with [`Error::LeaseEnded`] instead, and if the deadline has passed
    /// while it waited, readers may have seen its value.
    pub fn until(mut self, moment: SystemTime) -> Self {
        let since = moment.duration_since(UNIX_EPOCH).unwrap_or_default();
        self.name_request();
        self.deadlines.push(millis(since));
        self
    }

    /// Expires the entry after `time`.
    ///
    /// This is like [`until`](Self::until), with the deadline computed from the clocks of a quorum of seats, so one
    /// wrong clock does not shorten it. On an observer, that costs an extra round trip.
    pub fn expires_in(mut self, time: Duration) -> Self {
        self.name_request();
        self.lasts = Some(time);
        self
    }

    /// Gives the key of a [`set`](crate::Cluster::set) a sliding expiry, from 1 second to 24 hours.
    ///
    /// Unless it is erased, the key lasts at least `ttl` from when the call started. Each set with the same TTL, at
    /// any node, restarts that time without vacating the key. Writes without a TTL change only the value. A
    /// [mutable](Self::mutable) put creates such a key too, but leaves an existing one alone.
    ///
    /// It is an [`Error::InvalidArgument`] to use this with a write-once put or another lease, or to set a key that has
    /// another TTL or none.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.sliding = Some(Sliding::fixed(ttl));
        self
    }

    /// Like [`ttl`](Self::ttl), but replaces another TTL that the key has. The key keeps its generation.
    ///
    /// A shorter TTL also cuts the time that earlier writes were granted. If concurrent calls name different TTLs, the
    /// key can end up with the value of one and the TTL of another.
    pub fn change_ttl(mut self, ttl: Duration) -> Self {
        self.sliding = Some(Sliding::changing(ttl));
        self
    }

    fn check_ttl(&self) -> Result<(), Error> {
        let Some(sliding) = self.sliding else { return Ok(()) };
        sliding
            .check(self.mode != Mode::WriteOnce && !self.has_parent_or_deadline() && self.leases.is_empty())
    }

    fn has_parent_or_deadline(&self) -> bool {
        !self.parents.is_empty() || self.lasts.is_some() || !self.deadlines.is_empty()
    }

    /// Queues at one seat until the current entry ends, instead of returning it. A permanent or mutable entry is still
    /// returned.
    pub(crate) fn in_turn(mut self, turn: Turn) -> Self {
        self.turn = Some(turn);
        self
    }

    /// Makes the entry erasable through a latch whose nonce is known, so that the put does not wait for one.
    pub(crate) fn erasable_as(self, nonce: [u8; 16]) -> Self {
        self.with_request(RequestId(nonce)).erasable()
    }

    /// Makes this a repetition of any other put with that ID, so it also wins if a late copy of that one has.
    pub(crate) fn with_request(mut self, request: RequestId) -> Self {
        self.request = Some(Arc::new(OnceLock::from(request)));
        self
    }

    /// Fails, without any effect, if a parent is vacant, a session has ended or a deadline has passed. After a later
    /// [`Error::LeaseEnded`], the value may have been visible. For the HTTP API and the CLI, which report the two
    /// apart.
    #[doc(hidden)]
    pub async fn check_leases(mut self) -> Result<Self, Error> {
        self.check_ttl()?;
        let call = self.caller.clone().begin();
        for session in self.leases.iter().filter_map(Lease::session) {
            let has_ended = match session.has_ttl() {
                true => renewal::read(&call, session).await?.is_none(),
                false => is_reported_ended(&call, session, call.key_id(self.target.clone())?).await?,
            };
            if has_ended {
                return Err(Error::LeaseEnded);
            }
        }
        if self.lasts == Some(Duration::ZERO) {
            return Err(Error::LeaseEnded);
        }
        if let Some(deadline) = self.deadlines.iter().min() {
            EntryDeadline(*deadline).check(&call).await?;
        }
        self.unchecked.clear();
        self.leases.extend(leases_of_parents(&call, take(&mut self.parents)).await?);
        Ok(self.due(call.due))
    }

    async fn run(mut self) -> Result<Chosen, Error> {
        self.check_ttl()?;
        let is_plain_set = self.mode == Mode::Overwriting && !self.has_parent_or_deadline();
        let call = self.caller.begin();
        let bucket = self.target.bucket.clone()?;
        let id = call.key_id(self.target)?;
        let value = self.value?;
        call.check_value("value", &value).await?;
        for session in self.unchecked {
            Box::pin(call.cluster.shared.opened.check(&call, session)).await?;
        }
        self.leases.extend(call.leases_of_bucket(&bucket).await?);
        if let Some(sliding) = self.sliding {
            let mut write = SlidingWrite::new(&call, &id, sliding, &self.leases);
            let result = Box::pin(write.put(&value, is_plain_set)).await;
            write.finish().await;
            return result;
        }
        // A clone may have sent the same entry before, and must then find it instead of replacing it.
        let is_unique =
            self.request.as_ref().is_none_or(|id| Arc::strong_count(id) == 1 && id.get().is_none());
        if is_plain_set
            && let Some(last) =
                if is_unique { Box::pin(call.guess(&id)).await? } else { call.busy_entry(&id) }
            && self.leases.iter().all(|lease| last.leases().contains(lease))
            && let Some(chosen) = Box::pin(set_from(&call, &id, last, &value)).await?
        {
            return Ok(chosen);
        }
        let request = match &self.request {
            // A clone can run at any later time.
            Some(shared) if !is_unique => *shared.get_or_init(|| RequestId(call.lasting_nonce())),
            Some(shared) => {
                let nonce = call.new_nonce().await?;
                *shared.get_or_init(|| RequestId(nonce))
            }
            None => call.cluster.new_request(),
        };
        if self.is_erasable {
            self.leases.push(Lease::own_latch(request));
        }
        self.leases.extend(leases_of_parents(&call, self.parents).await?);
        let reading = if self.lasts.is_some() { Some(Reading::take(&call).await?) } else { None };
        self.deadlines
            .extend(reading.zip(self.lasts).map(|(now, time)| now.unix_ms.saturating_add(millis(time))));
        for unix_ms in self.deadlines {
            self.leases.push(Lease::Deadline { nonce: request.0, unix_ms });
        }
        let entry = Entry { value, leases: each_once(self.leases), request };
        // The library's own puts, such as a barrier's, do not depend on who wins.
        let deadline = EntryDeadline::among(&entry.leases).filter(|_| !bucket.is_system());
        let write = pin!(async {
            match self.mode {
                Mode::WriteOnce => put(&call, id, entry.with_stamp(None), self.turn, is_unique).await,
                Mode::Mutable => put(&call, id, entry.into_mutable(), self.turn, is_unique).await,
                Mode::Overwriting => Box::pin(overwrite(&call, id, entry.into_mutable(), is_unique)).await,
            }
        });
        match deadline {
            Some(deadline) => Box::pin(deadline.guard(&call, reading, write)).await,
            None => write.await,
        }
    }
}

/// The end of a session without a TTL can only be awaited. This waits for as long as a read of `id` takes.
async fn is_reported_ended(call: &Call, session: SessionId, id: KeyId) -> Result<bool, Error> {
    let lease = session.lease();
    match select(pin!(call.ended(&lease)), pin!(call.state(Op::Get { id }))).await {
        Either::Left((ended, _)) => ended.map(|()| true),
        Either::Right((read, _)) => read.map(|_| false),
    }
}

/// An entry's leases never change, so copying them ties the two entries together.
async fn leases_of_parents(call: &Call, parents: Vec<Target>) -> Result<Vec<Lease>, Error> {
    let mut leases = Vec::new();
    for parent in parents {
        let found = call.state(Op::Get { id: call.key_id(parent)? }).await?.found;
        leases.extend_from_slice(found.ok_or(Error::LeaseEnded)?.leases());
    }
    Ok(leases)
}

impl IntoFuture for Put {
    type Output = Result<Chosen, Error>;
    type IntoFuture = BoxFuture<Chosen>;
    fn into_future(self) -> Self::IntoFuture {
        let naming = self.target.naming();
        Box::pin(self.run().map_err(naming))
    }
}
