//! Encoding and decoding of frames. A frame is one array of messages.

use super::Message;
use crate::codec::{Malformed, Reader, Wire, Writer, encode, skip};

/// Decodes a frame's messages one at a time, so that many short messages take no more memory than one.
pub(crate) struct Messages<'a> {
    reader: Reader<'a>,
    /// The number of unread messages. `None` until the array's header has been read.
    remaining: Option<usize>,
    /// A reader at the start of the most recent message, for `skip_unknown`.
    last: Option<Reader<'a>>,
    done: bool,
}

impl<'a> Messages<'a> {
    pub(crate) fn new(frame: &'a [u8]) -> Self {
        Self { reader: Reader::new(frame), remaining: None, last: None, done: false }
    }

    /// Resumes after a message that could not be decoded. Returns `false` if it is not valid CBOR, so that its end
    /// cannot be found.
    pub(crate) fn skip_unknown(&mut self) -> bool {
        let Some(last) = self.last.take() else { return false };
        self.reader = last;
        self.done = skip(&mut self.reader).is_err();
        !self.done
    }

    #[inline]
    fn read(&mut self) -> Result<Option<Message>, Malformed> {
        let remaining = match self.remaining {
            Some(remaining) => remaining,
            None => self.reader.array()?,
        };
        self.remaining = Some(remaining.saturating_sub(1));
        self.last = (remaining > 0).then(|| self.reader.clone());
        if remaining == 0 {
            self.done = true;
            return self.reader.end().map(|()| None);
        }
        Message::read(&mut self.reader).map(Some)
    }
}

impl Iterator for Messages<'_> {
    type Item = Result<Message, Malformed>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.done {
            return None;
        }
        let read = self.read();
        self.done |= read.is_err();
        read.transpose()
    }
}

/// Decodes the messages of a frame.
///
/// # Errors
/// [`Malformed`] if the bytes are not exactly one array of messages.
pub fn read_frame(bytes: &[u8]) -> Result<Vec<Message>, Malformed> {
    Messages::new(bytes).collect()
}

/// Encodes messages as one frame.
pub fn write_frame(messages: &[Message]) -> Vec<u8> {
    let mut w = Writer::new();
    w.array(messages.len());
    for message in messages {
        w.raw(&encode(message));
    }
    w.finish()
}

/// Reads only the protocol version of a frame that starts with a Hello. A peer with an unsupported version can then be
/// refused for that reason, even if the rest of its Hello cannot be decoded.
pub(crate) fn protocol_of(bytes: &[u8]) -> Option<u64> {
    let mut r = Reader::new(bytes);
    r.array().ok()?;
    r.array().ok()?;
    let is_hello = r.uint().ok()? == 0;
    r.array().ok()?;
    let version = r.uint().ok()?;
    is_hello.then_some(version)
}

/// Reads only the number of a request, from the start of its encoding. Returns `None` for any other message.
pub(crate) fn request_number(start: &[u8]) -> Option<u64> {
    let mut r = Reader::new(start);
    r.array().ok()?;
    let is_request = r.uint().ok()? == 30;
    r.uint().ok().filter(|_| is_request)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_found_in_a_hello_of_any_shape() {
        assert_eq!(protocol_of(&[0x81, 0x82, 0x00, 0x82, 0x09, 0x61, 0x78]), Some(9));
        assert_eq!(protocol_of(&[0x81, 0x82, 0x01, 0x82, 0x09, 0x61, 0x78]), None);
        assert_eq!(protocol_of(&[]), None);
    }

    #[test]
    fn finds_the_number_in_the_start_of_a_request() {
        let request =
            encode(&Message::Request { number: 300, op: crate::wire::Op::Status {}, patience: None });
        assert_eq!(request_number(&request[..request.len() - 1]), Some(300));
        assert_eq!(request_number(&encode(&Message::Cancel { number: 300 })), None);
        assert_eq!(request_number(&[]), None);
    }

    #[test]
    fn rejects_trailing_bytes_and_truncated_frames() {
        let all = [Message::Goodbye {}, Message::Pong { number: 1 }];
        let mut bytes = write_frame(&all);
        assert_eq!(read_frame(&bytes).unwrap(), all);
        bytes.push(0);
        assert!(read_frame(&bytes).is_err());
        assert!(read_frame(&bytes[..bytes.len() - 2]).is_err());
    }
}
