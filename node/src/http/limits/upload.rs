//! Receives request bodies, and limits the memory that they take until their requests are answered.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream, Bytes, HttpBody};
use axum::http::{StatusCode, Version};
use futures::StreamExt;
use paxoskv_transport_ws::capacity::{Eviction, Queue, ThrottledLog};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::http::problem::Problem;

/// The time limit for receiving a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Bodies of up to this many bytes are limited only in number, so that large ones cannot block them.
const SMALL: usize = 16 << 10;

/// An upload that takes this long for `SMALL` bytes gives way to one that waits.
const STALL: Duration = Duration::from_secs(1);

/// A waiting upload looks for a stalled one at this interval, `ROUNDS` times.
const ROUND: Duration = Duration::from_millis(100);
const ROUNDS: usize = 50;

/// A body's share of the limit. Keep it for as long as the value.
#[derive(Default)]
pub(in crate::http) struct Reserved(Vec<OwnedSemaphorePermit>);

pub(in crate::http) struct Uploads {
    max_value: usize,
    /// JSON can be longer than its CBOR encoding. The exact limit is checked later, on the CBOR.
    max_body: usize,
    /// One permit for each byte.
    free: Arc<Semaphore>,
    /// The unfinished uploads that hold permits, in the order of their last progress.
    receiving: Queue,
    log: ThrottledLog,
}

impl Uploads {
    pub(in crate::http) fn new(max_value: usize, memory: u64) -> Self {
        let max_body = max_value.saturating_mul(4);
        let free = Arc::new(Semaphore::new(((memory / 32).min(64 << 20) as usize).max(max_body)));
        Self { max_value, max_body, free, receiving: Queue::default(), log: ThrottledLog::default() }
    }

    pub(in crate::http) async fn receive(
        &self,
        version: Version,
        body: Body,
    ) -> Result<(Bytes, Reserved), Problem> {
        // An HTTP/2 stream that waits uses up the flow-control window of the uploads that it waits for.
        let rounds = if version == Version::HTTP_2 { 1 } else { ROUNDS };
        let length = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        let mut chunks = body.into_data_stream();
        let received = timeout(BODY_TIMEOUT, async {
            let read = self.read(&mut chunks, length, rounds).await;
            if read.is_err() {
                discard(chunks, self.max_body).await;
            }
            read
        });
        let late =
            |_| Problem::new(StatusCode::REQUEST_TIMEOUT, "Timeout", "timed out reading the request body");
        received.await.map_err(late)?
    }

    /// `length` is the announced length, or 0.
    async fn read(
        &self,
        chunks: &mut BodyDataStream,
        length: usize,
        rounds: usize,
    ) -> Result<(Bytes, Reserved), Problem> {
        let (mut bytes, mut reserved, mut capacity) = (Vec::new(), Reserved::default(), SMALL);
        let (eviction, mut place, mut chunk) = (Eviction::default(), None, Bytes::new());
        loop {
            let (before, after) = (bytes.len(), bytes.len() + chunk.len());
            if after.max(length) > self.max_body {
                return Err(self.unreadable("length limit exceeded"));
            }
            if after.max(length) > capacity {
                let wanted = if after <= length { length } else { (2 * after).min(self.max_body) };
                // Uploads that waited long while they held permits would block each other.
                let rounds = if reserved.0.is_empty() { rounds } else { 1 };
                reserved.0.push(self.reserve(wanted - capacity, rounds).await?);
                capacity = wanted;
                bytes.reserve_exact(capacity - before);
            }
            if capacity > SMALL && (place.is_none() || after / SMALL > before / SMALL) {
                place = Some(self.receiving.enter(1, &eviction));
            }
            bytes.extend_from_slice(&std::mem::take(&mut chunk));
            chunk = tokio::select! {
                biased;
                next = chunks.next() => match next {
                    Some(next) => next.map_err(|error| self.unreadable(&error.to_string()))?,
                    None => return Ok((bytes.into(), reserved)),
                },
                () = eviction.wait() => return Err(self.overloaded()),
            };
        }
    }

    async fn reserve(&self, bytes: usize, rounds: usize) -> Result<OwnedSemaphorePermit, Problem> {
        let mut acquired = pin!(Arc::clone(&self.free).acquire_many_owned(bytes as u32));
        for round in 0..rounds {
            if round > 0 || self.free.available_permits() < bytes {
                while self.receiving.evict(STALL) {}
            }
            if let Ok(permit) = timeout(ROUND, &mut acquired).await {
                return permit.map_err(|_| self.overloaded());
            }
        }
        Err(self.overloaded())
    }

    fn overloaded(&self) -> Problem {
        self.log.warn("overloaded: refused a request at the limit on bytes of uploads");
        let why = "this node is at its limit on bytes of uploads: retry later, or use another node";
        Problem::new(StatusCode::TOO_MANY_REQUESTS, "Overloaded", why)
    }

    fn unreadable(&self, error: &str) -> Problem {
        let why =
            format!("the value is unreadable or exceeds the limit of {} bytes: {error}", self.max_value);
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "TooLarge", why)
    }
}

/// Reads on for up to `limit` bytes. A client that is still sending would see a reset instead of the refusal.
async fn discard(mut chunks: BodyDataStream, mut limit: usize) {
    while let Ok(Some(Ok(chunk))) = timeout(STALL, chunks.next()).await
        && let Some(left) = limit.checked_sub(chunk.len())
    {
        limit = left;
    }
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn bodies_count_until_they_are_answered_and_stalled_ones_give_way() {
        let uploads = Uploads::new(25_000, 0);
        let send =
            async |body| uploads.receive(Version::HTTP_11, body).await.map_err(|problem| problem.code());
        let whole = |length| send(Body::from(vec![0; length]));
        let stalled = stream::iter([Ok::<_, std::io::Error>(vec![0; 60_000])]).chain(stream::pending());
        let (stalled, held) = futures::join!(send(Body::from_stream(stalled)), whole(100_000));
        assert_eq!((stalled.err(), held.is_ok()), (Some("Overloaded"), true));
        assert_eq!(whole(100_000).await.err(), Some("Overloaded"));
        assert_eq!(whole(SMALL).await.err(), None);
        drop(held);
        assert_eq!(whole(100_000).await.err(), None);
        assert_eq!(whole(100_001).await.err(), Some("TooLarge"));
    }
}
