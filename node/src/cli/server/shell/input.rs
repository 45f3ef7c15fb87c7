//! Lines of input. Reading them blocks, so a thread of its own does it, which reads the next line when the last one is done.

use std::io::BufRead;
use std::sync::mpsc;

use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, unbounded};

use crate::cli::failure::{Exit, Failure};
use crate::cli::output::logs;

/// A line, or why it is none, and the channel that reports when it is done.
pub(super) struct Typed {
    pub(super) text: Result<String, Failure>,
    pub(super) done: mpsc::Sender<()>,
}

/// Where lines come from.
pub(super) struct Input {
    lines: UnboundedReceiver<Typed>,
}

impl Input {
    /// The next line; `None` at the end.
    pub(super) async fn next(&mut self) -> Option<Typed> {
        self.lines.next().await
    }

    /// Lines from a function that is called on a thread of its own, until it has no more.
    pub(super) fn from_thread(
        mut read: impl FnMut() -> Option<Result<String, Failure>> + Send + 'static,
    ) -> Self {
        let (sender, lines) = unbounded();
        std::thread::spawn(move || {
            while let Some(text) = read() {
                let (done, wait) = mpsc::channel();
                // Both fail only where the shell has ended.
                if sender.unbounded_send(Typed { text, done }).is_err() || wait.recv().is_err() {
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

/// A line of a script. What is no text is refused: as anything else it would be another key, or another value.
fn text(line: &[u8]) -> Result<String, Failure> {
    let no_text = |_| {
        let shown = String::from_utf8_lossy(line);
        Failure::new(Exit::Usage, format!("this line is no UTF-8, and was not run: {}", shown.trim_end()))
    };
    str::from_utf8(line).map(|text| text.trim_end().to_owned()).map_err(no_text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_is_no_text_is_not_run() {
        assert_eq!(text(b"put a \xc3\xa4 \r\n").expect("text"), "put a \u{e4}");
        assert!(text(b"put a \xe4\n").expect_err("Latin-1").message.contains("no UTF-8"));
    }
}
