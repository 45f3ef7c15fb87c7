//! A line queue for output that can stall, such as a full pipe or a terminal stopped by Ctrl-S.
//!
//! A dedicated thread writes the lines, so a slow reader never blocks the node. When the queue is full, lines are
//! dropped, and their number is reported once it drains.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The queue's capacity in bytes.
const CAPACITY: usize = 1 << 20;

/// A queue of lines, each with its trailing newline.
#[derive(Default)]
pub(crate) struct Lines {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<String>,
    bytes: usize,
    dropped: u64,
    /// A dequeued line is being written.
    writing: bool,
    closed: bool,
}

impl Lines {
    /// Starts the writer thread. The first write error closes the queue.
    pub(crate) fn start(
        write: impl FnMut(String) -> io::Result<()> + Send + 'static,
    ) -> io::Result<Arc<Self>> {
        let lines = Arc::new(Self::default());
        let shared = Arc::clone(&lines);
        let thread = std::thread::Builder::new().name("lines".into());
        without_signals(|| thread.spawn(move || shared.write_all(write)))?;
        Ok(lines)
    }

    /// Queues a line, or drops it if the queue is full. Returns the line as an error if the queue is closed.
    pub(crate) fn push(&self, line: String) -> Result<(), String> {
        let mut state = self.state();
        if state.closed {
            return Err(line);
        }
        // An empty queue accepts a line of any length.
        if state.bytes > 0 && state.bytes + line.len() > CAPACITY {
            state.dropped += 1;
        } else {
            state.bytes += line.len();
            state.waiting.push_back(line);
            self.changed.notify_all();
        }
        Ok(())
    }

    /// Waits up to `limit` for all lines to be written.
    pub(crate) fn flush(&self, limit: Duration) {
        let busy = |state: &mut State| !state.closed && (state.writing || !state.is_empty());
        drop(self.changed.wait_timeout_while(self.state(), limit, busy));
    }

    /// Stops the writer. Queued lines are discarded.
    pub(crate) fn close(&self) {
        self.state().closed = true;
        self.changed.notify_all();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_all(&self, mut write: impl FnMut(String) -> io::Result<()>) {
        while let Some(line) = self.next() {
            if write(line).is_err() {
                return self.close();
            }
        }
    }

    /// Waits for the next line. Returns `None` once the queue is closed.
    fn next(&self) -> Option<String> {
        let mut state = self.state();
        state.writing = false;
        self.changed.notify_all();
        let idle = |state: &mut State| !state.closed && state.is_empty();
        let mut state = self.changed.wait_while(state, idle).unwrap_or_else(PoisonError::into_inner);
        if state.closed {
            return None;
        }
        state.writing = true;
        let Some(line) = state.waiting.pop_front() else {
            // The dropped lines came after the queued ones.
            let dropped = std::mem::take(&mut state.dropped);
            return Some(format!("{dropped} lines were dropped because the output was not read in time\n"));
        };
        state.bytes -= line.len();
        Some(line)
    }
}

/// Has `spawn` start a thread that receives no signals. `lock` catches a signal only if every thread blocks it.
#[cfg(target_os = "linux")]
fn without_signals<T>(spawn: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    use nix::sys::signal::{SigSet, SigmaskHow, Signal};

    let mut blocked = SigSet::all();
    // With this one, a terminal stops the output of a background job.
    blocked.remove(Signal::SIGTTOU);
    let before = blocked.thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
    let spawned = spawn();
    before.thread_set_mask()?;
    spawned
}

#[cfg(not(target_os = "linux"))]
fn without_signals<T>(spawn: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    spawn()
}

impl State {
    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.dropped == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;

    const TIMEOUT: Duration = Duration::from_secs(60);

    #[test]
    fn drops_and_counts_lines_instead_of_blocking() {
        let (read, reads) = mpsc::channel::<()>();
        let (sender, written) = mpsc::channel();
        let write = move |line| {
            // Blocks until somebody reads.
            reads.recv().ok();
            sender.send(line).map_err(io::Error::other)
        };
        let lines = Lines::start(write).expect("a thread");
        let long = "x".repeat(CAPACITY / 4);
        for _ in 0..100 {
            lines.push(long.clone()).expect("open");
        }
        lines.flush(Duration::from_millis(1));
        drop(read);
        lines.flush(TIMEOUT);
        let all: Vec<String> = written.try_iter().collect();
        let (last, whole) = all.split_last().expect("lines");
        assert!(whole.len() <= 5 && whole.iter().all(|line| *line == long), "{}", whole.len());
        assert!(last.starts_with(&format!("{} lines were dropped", 100 - whole.len())), "{last}");
        lines.push("later".into()).expect("open");
        lines.flush(TIMEOUT);
        assert_eq!(written.try_recv().as_deref(), Ok("later"));
    }

    #[test]
    fn push_returns_line_after_write_error() {
        let lines = Lines::start(|_| Err(io::ErrorKind::BrokenPipe.into())).expect("a thread");
        lines.push("lost".into()).expect("open");
        lines.flush(TIMEOUT);
        assert_eq!(lines.push("back".into()), Err("back".into()));
    }
}
