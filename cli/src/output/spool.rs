//! Output that a thread writes, so that a slow reader does not stall the node and its links. Nothing is dropped.

use std::io::{self, Write};
use std::sync::{Arc, mpsc};

use tokio::sync::watch;

/// The bytes above which a caller should wait for the reader.
const CAPACITY: usize = 4 << 20;

/// The bytes that have yet to be written, or the error that has ended the output.
type Backlog = Result<usize, Arc<io::Error>>;

/// A writer that never blocks. Dropping it discards what has not been written.
pub(crate) struct Spool {
    chunks: mpsc::Sender<Vec<u8>>,
    backlog: watch::Sender<Backlog>,
    /// The thread stops when the backlog has no receiver.
    _open: watch::Receiver<Backlog>,
}

impl Spool {
    pub(crate) fn start(mut to: impl Write + Send + 'static) -> io::Result<Self> {
        let (chunks, queued) = mpsc::channel::<Vec<u8>>();
        let (backlog, open) = watch::channel::<Backlog>(Ok(0));
        let spool = Self { chunks, backlog: backlog.clone(), _open: open };
        std::thread::Builder::new().name("spool".into()).spawn(move || {
            for chunk in queued.iter().take_while(|_| !backlog.is_closed()) {
                if let Err(error) = to.write_all(&chunk).and_then(|()| to.flush()) {
                    return backlog.send_modify(|backlog| *backlog = Err(Arc::new(error)));
                }
                backlog.send_modify(|backlog| backlog.iter_mut().for_each(|bytes| *bytes -= chunk.len()));
            }
        })?;
        Ok(spool)
    }

    /// Queues a line, even if the spool is full. Fails if an earlier write has failed.
    pub(crate) fn line(&self, text: String) -> io::Result<()> {
        self.push((text + "\n").into_bytes())
    }

    fn push(&self, chunk: Vec<u8>) -> io::Result<()> {
        self.backlog.send_modify(|backlog| backlog.iter_mut().for_each(|bytes| *bytes += chunk.len()));
        // If the thread has ended, the backlog has its error.
        self.chunks.send(chunk).ok();
        self.check()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.backlog.borrow().as_ref().is_ok_and(|bytes| *bytes > CAPACITY)
    }

    /// Waits until the spool is not full.
    pub(crate) async fn ready(&self) -> io::Result<()> {
        self.until_at_most(CAPACITY).await
    }

    /// Waits until everything is written.
    pub(crate) async fn drain(&self) -> io::Result<()> {
        self.until_at_most(0).await
    }

    async fn until_at_most(&self, limit: usize) -> io::Result<()> {
        let is_above = |backlog: &Backlog| backlog.as_ref().is_ok_and(|bytes| *bytes > limit);
        self.backlog.subscribe().wait_for(|backlog| !is_above(backlog)).await.ok();
        self.check()
    }

    fn check(&self) -> io::Result<()> {
        self.backlog.borrow().clone().map(drop).map_err(|error| io::Error::new(error.kind(), error))
    }
}

impl Write for &Spool {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes.to_vec()).map(|()| bytes.len())
    }

    /// Does not wait: that takes [`Spool::drain`].
    fn flush(&mut self) -> io::Result<()> {
        self.check()
    }
}
