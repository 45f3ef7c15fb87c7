//! One-shot commands: join as an observer, run one operation and leave.

use std::cell::Cell;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use paxoskv::codec::Escaped;
use paxoskv::{Effect, Error, NativeNode, Secret, Settings};

use super::deadline::{Deadline, TIMEOUT};
use super::unreachable::Unreachable;
use super::value::Dash;
use super::{addresses, observer, operation};
use crate::args::{ConnectionArgs, Operation};
use crate::failure::{Exit, Failure};
use crate::output::logs;
use crate::system::secret;
use crate::system::signals::{self, Signals};

/// How long a watch waits for a connection before it prints a notice.
const NOTICE_AFTER: Duration = Duration::from_secs(10);

/// How long to wait for a refusal to become final. Until then, another node might accept this one.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);

/// The goodbye is sent at once. A command holds no session, so it need not wait for a frozen seat to confirm it.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(1);

/// The kernel does not close a QUIC connection when its process exits, so that needs time for a reply.
const LIBP2P_LEAVE_TIMEOUT: Duration = Duration::from_millis(10);

/// Connects, runs the operation and prints its result.
pub(crate) async fn run(operation: Operation, connection: ConnectionArgs) -> Result<Exit, Failure> {
    let timeout = match &operation {
        Operation::Watch(_) | Operation::Backup(_) => operation.timeout(),
        _ => Some(operation.timeout().unwrap_or(TIMEOUT)),
    };
    // Only a watch treats a signal as a successful exit.
    let mut signals = match &operation {
        Operation::Watch(_) => Some(signals::listen()?),
        _ => None,
    };
    operation::check(&operation)?;
    let input = operation::read_input(&operation, Dash::StandardInput).await?;
    let (size, deadline) = (input.size(), Deadline::after(timeout));
    let (node, addresses) = connect(&connection, deadline).await?;
    let unconnected = Cell::new(matches!(operation, Operation::Watch(_)));
    let done = tokio::select! {
        done = operation::run(node.cluster(), &operation, input, deadline) => match done {
            // The watch timed out before it connected to a seat.
            Ok(()) if unconnected.get() => Err(Error::timeout(Effect::None).into()),
            done => done,
        },
        refused = node.cluster().refused() => Err(refused.into()),
        () = next_signal(&mut signals) => Ok(()),
        () = track_first_connection(&node, &unconnected, &addresses) => Ok(()),
    };
    let done = match done {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(mention_size(explain(&node, failure, &addresses).await, size))
        }
        done => done,
    };
    let has_libp2p = addresses.iter().any(|address| address.starts_with('/'));
    let limit = if has_libp2p { LIBP2P_LEAVE_TIMEOUT } else { LEAVE_TIMEOUT };
    tokio::time::timeout(limit, node.leave()).await.ok();
    done.map(|()| Exit::Done)
}

/// A seat cannot refuse a value that exceeds its frames. It closes the link, so the call only times out.
fn mention_size(mut failure: Failure, bytes: usize) -> Failure {
    if bytes > Settings::default().max_value {
        failure.message += &format!("; check that --max-value allows {bytes} bytes at every seat");
    }
    failure
}

/// Clears `unconnected` once a seat is connected, and prints a notice if that is slow. Never returns.
async fn track_first_connection(node: &NativeNode, unconnected: &Cell<bool>, addresses: &[String]) {
    if unconnected.get() {
        let mut statuses = node.cluster().statuses();
        let mut connected =
            pin!(async { while statuses.next().await.is_some_and(|status| status.up() == 0) {} });
        if tokio::time::timeout(NOTICE_AFTER, &mut connected).await.is_err() {
            let why = match node.tls_failure() {
                Some(why) => why,
                None => Unreachable::examine(addresses).await.to_string(),
            };
            logs::print(format!("waiting: {}\n", Escaped(&why)));
            connected.await;
        }
        unconnected.set(false);
    }
    std::future::pending().await
}

/// Waits for the next signal, or forever if no handlers are installed.
async fn next_signal(signals: &mut Option<Signals>) {
    match signals {
        Some(signals) => {
            signals.next().await;
        }
        None => std::future::pending().await,
    }
}

/// Reads the secret from `--ticket` or `--secret-file`.
pub(crate) async fn read_secret(connection: &ConnectionArgs) -> Result<Option<Secret>, Failure> {
    match &connection.ticket {
        Some(given) => Ok(given.secret()),
        None => secret::read(connection.secret_file.as_deref()).await,
    }
}

/// Starts an observer, and returns it with the addresses at which it joins.
pub(crate) async fn connect(
    connection: &ConnectionArgs,
    deadline: Deadline,
) -> Result<(NativeNode, Vec<String>), Failure> {
    let secret = deadline.limit(read_secret(connection)).await?;
    let addresses = addresses::find(connection, &secret, deadline).await.preferred();
    let node = deadline.limit(observer::start(connection, secret, &addresses)).await?;
    Ok((node, addresses))
}

/// Refines an `Unavailable` failure: the cluster has no quorum, no node answers, or the nodes refuse this one.
pub(crate) async fn explain(node: &NativeNode, failure: Failure, addresses: &[String]) -> Failure {
    let probe = node.cluster().status().timeout(Duration::from_millis(1));
    match probe.await {
        Err(Error::NoQuorum { connected: 0, .. }) => {}
        // A refusal fails all pending requests, including this probe.
        Err(refused @ Error::Refused { .. }) => return refused.into(),
        _ => return failure,
    }
    if let Some(message) = node.tls_failure() {
        return Failure { message, code: "NoQuorum", ..failure };
    }
    let unreachable = Unreachable::examine(addresses).await;
    if unreachable.may_refuse()
        && let Ok(refused) = tokio::time::timeout(REFUSAL_TIMEOUT, node.cluster().refused()).await
    {
        return refused.into();
    }
    // A handshake may have failed during the probes.
    let message = node.tls_failure().unwrap_or_else(|| unreachable.to_string());
    Failure { message, code: "NoQuorum", ..failure }
}
