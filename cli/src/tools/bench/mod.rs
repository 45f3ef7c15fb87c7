//! `bench`: measures throughput and latency with closed-loop clients, each with one request in flight.
//!
//! | Module | Purpose |
//! |---|---|
//! | `bucket` | Creating and dropping the run's bucket |
//! | `client` | One client's request loop |
//! | `plan` | The workload: operations, keys and values |
//! | `history` | A log of requests, for linearizability checkers |
//! | `report` | Throughput and latency statistics |

mod bucket;
mod client;
mod history;
mod plan;
mod report;

use std::io::IsTerminal;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use indicatif::{ProgressBar, ProgressStyle};
use paxoskv::{Error, NativeNode};
use tokio::time::{Instant, timeout};

use crate::args::BenchArgs;
use crate::client::deadline::Deadline;
use crate::client::deadline::TIMEOUT;
use crate::client::identity::accepts;
use crate::client::{addresses, observer, oneshot};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::system::signals::{self, Signals};
use bucket::Bucket;
use client::Client;
use history::History;
use plan::Plan;
use report::Report;

/// The connect timeout for probing local ports.
const PROBE_TIMEOUT: Duration = Duration::from_millis(300);

/// Runs the benchmark.
pub(crate) async fn run(args: BenchArgs) -> Result<(), Failure> {
    let plan = Plan::new(&args)?;
    let history = args.history.as_deref().map(History::create).transpose()?;
    let nodes = connect(&args, args.call.timeout.unwrap_or(TIMEOUT)).await?;
    let cluster = nodes.first().ok_or_else(|| Failure::error("there is no address to connect to"))?.cluster();
    let mut signals = signals::listen()?;
    let bucket = Bucket::choose(&args)?;
    let measured = match bucket.create(cluster).await {
        Ok(()) => measure(&args, &nodes, &bucket.name, plan, history, &mut signals).await,
        Err(failure) => Err(failure),
    };
    // Even a creation that has failed may have taken effect.
    let cleaned = bucket.clean_up(cluster).await;
    timeout(Duration::from_secs(1), join_all(nodes.iter().map(|node| node.leave()))).await.ok();
    cleaned.and(measured)
}

/// Runs the clients, and prints their results.
async fn measure(
    args: &BenchArgs,
    nodes: &[NativeNode],
    bucket: &str,
    plan: Plan,
    history: Option<History>,
    signals: &mut Signals,
) -> Result<(), Failure> {
    let done = Arc::new(AtomicU64::new(0));
    let report = Arc::new(Mutex::new(Report::default()));
    let start = Instant::now();
    let end = start + Duration::from_secs_f64(args.seconds);
    let (stop, _) = tokio::sync::watch::channel(false);
    let clients = (0..args.clients).zip(nodes.iter().cycle()).map(|(number, node)| {
        let client = Client {
            number,
            node: node.clone(),
            plan: plan.clone(),
            bucket: bucket.to_owned(),
            timeout: args.call.timeout.unwrap_or(TIMEOUT),
            start,
            end,
            stop: stop.clone(),
            done: done.clone(),
            report: report.clone(),
            history: history.as_ref().map(History::writer),
        };
        tokio::spawn(client.run())
    });
    let clients: Vec<_> = clients.collect();
    let bar = tokio::spawn(progress(args.seconds, done));
    let mut all = std::pin::pin!(join_all(clients));
    let ends = tokio::select! {
        ends = &mut all => ends,
        // Ctrl-C stops the run early and reports the results so far.
        _ = signals.next() => {
            stop.send_replace(true);
            all.await
        }
    };
    let took = start.elapsed().min(end - start);
    bar.abort();
    // The task drops the bar when it is aborted, which clears the line.
    bar.await.ok();

    for end in ends {
        end.map_err(|e| Failure::error(format!("a client failed: {e}")))?;
    }
    if let Some(history) = history {
        history.finish()?;
    }
    let report = report.lock().unwrap_or_else(PoisonError::into_inner);
    output::line(&report.render(took, args.clients, args.call.json))?;
    report.failure().map_or(Ok(()), Err)
}

/// Starts observers, spread over the addresses. Each discovers the other nodes after it joins.
async fn connect(args: &BenchArgs, limit: Duration) -> Result<Vec<NativeNode>, Failure> {
    let secret = oneshot::read_secret(&args.connection).await?;
    let mut addresses =
        addresses::find(&args.connection, &secret, Deadline::after(Some(limit))).await.preferred();
    let by_ticket = args.connection.at.is_empty() && args.connection.ticket.is_some();
    if args.connection.at.is_empty() && !by_ticket {
        let answers = join_all(addresses.iter().map(|address| accepts(address, PROBE_TIMEOUT))).await;
        let mut listening = answers.into_iter();
        let all = addresses.clone();
        addresses.retain(|_| listening.next().unwrap_or(false));
        if addresses.is_empty() {
            return Err(Failure::new(
                Exit::Unavailable,
                format!(
                    "no node is listening on {}; start a cluster, or give its addresses with --at",
                    all.join(", ")
                ),
            ));
        }
    }
    let count = args.clients.min(args.connections) as usize;
    let nodes = addresses.iter().cycle().take(count).map(async |address| {
        // Some of a ticket's addresses may be unreachable, and multiaddrs among the peers have not been probed.
        let is_unsure = by_ticket || args.connection.at.is_empty() && address.starts_with('/');
        let at = if is_unsure { &addresses } else { std::slice::from_ref(address) };
        let node = observer::start(&args.connection, secret.clone(), at).await?;
        let connected = tokio::select! {
            status = node.cluster().status().timeout(limit) => status.map(drop).map_err(Failure::from),
            refused = node.cluster().refused() => Err(refused.into()),
        };
        match connected {
            Ok(()) => Ok(node),
            Err(failure) if failure.exit == Exit::Unavailable => {
                Err(oneshot::explain(&node, failure, at).await)
            }
            Err(failure) => Err(failure),
        }
    });
    let nodes = try_join_all(nodes).await?;
    // Each observer joined at one address, so none of them can notice this.
    let mut ids = nodes.iter().filter_map(|node| node.cluster().id());
    if ids.next().is_some_and(|first| ids.any(|id| id != first)) {
        let why = "the addresses lead to different clusters; give --at the nodes of only one".into();
        return Err(Error::Refused { why }.into());
    }
    Ok(nodes)
}

/// A progress bar on standard error, if that is a terminal.
async fn progress(seconds: f64, done: Arc<AtomicU64>) {
    if !std::io::stderr().is_terminal() {
        return;
    }
    const STEP: Duration = Duration::from_millis(200);
    let bar = ProgressBar::new((seconds * 1000.0) as u64);
    if let Ok(style) = ProgressStyle::with_template("{wide_bar} {msg}") {
        bar.set_style(style);
    }
    let (start, mut before) = (Instant::now(), 0);
    loop {
        tokio::time::sleep(STEP).await;
        let now = done.load(Ordering::Relaxed);
        bar.set_position(u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX));
        bar.set_message(format!("{:.0} requests/s", (now - before) as f64 / STEP.as_secs_f64()));
        before = now;
    }
}
