//! Lets a node's host hold or refuse writes before they are proposed.

use std::pin::pin;
use std::sync::OnceLock;

use futures::Stream;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, select};

use super::{Cluster, Shared};
use crate::driver::Deadline;
use crate::types::{Effect, Error};
use crate::wire::Op;

/// A recipe's write of up to this many bytes needs no admission, so that locks work while storage is full.
const SMALL: usize = 1024;

/// The channel to the host, if it admits writes.
pub(super) type Host = OnceLock<mpsc::UnboundedSender<PendingWrite>>;

/// Dropped when an admitted write is over.
type Permit = oneshot::Sender<()>;

/// A write that waits for admission. Dropping this fails it with [`Error::Closed`].
#[derive(Debug)]
pub struct PendingWrite {
    size: usize,
    verdict: oneshot::Sender<Result<Permit, Error>>,
}

impl PendingWrite {
    /// Returns the size of the key and the value, in bytes.
    pub fn size(&self) -> usize {
        self.size
    }

    /// Lets the write proceed, and waits until it has finished or was cancelled.
    pub async fn admit(self) {
        let (permit, dropped) = oneshot::channel();
        self.verdict.send(Ok(permit)).ok();
        dropped.await.ok();
    }

    /// Fails the write, which has had no effect.
    pub fn refuse(self, error: Error) {
        self.verdict.send(Err(error)).ok();
    }
}

impl Cluster {
    /// Makes this node's later writes wait for admission, and streams them. A second call's stream is empty.
    ///
    /// A seat cannot refuse a value that another seat may have accepted, so a host with little storage has to check for
    /// space beforehand. Erases, and locks with small values, need no admission. Needs the feature `admission`.
    pub fn pending_writes(&self) -> impl Stream<Item = PendingWrite> + Send + Unpin + use<> {
        let (host, writes) = mpsc::unbounded();
        self.shared.admission.set(host).ok();
        writes
    }
}

/// Waits until an operation may be sent, within the call's deadline.
pub(super) async fn admit(shared: &Shared, op: &Op, due: Deadline) -> Result<Option<Permit>, Error> {
    let (id, value) = match op {
        Op::Put { id, entry, .. } => (id, &entry.value),
        Op::Swap { id, value: Some(value), .. }
        | Op::Update { id, value, .. }
        | Op::Set { id, value, .. } => (id, value),
        _ => return Ok(None),
    };
    let size = id.key().len() + value.cbor().len();
    if size <= SMALL && id.is_system() {
        return Ok(None);
    }
    let permit = ask_host(shared, size, due).await?;
    // A queued put can wait indefinitely, and must not hold up other writes meanwhile.
    Ok(permit.filter(|_| !matches!(op, Op::Put { turn: Some(_), .. })))
}

/// Waits until the host, if there is one, has space for `size` bytes.
pub(super) async fn ask_host(shared: &Shared, size: usize, due: Deadline) -> Result<Option<Permit>, Error> {
    let Some(host) = shared.admission.get() else { return Ok(None) };
    let (verdict, decided) = oneshot::channel();
    host.unbounded_send(PendingWrite { size, verdict }).map_err(|_| Error::Closed)?;
    let permit = match select(decided, pin!(shared.time_out(due))).await {
        Either::Left((verdict, _)) => verdict.unwrap_or(Err(Error::Closed))?,
        // An earlier attempt of the same call may have been proposed.
        Either::Right((error, _)) => return Err(error.with_effect(Effect::Unknown)),
    };
    Ok(Some(permit))
}
