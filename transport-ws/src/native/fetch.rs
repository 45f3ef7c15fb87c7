//! Single exchanges over authenticated connections.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use paxoskv_core::transport::CloseReason;
use paxoskv_links::frames::{FrameReader, FrameWriter, Incoming};
use paxoskv_links::runtime::spawn;
use paxoskv_links::{Failure, Goodbye};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::connect::open;
use super::hub::Hub;
use super::link::establish;
use super::socket::{Frames, Socket};
use super::steps::Steps;
use crate::address::Address;

/// A client for servers that send one frame, answer at most one request, and close. This is not a stable API.
pub struct Fetcher {
    hub: Arc<Hub>,
    /// Varies the time limits, and the order of a name's addresses.
    failures: AtomicU32,
}

impl Fetcher {
    pub(super) fn new(hub: Arc<Hub>) -> Self {
        Self { hub, failures: AtomicU32::new(0) }
    }

    /// Connects once, and returns the first frame, or the answer to `request`. The caller must apply a timeout.
    ///
    /// # Errors
    /// The reason why there is none.
    pub async fn fetch(&self, address: &Address, request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
        // Counted in advance, because the caller's timeout cancels this future.
        let turn = self.failures.fetch_add(1, Ordering::Relaxed);
        let steps = Steps::dialled(&self.hub, turn);
        let socket = open(&self.hub, address, turn, steps).await.map_err(reason)?.socket;
        let (reply, answer) = oneshot::channel();
        // A task closes the connection, so that the answer does not wait for that, and cancellation does not skip it.
        spawn(converse(Arc::clone(&self.hub), socket, steps, request, reply));
        let frame = answer.await.map_err(|_| "this node is stopping")??;
        self.failures.fetch_sub(1, Ordering::Relaxed);
        Ok(frame)
    }
}

fn reason(failure: Failure) -> String {
    failure.reason().to_owned()
}

async fn converse(
    hub: Arc<Hub>,
    socket: Socket,
    steps: Steps,
    request: Option<Vec<u8>>,
    mut reply: oneshot::Sender<Result<Vec<u8>, String>>,
) {
    let mut frames = match establish(socket, &hub, true, steps).await {
        Ok(ready) => ready.into_frames(&hub),
        Err(failure) => return drop(reply.send(Err(reason(failure)))),
    };
    let answer = tokio::select! {
        biased;
        () = reply.closed() => None,
        answer = exchange(&mut frames, request) => Some(answer),
    };
    if let Some(answer) = answer {
        reply.send(answer).ok();
    }
    let closing = async {
        // This fails if the server has closed first. Draining then sends the reply.
        frames.close(&Goodbye::closing(&CloseReason::Leaving, None)).await.ok();
        frames.drain().await;
    };
    timeout(hub.settings().flush_timeout, closing).await.ok();
}

async fn exchange(frames: &mut Frames<Socket>, request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
    let first = read(frames).await?;
    let Some(request) = request else { return Ok(first) };
    frames.write(request).await?;
    frames.flush().await?;
    read(frames).await
}

async fn read(frames: &mut Frames<Socket>) -> Result<Vec<u8>, String> {
    match frames.read().await {
        Incoming::Frame(bytes) => Ok(bytes),
        Incoming::Closed(_, reason) | Incoming::Broken(reason) => Err(reason),
        Incoming::Invalid(goodbye) => Err(goodbye.reason),
    }
}
