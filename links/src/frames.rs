//! Traits for reading and writing frames on a connection.

use std::future::Future;

use crate::goodbye::{CloseCode, Goodbye};

/// The result of reading from a connection.
#[derive(Debug, PartialEq, Eq)]
pub enum Incoming {
    /// A frame or a handshake message.
    Frame(Vec<u8>),
    /// The peer's goodbye: its code, if known, and a human-readable reason.
    Closed(Option<CloseCode>, String),
    /// The peer violated the protocol and should be sent this goodbye.
    Invalid(Goodbye),
    /// The connection ended without a goodbye, for this human-readable reason.
    Broken(String),
}

/// The read half of a connection.
pub trait FrameReader {
    /// Reads the next item. Anything other than a frame ends the stream.
    fn read(&mut self) -> impl Future<Output = Incoming>;

    /// Reads and discards input until the peer stops sending. The caller must apply a timeout.
    ///
    /// The peer may still be sending when the goodbye reaches it. Closing at that point could reset the connection and
    /// lose the goodbye.
    fn drain(&mut self) -> impl Future<Output = ()>;
}

/// The write half of a connection. Errors are human-readable messages.
pub trait FrameWriter {
    /// Writes a frame, which may stay buffered until the next flush.
    fn write(&mut self, frame: Vec<u8>) -> impl Future<Output = Result<(), String>>;

    /// Sends all buffered frames.
    fn flush(&mut self) -> impl Future<Output = Result<(), String>>;

    /// Sends all buffered frames and a goodbye, then closes the write half.
    fn close(&mut self, goodbye: &Goodbye) -> impl Future<Output = Result<(), String>>;
}
