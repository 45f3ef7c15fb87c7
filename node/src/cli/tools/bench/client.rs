//! One client's request loop.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use paxoskv::{Cluster, Error, Generation, NativeNode, json};
use serde_json::Value as Json;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::history::{Answer, Line, Writer};
use super::plan::{Call, Calls, Plan};
use super::report::{Kind, Report};

/// The delay after an immediate error, to avoid a busy loop.
const ERROR_BACKOFF: Duration = Duration::from_millis(20);

pub(super) struct Client {
    pub(super) number: u32,
    pub(super) node: NativeNode,
    pub(super) plan: Plan,
    pub(super) timeout: Duration,
    /// The origin of all clients' timestamps.
    pub(super) start: Instant,
    /// When to stop sending requests.
    pub(super) end: Instant,
    /// When to abandon requests in flight.
    pub(super) drain_deadline: Instant,
    /// Set to stop the client early.
    pub(super) stopped: watch::Receiver<bool>,
    /// The number of finished requests, across all clients.
    pub(super) done: Arc<AtomicU64>,
    /// Shared by all clients, because its histograms take half a megabyte.
    pub(super) report: Arc<Mutex<Report>>,
    pub(super) history: Option<Writer>,
}

impl Client {
    pub(super) async fn run(mut self) {
        let mut calls = Calls::new(self.plan.clone(), self.number);
        while Instant::now() < self.end && !*self.stopped.borrow() {
            let call = calls.next();
            let called = Instant::now();
            let result = tokio::select! {
                result = perform(self.node.cluster(), &call, self.timeout) => result.map_err(|e| e.to_string()),
                () = sleep_until(self.drain_deadline) => Err("pending at the end".into()),
                _ = self.stopped.wait_for(|stopped| *stopped) => Err("pending at the end".into()),
            };
            let returned = Instant::now();
            self.done.fetch_add(1, Ordering::Relaxed);
            let failed = result.as_ref().err().cloned();
            self.record(&call, returned - called, failed.as_deref());
            if let Some(history) = &self.history {
                history.write(self.line(call, called, returned, result));
            }
            if failed.is_some() && returned - called < ERROR_BACKOFF {
                tokio::time::sleep(ERROR_BACKOFF).await;
            }
        }
    }

    fn record(&self, call: &Call, took: Duration, error: Option<&str>) {
        self.report.lock().unwrap_or_else(PoisonError::into_inner).record(kind(call), took, error);
    }

    fn line(&self, call: Call, called: Instant, returned: Instant, result: Result<Answer, String>) -> Line {
        let (op, key, value) = match call {
            Call::Put { key, value, .. } => ("put", key, Some(value)),
            Call::Get { key } => ("get", key, None),
            Call::Erase { key } => ("erase", key, None),
        };
        let nanoseconds = |at: Instant| u64::try_from((at - self.start).as_nanos()).unwrap_or(u64::MAX);
        let (ok, error) = match result {
            Ok(answer) => (Some(answer), None),
            Err(error) => (None, Some(error)),
        };
        Line {
            client: self.number,
            op,
            key,
            value,
            call_ns: nanoseconds(called),
            return_ns: nanoseconds(returned),
            ok,
            error,
        }
    }
}

fn kind(call: &Call) -> Kind {
    match call {
        Call::Put { .. } => Kind::Put,
        Call::Get { .. } => Kind::Get,
        Call::Erase { .. } => Kind::Erase,
    }
}

async fn perform(cluster: &Cluster, call: &Call, timeout: Duration) -> Result<Answer, Error> {
    let value = |cbor: &[u8], generation: Generation| Answer {
        value: json::from_cbor(cbor),
        generation: Some(generation),
        erased: None,
    };
    match call {
        Call::Put { key, value: put, erasable } => {
            let mut call = cluster.put(key, put).timeout(timeout);
            if *erasable {
                call = call.erasable();
            }
            let chosen = call.await?;
            Ok(value(chosen.cbor(), chosen.generation()))
        }
        Call::Get { key } => {
            let found = cluster.get(key).timeout(timeout).await?;
            Ok(found.map_or_else(Answer::default, |found| value(found.cbor(), found.generation())))
        }
        Call::Erase { key } => {
            let erased = cluster.erase(key).timeout(timeout).await?;
            Ok(Answer { value: Json::Null, generation: None, erased: Some(erased) })
        }
    }
}
