//! A client for HTTP, of one request at a time.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::Value as Json;

/// What a server has answered.
#[derive(Debug)]
pub struct Answer {
    /// Its status.
    pub status: u16,
    /// Its headers, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// Its body.
    pub body: Vec<u8>,
}

impl Answer {
    /// The body as JSON.
    ///
    /// # Panics
    ///
    /// If it is none.
    pub fn json(&self) -> Json {
        serde_json::from_slice(&self.body).unwrap_or_else(|e| panic!("{e}: {self:?}"))
    }

    /// The answer, whose status has to be this.
    ///
    /// # Panics
    ///
    /// If it is another one.
    pub fn is(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", String::from_utf8_lossy(&self.body));
        self
    }

    /// A header.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(of, _)| of == name).map(|(_, value)| value.as_str())
    }
}

/// Sends a request, like `PUT /v1/kv/a`, and gives the lines of the answer as they come. The server's address is the host, unless there is
/// a header that says otherwise.
///
/// # Panics
///
/// If there is no server.
pub fn send(address: &str, request: &str, headers: &[(&str, &str)], body: &[u8]) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(address).unwrap_or_else(|e| panic!("{address}: {e}"));
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap_or_else(|e| panic!("{e}"));
    let mut head = format!("{request} HTTP/1.1\r\ncontent-length: {}\r\n", body.len());
    if headers.iter().all(|(name, _)| *name != "host") {
        head += &format!("host: {address}\r\n");
    }
    if headers.iter().all(|(name, _)| *name != "connection") {
        head += "connection: close\r\n";
    }
    headers.iter().for_each(|(name, value)| head += &format!("{name}: {value}\r\n"));
    let sent = stream.write_all(&[head.as_bytes(), b"\r\n", body].concat());
    sent.unwrap_or_else(|e| panic!("{request}: {e}"));
    BufReader::new(stream)
}

/// Sends a request and reads the answer.
///
/// # Panics
///
/// If there is none.
#[must_use]
pub fn ask(address: &str, request: &str, headers: &[(&str, &str)], body: &[u8]) -> Answer {
    let mut reader = send(address, request, headers, body);
    let mut answer = head(&mut reader, request);
    reader.read_to_end(&mut answer.body).unwrap_or_else(|e| panic!("{request}: {e}"));
    answer
}

/// Reads the status and the headers of the response to `request`.
///
/// # Panics
///
/// If there is no response.
pub fn head(reader: &mut impl BufRead, request: &str) -> Answer {
    let mut line = || {
        let mut line = String::new();
        reader.read_line(&mut line).unwrap_or_else(|e| panic!("{request}: {e}"));
        line.trim_end().to_owned()
    };
    let status = line().split(' ').nth(1).and_then(|status| status.parse().ok());
    let mut headers = Vec::new();
    while let Some((name, value)) = line().split_once(": ") {
        headers.push((name.to_lowercase(), value.to_owned()));
    }
    Answer { status: status.unwrap_or_else(|| panic!("{request}: no status")), headers, body: Vec::new() }
}

/// Reads the next server-sent event, and returns its ID and its JSON data.
///
/// # Panics
///
/// If the stream ends first, or the data is not JSON.
pub fn next_event(events: &mut impl BufRead) -> (String, Json) {
    let mut id = String::new();
    for line in events.lines() {
        let line = line.unwrap_or_else(|e| panic!("no event: {e}"));
        if let Some(of) = line.strip_prefix("id: ") {
            id = of.to_owned();
        } else if let Some(data) = line.strip_prefix("data: ") {
            return (id, serde_json::from_str(data).unwrap_or_else(|e| panic!("{e}: {data}")));
        }
    }
    panic!("the stream has ended");
}
