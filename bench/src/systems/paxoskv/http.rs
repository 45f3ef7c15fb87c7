//! A minimal HTTP/1.1 client. It shares the CPUs with the servers, so it does as little as possible.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, stream};
use serde::de::{DeserializeOwned, IgnoredAny};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Mutex;

use super::client::version_from_json;
use crate::load::{Client, RENEWALS_PER_TTL, TTL, Values, Version};

/// A connection that was idle for longer is replaced, because the server may have closed it.
const IDLE: Duration = Duration::from_secs(5);

const TEXT: &str = "Content-Type: text/plain\r\n";

/// One keep-alive connection, with one request at a time.
#[derive(Clone)]
pub(crate) struct Http {
    address: Arc<str>,
    /// The headers of every request.
    common: Arc<str>,
    /// Empty before the first request, and after one that failed or was cancelled.
    connection: Arc<Mutex<Option<Connection>>>,
    /// The lane of this client's swap IDs, and how many it has used.
    lane: u64,
    swaps: Arc<AtomicU64>,
    /// How many locks this client has requested.
    locks: Arc<AtomicU64>,
}

/// The response that grants a session or a lock.
#[derive(serde::Deserialize)]
pub(super) struct Grant {
    pub(super) session: String,
}

struct Connection {
    stream: TcpStream,
    buffer: Vec<u8>,
    used: Instant,
}

impl Http {
    pub(crate) fn new(address: &str, pass: Option<&str>) -> Self {
        let authorization = pass.map_or(String::new(), |pass| format!("Authorization: Bearer {pass}\r\n"));
        Self {
            address: address.into(),
            common: format!("Host: {address}\r\n{authorization}").into(),
            connection: Arc::default(),
            lane: fastrand::u64(..),
            swaps: Arc::default(),
            locks: Arc::default(),
        }
    }

    pub(super) fn next_swap_id(&self) -> String {
        format!("{:020x}.{}", self.lane, self.swaps.fetch_add(1, Ordering::Relaxed) + 1)
    }

    pub(super) fn next_lock_request(&self) -> u64 {
        self.locks.fetch_add(1, Ordering::Relaxed)
    }

    /// Reads a counter from `/metrics`.
    pub(super) async fn counter(&self, name: &str) -> Result<u64> {
        let find = |body: &str| {
            let value = body.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
            value.with_context(|| format!("there is no metric {name}"))
        };
        self.request("GET /metrics", "", "", find).await?.context("there are no metrics")
    }

    pub(crate) async fn json<T: DeserializeOwned>(&self, line: &str, headers: &str, body: &str) -> Result<T> {
        self.request(line, headers, body, |body| Ok(serde_json::from_str(body)?)).await?.context("status 404")
    }

    /// Sends a request on `count` new connections, and reads the response's lines that start with `prefix`. Both
    /// servers send a short event in one chunk, so chunk headers are just further lines.
    pub(crate) async fn streams(
        &self,
        count: usize,
        line: &str,
        body: &str,
        prefix: &'static str,
        read: fn(&str) -> Result<u64>,
    ) -> Result<Vec<Values>> {
        let (common, length, mut all) = (&self.common, body.len(), Vec::new());
        let request = format!("{line} HTTP/1.1\r\n{common}Content-Length: {length}\r\n\r\n{body}");
        for _ in 0..count {
            let mut connection = TcpStream::connect(&*self.address).await?;
            connection.write_all(request.as_bytes()).await?;
            let mut lines = BufReader::new(connection).lines();
            let status = lines.next_line().await?.unwrap_or_default();
            ensure!(status.starts_with("HTTP/1.1 200"), "a watch was refused: {status}");
            let values = stream::try_unfold(lines, move |mut lines| async move {
                while let Some(line) = lines.next_line().await? {
                    if line.starts_with(prefix) {
                        return Ok(Some((read(&line)?, lines)));
                    }
                }
                anyhow::Ok(None)
            });
            all.push(values.boxed());
        }
        Ok(all)
    }

    /// Reads the body of a success or a lost swap. Returns `None` for status 404, and fails for any other.
    pub(super) async fn request<T>(
        &self,
        line: &str,
        headers: &str,
        body: &str,
        read: impl FnOnce(&str) -> Result<T>,
    ) -> Result<Option<T>> {
        let mut slot = self.connection.lock().await;
        let used = Instant::now();
        let (mut stream, mut buffer) = match slot.take().filter(|open| used - open.used < IDLE) {
            Some(open) => (open.stream, open.buffer),
            None => (TcpStream::connect(&*self.address).await?, Vec::with_capacity(1024)),
        };
        let (host, common, length) = (&self.address, &self.common, body.len());
        buffer.clear();
        write!(buffer, "{line} HTTP/1.1\r\n{common}{headers}Content-Length: {length}\r\n\r\n{body}")?;
        stream.write_all(&buffer).await?;
        buffer.clear();
        let Response { status, body, closes } = loop {
            ensure!(stream.read_buf(&mut buffer).await? > 0, "{host} closed the connection");
            if let Some(response) = parse(&buffer)? {
                break response;
            }
        };
        ensure!(matches!(status, 200 | 201 | 204 | 404 | 412), "status {status}: {}", body.trim());
        let result = (status != 404).then(|| read(body)).transpose();
        *slot = (!closes).then_some(Connection { stream, buffer, used });
        result
    }

    async fn write(&self, key: &str, query: &str, headers: &str, value: &str) -> Result<Version> {
        // The quotes stop a key such as 12e34 from being read as a number.
        let line = ["PUT /v1/kv/%22", key, "%22", query].concat();
        self.request(&line, headers, value, version_from_json).await?.context("status 404")
    }
}

#[derive(Debug, PartialEq)]
struct Response<'a> {
    status: u16,
    body: &'a str,
    /// Whether the server closes the connection afterwards.
    closes: bool,
}

/// Returns `None` until the response is complete.
fn parse(bytes: &[u8]) -> Result<Option<Response<'_>>> {
    let mut headers = [httparse::EMPTY_HEADER; 24];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(head) = response.parse(bytes)? else { return Ok(None) };
    let header = |name| response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
    let length = match header("content-length") {
        None if response.code == Some(204) => 0,
        length => str::from_utf8(length.context("a response has no length")?.value)?.parse()?,
    };
    let Some(body) = bytes[head..].get(..length) else { return Ok(None) };
    let closes = header("connection").is_some_and(|header| header.value == b"close");
    Ok(Some(Response { status: response.code.unwrap_or(0), body: str::from_utf8(body)?, closes }))
}

impl Client for Http {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        self.write(key, "", TEXT, value).await.map(drop)
    }

    async fn get(&self, key: &str) -> Result<bool> {
        Ok(self.request(&format!("GET /v1/kv/%22{key}%22"), "", "", |_| Ok(())).await?.is_some())
    }

    async fn put_leased(&self, key: &str, value: &str) -> Result<()> {
        let Grant { session } =
            self.json(&format!("POST /v1/sessions?ttl={}s", TTL.as_secs()), "", "").await?;
        self.write(key, &format!("?session={session}"), TEXT, value).await?;
        let (client, renewal) = (self.clone(), format!("PUT /v1/sessions/{session}"));
        tokio::spawn(async move {
            while client.json::<IgnoredAny>(&renewal, "", "").await.is_ok() {
                tokio::time::sleep(TTL / RENEWALS_PER_TTL).await;
            }
        });
        Ok(())
    }

    async fn put_mutable(&self, key: &str, value: &str) -> Result<Version> {
        self.write(key, "?mutable", TEXT, value).await
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let headers = format!("{TEXT}If-Match: \"{}.{}\"\r\n", expected.generation, expected.revision);
        self.write(key, "", &headers, value).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_for_the_whole_response() {
        let response =
            b"HTTP/1.1 412 Precondition Failed\r\nconnection: close\r\nContent-Length: 2\r\n\r\n{}";
        assert!((0..response.len()).all(|length| parse(&response[..length]).unwrap().is_none()));
        assert_eq!(parse(response).unwrap(), Some(Response { status: 412, body: "{}", closes: true }));
        assert!(parse(b"HTTP/1.1 200 OK\r\n\r\n").is_err());
    }
}
