//! Requests to a leader with a TTL, whose session belongs to no node and so cannot receive messages.
//!
//! Such a leader also wins a private election without a TTL, its *mailbox*, which is named after its fencing token.
//! Callers use that if the election is marked as served.

use std::pin::pin;

use futures::channel::mpsc;
use futures::future::{Either, select};
use futures::{FutureExt, StreamExt};

use super::holding::Holding;
use super::inbox::{Inbox, Reader};
use super::taking::Otherwise;
use crate::api::call::{BoxFuture, Call};
use crate::api::{Background, Cluster, Found, Session};
use crate::driver::Deadline;
use crate::types::{Bucket, ELECTIONS, Effect, Error, Generation, Key, KeyId, SessionId};

/// The bucket of the marks, and the start of the mailboxes' names.
const SERVED: &str = "paxoskv.serve";

fn name_of(election: &str, token: Generation) -> String {
    format!("{SERVED}/{}/{election}", token.0)
}

fn key_of(election: &str) -> Result<KeyId, Error> {
    Ok(KeyId::new(Bucket::system(ELECTIONS), Key::new(election)?))
}

/// Marks an election as served, permanently. This precedes the campaign, so that no call to its winner is refused.
pub(super) async fn mark_served(call: &Call, election: &str) -> Result<(), Error> {
    call.check_key(&key_of(&name_of(election, Generation(u64::MAX)))?)?;
    let put = call.cluster.put(election, true).bucket(SERVED).due(call.due);
    // A mark alone holds nothing.
    put.await.map(drop).map_err(|error| error.with_effect(Effect::None))
}

/// Waits for the session that receives the requests to a `leader` with a TTL. Returns `None` if its leadership ends.
pub(super) fn find(call: Call, election: String, leader: Found) -> BoxFuture<Option<SessionId>> {
    Box::pin(async move {
        if call.cluster.get(&election).bucket(SERVED).due(call.due).await?.is_none() {
            // The node refuses a request to this session, unless it has ended.
            return Ok(leader.owner());
        }
        let mailbox =
            call.cluster.election(name_of(&election, leader.generation())).leader().wait().due(call.due);
        match select(mailbox.into_future(), pin!(call.state_after(key_of(&election)?, &leader))).await {
            Either::Left((mailbox, _)) => Ok(mailbox?.and_then(|mailbox| mailbox.owner())),
            Either::Right((successor, _)) => successor.map(|_| None),
        }
    })
}

impl Holding {
    /// Not part of the API: lets a leadership of `election` that has a TTL receive calls as its messages.
    #[doc(hidden)]
    pub fn accept_calls(&mut self, election: &str) -> Result<(), Error> {
        if self.session().id().has_ttl() && self.inbox().is_none() {
            *self.inbox() = Some(open(election, self)?);
        }
        Ok(())
    }
}

/// Keeps a mailbox open until the leadership is lost, or the result is dropped.
fn open(election: &str, leadership: &Holding) -> Result<Inbox, Error> {
    let (cluster, (readers, waiting)) = (leadership.session().cluster(), mpsc::unbounded());
    let task = Box::pin(keep_open(cluster.clone(), election.into(), leadership.token(), waiting));
    let task = Box::pin(select(leadership.lost(), task).map(drop));
    Ok(Inbox::new(Background::spawn(cluster, task)?, readers))
}

/// The leadership can outlast the mailbox's session, so this wins the mailbox again whenever it is lost.
async fn keep_open(
    cluster: Cluster,
    election: String,
    token: Generation,
    mut readers: mpsc::UnboundedReceiver<Reader>,
) {
    let mut has_warned = false;
    loop {
        let won = async {
            // A JavaScript leader can begin to serve after its campaign.
            mark_served(&Call { cluster: cluster.clone(), due: Deadline::NEVER }, &election).await?;
            cluster.election(name_of(&election, token)).campaign(&()).run(Otherwise::Wait).await
        };
        match won.await {
            Ok(Some(mailbox)) => {
                drop(select(mailbox.lost(), pin!(deliver(mailbox.session(), &mut readers))).await)
            }
            Ok(None) | Err(Error::Closed) => return,
            Err(error) if !std::mem::replace(&mut has_warned, true) => {
                tracing::warn!("a leader with a TTL cannot receive calls yet: {error}");
            }
            Err(_) => {}
        }
        if cluster.pause_before_retry().await.is_err() {
            return;
        }
    }
}

/// Receives a message only while a reader waits for one, so that the others can go to the next leader.
async fn deliver(mailbox: &Session, readers: &mut mpsc::UnboundedReceiver<Reader>) {
    while let Some(mut reader) = readers.next().await {
        let mut messages = mailbox.messages();
        let message = match select(reader.cancellation(), messages.next()).await {
            Either::Left(_) => continue,
            Either::Right((message, _)) => message,
        };
        let Some(message) = message else { return };
        reader.send(message).ok();
    }
}
