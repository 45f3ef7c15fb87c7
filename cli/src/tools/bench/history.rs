//! Records every request and its result as JSON lines, for linearizability checkers.
//!
//! A failed request (`"ok":null`) may take effect at any time after it was sent, even after `return_ns`. This includes
//! puts that timed out or were in flight when the run ended. A vacant key is `"ok":{"value":null,"generation":null}`.
//!
//! | Member | Meaning |
//! |---|---|
//! | `client`, `op`, `key`, `value` | The request; `op` is `put`, `get`, `erase` or `swap` |
//! | `expected` | `generation` and `revision`, for a swap or a conditional erase |
//! | `call_ns`, `return_ns` | Nanoseconds since the start of the run |
//! | `ok` | `value` and `generation`; `revision` for a mutable key, `won` for a swap, `erased` for an erase |
//! | `error` | Set if `ok` is `null` |
//!
//! A swap expects the version that its client saw last. A client that knows none sends a put instead. Without `--keys`,
//! clients use separate keys, so their swaps do not conflict.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread::JoinHandle;

use paxoskv::json::ordered::Json;
use paxoskv::{Found, Generation, KeyVersion};
use serde::Serialize;

use crate::failure::Failure;

/// One request and its result.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Line {
    pub(super) client: u32,
    pub(super) op: &'static str,
    pub(super) key: String,
    /// The value of a put or a swap.
    pub(super) value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expected: Option<Expected>,
    /// Nanoseconds since the start of the run, on a monotonic clock that all clients share.
    pub(super) call_ns: u64,
    pub(super) return_ns: u64,
    pub(super) ok: Option<Answer>,
    pub(super) error: Option<String>,
}

/// The version that a swap or a conditional erase names.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Expected {
    pub(super) generation: Generation,
    pub(super) revision: u64,
}

/// The result of a successful request.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Answer {
    pub(super) value: Json,
    pub(super) generation: Option<Generation>,
    /// Only for a mutable entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) revision: Option<u64>,
    /// For a swap, whether it took effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) won: Option<bool>,
    /// For an erase, whether there was a value; for a conditional one, whether it won.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) erased: Option<bool>,
}

impl Answer {
    pub(super) fn found(found: Option<&Found>) -> Self {
        Self {
            value: found.map_or(Json::Null, |found| Json::from_cbor(found.cbor())),
            generation: found.map(Found::generation),
            revision: found.and_then(Found::revision),
            ..Self::default()
        }
    }

    pub(super) fn version(&self) -> Option<KeyVersion> {
        Some(KeyVersion { generation: self.generation?, revision: self.revision.unwrap_or(0) })
    }
}

/// The history file. A dedicated thread writes it, so that clients never wait for the disk.
pub(super) struct History {
    lines: mpsc::Sender<Line>,
    thread: JoinHandle<io::Result<()>>,
    path: PathBuf,
}

/// A client's handle for appending lines.
pub(super) struct Writer(mpsc::Sender<Line>);

impl Writer {
    pub(super) fn write(&self, line: Line) {
        // If the thread has failed, `finish` reports it.
        self.0.send(line).ok();
    }
}

impl History {
    pub(super) fn create(path: &Path) -> Result<Self, Failure> {
        let file = File::create(path).map_err(|e| failed(path, &e))?;
        let (lines, received) = mpsc::channel();
        let thread = std::thread::spawn(move || write(file, received));
        Ok(Self { lines, thread, path: path.to_path_buf() })
    }

    pub(super) fn writer(&self) -> Writer {
        Writer(self.lines.clone())
    }

    /// Writes the remaining lines, once all writers are dropped.
    pub(super) fn finish(self) -> Result<(), Failure> {
        drop(self.lines);
        let written = self.thread.join().unwrap_or_else(|_| Err(io::Error::other("the writer panicked")));
        written.map_err(|e| failed(&self.path, &e))
    }
}

fn write(file: File, lines: mpsc::Receiver<Line>) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    for line in lines {
        serde_json::to_writer(&mut out, &line)?;
        out.write_all(b"\n")?;
    }
    out.flush()
}

fn failed(path: &Path, error: &io::Error) -> Failure {
    Failure::error(format!("cannot write the history to {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_format_is_stable() {
        let answer =
            Answer { value: "v".into(), generation: Some(Generation::default()), ..Answer::default() };
        let line = Line {
            client: 3,
            op: "put",
            key: "k".into(),
            value: Some("v".into()),
            expected: None,
            call_ns: 1,
            return_ns: 2,
            ok: Some(answer),
            error: None,
        };
        let expected = concat!(
            r#"{"client":3,"op":"put","key":"k","value":"v","call_ns":1,"return_ns":2,"#,
            r#""ok":{"value":"v","generation":0},"error":null}"#
        );
        assert_eq!(serde_json::to_string(&line).unwrap(), expected);
    }

    #[test]
    fn finish_writes_all_lines() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("history");
        let history = History::create(&path).unwrap();
        let writer = history.writer();
        for n in 0..100 {
            writer.write(Line {
                client: n,
                op: "get",
                key: "k".into(),
                value: None,
                expected: None,
                call_ns: 0,
                return_ns: 0,
                ok: Some(Answer::default()),
                error: None,
            });
        }
        drop(writer);
        history.finish().unwrap();
        let text = std::fs::read_to_string(path).unwrap();
        assert_eq!(text.lines().count(), 100);
        assert!(text.lines().all(|line| line.contains(r#""ok":{"value":null,"generation":null}"#)));
    }
}
