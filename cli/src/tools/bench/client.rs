//! One client's request loop.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::{FusedFuture, FutureExt};
use paxoskv::{Chosen, Cluster, Error, KeyVersion, NativeNode};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

use super::history::{Answer, Expected, Line, Writer};
use super::plan::{Call, Calls, Mode, Plan};
use super::report::{Kind, Report};

/// The delay after an immediate error, to avoid a busy loop.
const ERROR_BACKOFF: Duration = Duration::from_millis(20);

/// How long to wait for requests in flight at the end. A put that arrived after the bucket was dropped would create it
/// again.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Client {
    pub(super) number: u32,
    pub(super) node: NativeNode,
    pub(super) plan: Plan,
    pub(super) bucket: String,
    pub(super) timeout: Duration,
    /// The origin of all clients' timestamps.
    pub(super) start: Instant,
    /// When to stop sending requests.
    pub(super) end: Instant,
    /// Set to stop all clients early.
    pub(super) stop: watch::Sender<bool>,
    /// The number of finished requests, across all clients.
    pub(super) done: Arc<AtomicU64>,
    /// Shared by all clients, because its histograms take half a megabyte.
    pub(super) report: Arc<Mutex<Report>>,
    pub(super) history: Option<Writer>,
}

impl Client {
    pub(super) async fn run(self) {
        let mut calls = Calls::new(self.plan.clone(), self.number);
        let (mut stopped, end) = (self.stop.subscribe(), self.end);
        // Shared by all requests, since registering a timer for each would distort the measurement.
        let abandoned = async move {
            timeout_at(end, stopped.wait_for(|stopped| *stopped)).await.ok();
            sleep(DRAIN_TIMEOUT).await;
        };
        let mut abandoned = pin!(abandoned.fuse());
        while Instant::now() < self.end && !abandoned.is_terminated() && !*self.stop.borrow() {
            let call = calls.next();
            let called = Instant::now();
            let result = tokio::select! {
                biased;
                result = perform(self.node.cluster(), &call, &self.bucket, self.timeout) => {
                    result.inspect_err(|error| self.stop_if_full(error)).map_err(|error| error.to_string())
                }
                () = &mut abandoned => Err("pending at the end".into()),
            };
            let returned = Instant::now();
            self.done.fetch_add(1, Ordering::Relaxed);
            let failed = result.is_err();
            self.record(&call, returned - called, &result);
            if let Ok(answer) = &result {
                calls.observe(&call, answer.version());
            }
            if let Some(history) = &self.history {
                history.write(self.line(call, called, returned, result));
            }
            if failed && returned - called < ERROR_BACKOFF {
                sleep(ERROR_BACKOFF).await;
            }
        }
    }

    /// While the store is full, the application cannot write either.
    fn stop_if_full(&self, error: &Error) {
        if matches!(error, Error::StoreFull { .. }) {
            self.stop.send_replace(true);
            self.report.lock().unwrap_or_else(PoisonError::into_inner).store_full = Some(error.clone());
        }
    }

    fn record(&self, call: &Call, took: Duration, result: &Result<Answer, String>) {
        let mut report = self.report.lock().unwrap_or_else(PoisonError::into_inner);
        report.record(kind(call), took, result.as_ref().err().map(String::as_str));
        report.lost_swaps += u64::from(matches!(result, Ok(Answer { won: Some(false), .. })));
    }

    fn line(&self, call: Call, called: Instant, returned: Instant, result: Result<Answer, String>) -> Line {
        let (op, key, value, expected) = match call {
            Call::Put { key, value, .. } => ("put", key, Some(value), None),
            Call::Get { key } => ("get", key, None, None),
            Call::Erase { key, expected } => ("erase", key, None, expected),
            Call::Swap { key, value, expected } => ("swap", key, Some(value), Some(expected)),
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
            expected: expected.map(|KeyVersion { generation, revision }| Expected { generation, revision }),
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
        Call::Swap { .. } => Kind::Swap,
    }
}

async fn perform(cluster: &Cluster, call: &Call, bucket: &str, timeout: Duration) -> Result<Answer, Error> {
    match call {
        Call::Put { key, value, mode } => {
            let put = cluster.put(key, value).bucket(bucket).timeout(timeout);
            let put = match mode {
                Mode::Permanent => put,
                Mode::Erasable => put.erasable(),
                Mode::Mutable => put.mutable(),
            };
            Ok(Answer::found(Some(put.await?.found())))
        }
        Call::Get { key } => {
            Ok(Answer::found(cluster.get(key).bucket(bucket).timeout(timeout).await?.as_ref()))
        }
        Call::Erase { key, expected } => {
            let mut erase = cluster.erase(key).bucket(bucket).timeout(timeout);
            if let Some(version) = expected {
                erase = erase.if_version(*version);
            }
            Ok(Answer { erased: Some(erase.await?), ..Answer::default() })
        }
        Call::Swap { key, value, expected } => {
            let chosen = cluster.swap(key, *expected, value).bucket(bucket).timeout(timeout).await?;
            let won = Some(chosen.as_ref().is_some_and(Chosen::won));
            Ok(Answer { won, ..Answer::found(chosen.as_ref().map(Chosen::found)) })
        }
    }
}
