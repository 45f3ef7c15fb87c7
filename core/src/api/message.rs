//! Messages between sessions.

use std::future::IntoFuture;
use std::pin::Pin;

use futures::channel::oneshot;
use futures::{Stream, StreamExt, stream};
use serde::de::DeserializeOwned;

use super::argument::IntoValue;
use super::call::{BoxFuture, Call, Caller, due_method, timeout_method, unexpected};
use super::{Cluster, Session};
use crate::driver::{Command, Deadline};
use crate::types::{Error, SessionId, Value};
use crate::wire::{Mail, Op, Outcome};

impl Cluster {
    /// Sends a message to a session of any node, whose owner receives it from [`Session::messages`].
    ///
    /// Delivery is at most once, and messages can be reordered. Resolves when the message is in the session's mailbox,
    /// which holds up to 1,000 messages.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use futures::StreamExt;
    ///
    /// let session = cluster.open_session().await?;
    /// cluster.send(session.id(), "hello").await?;
    /// let message = session.messages().next().await.expect("the session is open");
    /// assert_eq!(message.value::<String>()?, "hello");
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// * [`Error::LeaseEnded`] if the session has ended and did not receive the message.
    /// * [`Error::Overloaded`] if its mailbox is full.
    /// * [`Error::Timeout`] with [`Effect::Once`](crate::Effect::Once) if it is unknown whether the message arrived.
    /// * [`Error::InvalidArgument`] or [`Error::TooLarge`] if the message cannot be encoded or is too large.
    pub fn send(&self, to: SessionId, message: impl IntoValue) -> SendMessage {
        SendMessage { caller: self.caller(), to, message: message.into_value() }
    }

    /// Sends a request to a session of any node, and resolves to the [answer](Received::answer).
    ///
    /// The request arrives in [`Session::messages`]. To reach the current leader of an election, use
    /// [`Election::call`](crate::recipes::Election::call).
    ///
    /// # Errors
    /// The errors of [`send`](Self::send), and [`Error::Refused`] if the request was received but will not be answered.
    pub fn call(&self, to: SessionId, request: impl IntoValue) -> CallMember {
        CallMember { caller: self.caller(), to, request: request.into_value() }
    }
}

/// An outgoing message. Created by [`Cluster::send`].
#[must_use = "a message is not sent until this is awaited"]
pub struct SendMessage {
    caller: Caller,
    to: SessionId,
    message: Result<Value, Error>,
}

impl SendMessage {
    timeout_method!(caller);
}

impl IntoFuture for SendMessage {
    type Output = Result<(), Error>;
    type IntoFuture = BoxFuture<()>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { send(self.caller.begin(), self.to, self.message?, false).await.map(drop) })
    }
}

/// An outgoing request. Created by [`Cluster::call`].
#[must_use = "a request is not sent until this is awaited"]
pub struct CallMember {
    caller: Caller,
    to: SessionId,
    request: Result<Value, Error>,
}

impl CallMember {
    timeout_method!(caller);
    due_method!(caller);
}

impl IntoFuture for CallMember {
    type Output = Result<Value, Error>;
    type IntoFuture = BoxFuture<Value>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let answer = send(self.caller.begin(), self.to, self.request?, true).await?;
            answer.ok_or_else(|| unexpected(&Outcome::Answered { value: None }))
        })
    }
}

/// Sends a message from the node's own session.
async fn send(call: Call, to: SessionId, value: Value, asks: bool) -> Result<Option<Value>, Error> {
    call.check_value("message", &value).await?;
    let from = call.cluster.session().due(call.due).await?.id();
    match call.run(Op::Send { mail: Mail { to, from, value, asks, relay: true } }).await? {
        Outcome::Answered { value } => Ok(value),
        other => Err(unexpected(&other)),
    }
}

impl Session {
    /// Streams the messages sent to this session, until the session ends.
    ///
    /// If there are several streams, each message goes to only one of them. A TTL session receives none.
    pub fn messages(&self) -> Messages {
        if self.id().has_ttl() {
            return Box::pin(stream::pending().take_until(self.until(|state| state.ended.then_some(()))));
        }
        let (n, call) = (self.id().n, Call { cluster: self.cluster().clone(), due: Deadline::NEVER });
        Box::pin(stream::unfold(call, move |call| async move {
            match call.run(Op::Receive { n }).await {
                Ok(Outcome::Received { number, from, value }) => {
                    Some((Received { from, value, number, cluster: call.cluster.clone() }, call))
                }
                _ => None,
            }
        }))
    }
}

/// A stream of incoming messages. Created by [`Session::messages`].
pub type Messages = Pin<Box<dyn Stream<Item = Received> + Send>>;

/// An incoming message or request.
///
/// Dropping a request without answering it fails the sender's call with [`Error::Refused`].
#[derive(Debug)]
pub struct Received {
    from: SessionId,
    value: Value,
    /// Identifies a request until it is answered. `None` for a one-way message.
    number: Option<u64>,
    cluster: Cluster,
}

impl Received {
    /// Returns the sending node's own session, to which you can send messages.
    pub fn sender(&self) -> SessionId {
        self.from
    }

    /// Decodes the message.
    ///
    /// # Errors
    /// [`Error::Undecodable`] if the message cannot be decoded as `T`.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, Error> {
        self.value.decode()
    }

    /// Returns the message as CBOR.
    pub fn cbor(&self) -> &[u8] {
        self.value.cbor()
    }

    /// Returns `true` if the sender expects an answer.
    pub fn is_request(&self) -> bool {
        self.number.is_some()
    }

    /// Answers the request. For a one-way message, the answer is discarded.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] or [`Error::TooLarge`] if the answer cannot be encoded or is too large. The sender is
    /// then notified that there is no answer.
    pub async fn answer(mut self, answer: impl IntoValue) -> Result<(), Error> {
        let (value, call) =
            (answer.into_value()?, Call { cluster: self.cluster.clone(), due: Deadline::NEVER });
        call.check_known_value("answer", &value)?;
        if let Some(number) = self.number.take() {
            call.run_boxed(Op::Answer { number, value: Some(value) }).await?;
        }
        Ok(())
    }
}

impl Drop for Received {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            let (op, (reply, _)) = (Op::Answer { number, value: None }, oneshot::channel());
            let call = self.cluster.shared.next_call();
            // If the driver has stopped, the sender is notified of that instead.
            self.cluster.shared.send(Command::Call { call, op, due: Deadline::NEVER, reply }).ok();
        }
    }
}
