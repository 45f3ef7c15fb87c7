//! The shell's input. A dedicated thread does the blocking reads, and reads each line only after the previous one has
//! been handled.

use std::io::BufRead;
use std::sync::mpsc;

use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, unbounded};
use paxoskv::codec::Quoted;

use crate::failure::{Exit, Failure};
use crate::output::logs;
use crate::system::text_file;

/// A line or a read error, with a channel to signal that it has been handled.
pub(super) struct InputLine {
    pub(super) text: Result<String, Failure>,
    pub(super) done: mpsc::Sender<()>,
}

/// Where lines come from.
pub(super) struct Input {
    lines: UnboundedReceiver<InputLine>,
}

impl Input {
    /// The next line; `None` at the end.
    pub(super) async fn next(&mut self) -> Option<InputLine> {
        self.lines.next().await
    }

    /// Calls `read` on a dedicated thread until it returns `None`.
    pub(super) fn from_thread(
        mut read: impl FnMut() -> Option<Result<String, Failure>> + Send + 'static,
    ) -> Self {
        let (sender, lines) = unbounded();
        std::thread::spawn(move || {
            while let Some(text) = read() {
                let (done, wait) = mpsc::channel();
                // These fail only after the shell has exited.
                if sender.unbounded_send(InputLine { text, done }).is_err() || wait.recv().is_err() {
                    return;
                }
            }
        });
        Self { lines }
    }
}

/// Standard input as a script.
pub(super) fn script() -> Input {
    Input::from_thread(|| {
        let mut line = Vec::new();
        match std::io::stdin().lock().read_until(b'\n', &mut line) {
            Ok(0) => None,
            Ok(_) => Some(text(&line)),
            Err(e) => {
                logs::report(&Failure::error(format!("cannot read standard input: {e}")));
                None
            }
        }
    })
}

/// Decodes a script line. Invalid UTF-8 is rejected, because lossy decoding would change the key or value.
fn text(line: &[u8]) -> Result<String, Failure> {
    let invalid = |_| {
        let shown = String::from_utf8_lossy(line);
        Failure::new(
            Exit::Usage,
            format!("skipped a line that is not valid UTF-8 text: {}", Quoted(shown.trim_end())),
        )
    };
    text_file::decode(line).map(|text| text.trim_end().to_owned()).map_err(invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_utf8() {
        assert_eq!(text(b"put a \xc3\xa4 \r\n").expect("text"), "put a \u{e4}");
        assert!(text(b"put a \xe4\n").expect_err("Latin-1").message.contains("not valid UTF-8"));
    }
}
