//! Deadlines, cancellation and requests to the driver, shared by all calls.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::select_all;
use tracing::level_filters::LevelFilter;
use tracing::{Instrument, Span, debug, debug_span};

use super::Cluster;
use super::found::{Found, State};
use crate::driver::{Command, Deadline};
use crate::replica::MAX_HEAD_START;
use crate::types::{Bucket, CallId, Effect, Error, Key, KeyId, Lease, SwapId};
use crate::wire::{Op, Outcome, Version};

/// The future of a call. Boxed to avoid duplicating its code in every caller.
pub(crate) type BoxFuture<T> = Pin<Box<dyn Future<Output = Result<T, Error>> + Send>>;

/// The most steps that [`all`] runs at once. Each occupies one of the node's requests.
const MAX_CONCURRENT: usize = 64;

/// Runs steps concurrently, until all have succeeded or one has failed.
pub(crate) async fn all<F: Future<Output = Result<(), Error>> + Unpin>(
    mut steps: impl Iterator<Item = F>,
) -> Result<(), Error> {
    let mut running = Vec::new();
    loop {
        running.extend(steps.by_ref().take(MAX_CONCURRENT - running.len()));
        if running.is_empty() {
            return Ok(());
        }
        let (result, _, others) = select_all(running).await;
        running = result.map(|()| others)?;
    }
}

/// How long a call may take.
#[derive(Clone, Copy)]
pub(crate) enum Limit {
    /// No timeout.
    None,
    /// The node's default timeout, because the call names none.
    Default(Duration),
    /// A timeout, measured from the start of the call.
    Within(Duration),
    /// The deadline of the enclosing call.
    Until(Deadline),
}

/// The origin of the calls that go through a handle.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum User {
    Application,
    /// The steps of a call, or background work. The default timeout does not apply.
    Library,
}

/// The options common to all calls, before the call starts.
#[derive(Clone)]
pub(crate) struct Caller {
    pub(crate) cluster: Cluster,
    pub(crate) limit: Limit,
}

impl Caller {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let timeout = cluster.shared.default_timeout.filter(|_| cluster.user == User::Application);
        Self { cluster: cluster.clone(), limit: timeout.map_or(Limit::None, Limit::Default) }
    }

    /// Exempts a call that waits for others, such as a lock request or a watch, from the default timeout.
    pub(crate) fn waiting(self) -> Self {
        let limit = if let Limit::Default(_) = self.limit { Limit::None } else { self.limit };
        Self { limit, ..self }
    }

    /// Starts the call, fixing its deadline. Its steps and the work that it leaves running have no default timeout.
    pub(crate) fn begin(self) -> Call {
        let due = match self.limit {
            Limit::None => Deadline::NEVER,
            Limit::Default(timeout) | Limit::Within(timeout) => {
                Deadline::after(self.cluster.shared.published.now(), timeout)
            }
            Limit::Until(due) => due,
        };
        Call { cluster: Cluster { user: User::Library, ..self.cluster }, due }
    }
}

/// Defines a builder's `timeout` method.
macro_rules! timeout_method {
    ($($field:ident).+) => {
        /// Sets a timeout for the whole call, including all its steps, in place of any
        /// [default timeout](crate::Builder::default_timeout).
        ///
        /// It is measured by the node's timer from when the call is first polled.
        /// [`Duration::MAX`](std::time::Duration::MAX) means no timeout.
        pub fn timeout(mut self, timeout: std::time::Duration) -> Self {
            self.$($field).+.limit = $crate::api::call::Limit::Within(timeout);
            self
        }
    };
}

/// Defines a builder's `due` method.
macro_rules! due_method {
    ($($field:ident).+) => {
        /// Makes this call a step of another, sharing its deadline.
        pub(crate) fn due(mut self, due: $crate::driver::Deadline) -> Self {
            self.$($field).+.limit = $crate::api::call::Limit::Until(due);
            self
        }
    };
}

/// Defines a builder's `bucket` method.
macro_rules! bucket_method {
    ($($field:ident).+) => {
        /// Uses the named bucket instead of the default one, whose name is empty.
        ///
        /// The call fails if the name starts with `$` or is too long.
        pub fn bucket(mut self, name: &str) -> Self {
            self.$($field).+ = $crate::types::Bucket::new(name);
            self
        }
    };
}

/// Defines a builder's `library` method, for recipes.
macro_rules! library_method {
    ($($field:ident).+) => {
        /// Uses a system bucket.
        pub(crate) fn library(mut self, bucket: &'static str) -> Self {
            self.$($field).+ = Ok($crate::types::Bucket::system(bucket));
            self
        }
    };
}

pub(crate) use {bucket_method, due_method, library_method, timeout_method};

/// A call's bucket and key. Errors in either are deferred until the call runs.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) bucket: Result<Bucket, Error>,
    pub(super) key: Result<Key, Error>,
}

impl Target {
    pub(super) fn new(key: Result<Key, Error>) -> Self {
        Self { bucket: Ok(Bucket::default()), key }
    }

    /// Returns a function that names this key in a call's error.
    pub(super) fn naming(&self) -> impl FnOnce(Error) -> Error + use<> {
        let id = self.bucket.as_ref().ok().cloned().zip(self.key.as_ref().ok().cloned());
        move |error| match id {
            Some((bucket, key)) => error.about(|| KeyId::new(bucket, key).subject()),
            None => error,
        }
    }
}

/// One try of a call whose ID the caller chose. `B` is the call's builder, and `T` its result.
pub(super) struct Try<B, T> {
    pub(super) id: SwapId,
    /// Whether a seat may have received the call before.
    pub(super) is_retry: bool,
    /// A pointer, so that programs that choose no IDs, such as the browser build, do not link the code.
    pub(super) run: fn(B, Self) -> BoxFuture<T>,
}

/// A running call.
#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) cluster: Cluster,
    pub(crate) due: Deadline,
}

impl Call {
    /// Runs one operation within the call's deadline.
    pub(super) async fn run(&self, op: Op) -> Result<Outcome, Error> {
        let shared = &self.cluster.shared;
        if let Some(known) = shared.known.outcome(&op).filter(|_| !shared.commands.is_closed()) {
            return Ok(known);
        }
        #[cfg(feature = "admission")]
        let _permit = super::admission::admit(shared, &op, self.due).await?;
        let id = match &op {
            Op::Put { id, .. } | Op::Get { id } => Some(id.clone()),
            _ => None,
        };
        let effect = match &op {
            Op::Put { .. } | Op::Swap { .. } | Op::Update { .. } | Op::Set { .. } | Op::End { .. } => {
                Effect::Unknown
            }
            Op::Send { .. } => Effect::Once,
            _ => Effect::None,
        };
        let call = shared.next_call();
        let (reply, mut answer) = oneshot::channel();
        let span = span_of(&op);
        shared.send(Command::Call { call, op, due: self.due, reply })?;
        match shared.answer(call, &mut answer).instrument(span.clone()).await? {
            Outcome::Failed { error } => {
                span.in_scope(|| debug!(code = error.code(), "failed"));
                Err(error.with_effect(effect))
            }
            outcome => {
                span.in_scope(|| debug!("answered"));
                if let Some(id) = id {
                    shared.known.remember(id, &outcome);
                }
                Ok(outcome)
            }
        }
    }

    /// For a public `async fn`: each crate that awaits one compiles its own copy of all that it awaits unboxed.
    pub(super) fn run_boxed(self, op: Op) -> BoxFuture<Outcome> {
        Box::pin(async move { self.run(op).await })
    }

    /// Ends a lease.
    pub(crate) async fn end(&self, lease: Lease) -> Result<(), Error> {
        match self.run(Op::End { lease }).await? {
            Outcome::Ended {} => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    /// Ends a lease without waiting, whatever becomes of this call.
    pub(crate) fn end_in_background(&self, lease: Lease) {
        // If the driver has stopped, the node's sessions end anyway.
        self.cluster.shared.send(Command::End(lease)).ok();
    }

    /// Whether the call's deadline has passed.
    pub(crate) fn is_due(&self) -> bool {
        self.due.at().is_some_and(|due| due <= self.cluster.now())
    }

    /// Whether a step's timeout can be that of the call. The seat of a forwarded step reports it a little early.
    pub(crate) fn is_nearly_due(&self) -> bool {
        self.due.at().is_some_and(|due| due <= self.cluster.now().saturating_add(2 * MAX_HEAD_START))
    }

    /// Resolves at the call's deadline, or when the node stops.
    pub(crate) async fn timed_out(&self) -> Error {
        self.cluster.shared.time_out(self.due).await
    }

    /// Waits for the end of a lease.
    pub(crate) async fn ended(&self, lease: &Lease) -> Result<(), Error> {
        match self.run(Op::Watch { id: lease.end(), after: Version::default() }).await? {
            Outcome::Value { .. } => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    /// Reads the latest clock of a quorum, in milliseconds since the Unix epoch.
    pub(super) async fn clock(&self) -> Result<u64, Error> {
        match self.run(Op::Clock {}).await? {
            Outcome::Clock { unix_ms } => Ok(unix_ms),
            other => Err(unexpected(&other)),
        }
    }

    /// Runs a read or watch operation and returns the key's state.
    pub(crate) async fn state(&self, op: Op) -> Result<State, Error> {
        let key = keyed(&op).ok_or_else(|| Error::invalid("a read needs a key"))?.1.to_key();
        match self.run(op).await? {
            Outcome::Value { entry, generation, .. } => {
                Ok(State { generation, found: Some(Found::new(key, entry, generation)) })
            }
            Outcome::Absent { generation } => Ok(State { generation, found: None }),
            other => Err(unexpected(&other)),
        }
    }

    /// Validates the target, and warns if its key is ambiguous.
    pub(super) fn key_id(&self, target: Target) -> Result<KeyId, Error> {
        let is_system = target.bucket.as_ref().is_ok_and(Bucket::is_system);
        let id = KeyId::new(target.bucket?, target.key?);
        self.check_key(&id)?;
        if !is_system {
            self.cluster.shared.key_warnings.check(id.key(), &self.cluster);
        }
        Ok(id)
    }
}

/// The name and the key of an operation on one key.
fn keyed(op: &Op) -> Option<(&'static str, &KeyId)> {
    match op {
        Op::Put { id, .. } => Some(("put", id)),
        Op::Get { id } | Op::Peek { id } => Some(("get", id)),
        Op::Guess { id } => Some(("guess", id)),
        Op::Swap { id, .. } | Op::Update { id, .. } | Op::Set { id, .. } => Some(("swap", id)),
        Op::Watch { id, .. } | Op::WatchRevision { id, .. } => Some(("watch", id)),
        _ => None,
    }
}

/// Creates the call's tracing span. The key is hashed, because logs often have a wider audience than the data. The hash
/// is not keyed, so a guessed key can be confirmed.
fn span_of(op: &Op) -> Span {
    // With tracing's feature `log`, even a disabled span evaluates its fields, and costs each time that it is entered.
    if LevelFilter::current() < LevelFilter::DEBUG {
        return Span::none();
    }
    let Some((name, id)) = keyed(op) else { return debug_span!("call") };
    debug_span!("call", op = name, key = format_args!("{:016x}", id.fnv()))
}

pub(super) fn check_size(what: &str, size: usize, limit: usize) -> Result<(), Error> {
    if size <= limit {
        return Ok(());
    }
    Err(Error::too_large(what, size, limit))
}

/// The error for an outcome that is not a result of the call.
pub(super) fn unexpected(outcome: &Outcome) -> Error {
    // Formatting the whole outcome would add the `Debug` code of every message to the browser build.
    let what = match outcome {
        Outcome::Forgotten {} => return Error::timeout(Effect::Unknown),
        Outcome::Failed { error } => error.code(),
        _ => "wrong response type",
    };
    Error::invalid(format!("unexpected response from a seat: {what}"))
}

impl Cluster {
    /// Reads the node's wall clock, in milliseconds since the Unix epoch.
    pub(crate) fn unix_ms(&self) -> u64 {
        self.shared.published.unix_ms()
    }

    /// Reads the node's steady clock.
    pub(crate) fn now(&self) -> Duration {
        self.shared.published.now()
    }

    /// Waits for a time on that clock. Fails if the node stops.
    pub(crate) fn sleep_until(&self, at: Duration) -> impl Future<Output = Result<(), Error>> {
        self.shared.sleep_until(at)
    }
}

impl super::Shared {
    pub(super) fn next_call(&self) -> CallId {
        CallId(self.next_call.fetch_add(1, std::sync::atomic::Ordering::Relaxed))
    }

    pub(super) fn send(&self, command: Command) -> Result<(), Error> {
        self.commands.unbounded_send(command).map_err(|_| Error::Closed)
    }

    /// Waits for a deadline, and returns the error of a call that times out then.
    pub(super) async fn time_out(&self, due: Deadline) -> Error {
        let (call, (reply, mut answer)) = (self.next_call(), oneshot::channel());
        self.send(Command::Wait { call, due, reply }).ok();
        match self.answer(call, &mut answer).await {
            Ok(Outcome::Failed { error }) => error,
            _ => Error::Closed,
        }
    }

    /// Waits for a time on the node's steady clock. Fails if the node stops.
    pub(super) async fn sleep_until(&self, at: Duration) -> Result<(), Error> {
        match self.time_out(Deadline::after(at, Duration::ZERO)).await {
            Error::Closed => Err(Error::Closed),
            _ => Ok(()),
        }
    }

    /// Waits for a call's reply. Dropping the future cancels the call.
    pub(super) async fn answer<T>(
        &self,
        call: CallId,
        answer: &mut oneshot::Receiver<T>,
    ) -> Result<T, Error> {
        let mut cancel = CancelOnDrop { shared: self, call, armed: true };
        let answer = answer.await;
        cancel.armed = false;
        answer.map_err(|_| Error::Closed)
    }
}

struct CancelOnDrop<'a> {
    shared: &'a super::Shared,
    call: CallId,
    armed: bool,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if self.armed {
            // If the driver has stopped, there is nothing to cancel.
            self.shared.send(Command::Cancel { call: self.call }).ok();
        }
    }
}
