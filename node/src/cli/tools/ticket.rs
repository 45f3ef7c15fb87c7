//! Prints tickets.

use std::io::IsTerminal;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fast_qr::QRBuilder;
use paxoskv::pass::Pass;
use paxoskv::ticket::{MAX_LEN, Ticket};
use paxoskv::{NativeNode, Secret};

use crate::cli::args::{PassArgs, Reach, TicketArgs};
use crate::cli::client::deadline::TIMEOUT;
use crate::cli::client::oneshot;
use crate::cli::failure::{Exit, Failure};
use crate::cli::output::{self, logs};

/// How many addresses a ticket carries; more of them make the QR code larger than they help.
const MAX_ADDRESSES: usize = 8;

/// How long a goodbye may take.
const GOODBYE: Duration = Duration::from_millis(500);

/// Asks a node what a new one must know, and prints it.
pub(crate) async fn run(args: TicketArgs) -> Result<Exit, Failure> {
    let TicketArgs { reach, timeout, pass, .. } = args;
    if let Some(pass) = pass_of(pass)? {
        let secret = oneshot::secret_of(&reach).await?.ok_or_else(|| {
            Failure::new(Exit::Usage, "a pass is signed with the cluster's secret: say where that is with --secret-file; without a secret nobody needs a pass")
        })?;
        output::line(&pass.sign(&secret))?;
        return Ok(Exit::Done);
    }
    let addresses = oneshot::addresses(&reach);
    let secret = oneshot::secret_of(&reach).await?;
    let node = oneshot::observer_with(&reach, secret.clone(), &addresses).await?;
    let made = tokio::select! {
        made = make(&node, &reach, secret.as_ref(), timeout.unwrap_or(TIMEOUT)) => made,
        refused = node.cluster().refused() => Err(refused.into()),
    };
    let made = match made {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&node, failure, &addresses).await)
        }
        made => made,
    };
    tokio::time::timeout(GOODBYE, node.leave()).await.ok();
    print(&text(&made?)?)?;
    Ok(Exit::Done)
}

/// The pass that is asked for, if it is one.
fn pass_of(args: PassArgs) -> Result<Option<Pass>, Failure> {
    let PassArgs { read_only, mut prefix, bucket, good_for } = args;
    if !read_only && prefix.is_empty() && bucket.is_none() && good_for.is_none() {
        return Ok(None);
    }
    if prefix.is_empty() && bucket.is_some() {
        prefix.push(String::new()); // all names, of that bucket alone
    }
    let until = good_for.map(|time| {
        let until = SystemTime::now().checked_add(time).and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        until
            .map(|at| at.as_secs())
            .ok_or_else(|| Failure::new(Exit::Usage, "--for is later than clocks can tell"))
    });
    let bucket = bucket.unwrap_or_default();
    Ok(Some(Pass { write: !read_only, bucket, prefixes: prefix, until: until.transpose()? }))
}

/// A ticket as text, which may not be too long.
pub(crate) fn text(ticket: &Ticket) -> Result<String, Failure> {
    let text = ticket.to_string();
    if text.len() > MAX_LEN {
        return Err(Failure::error("the ticket would be too long: shorten the secret or the cluster's name"));
    }
    Ok(text)
}

/// Prints a ticket, and its QR code in a terminal.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    output::line(text)?;
    if std::io::stdout().is_terminal() {
        match QRBuilder::new(text).build() {
            Ok(code) => output::line(&code.to_str())?,
            Err(_) => logs::print_now("the ticket is too long for a QR code"),
        }
    }
    Ok(())
}

/// Asks a node what a new one must know.
async fn make(
    node: &NativeNode,
    reach: &Reach,
    secret: Option<&Secret>,
    timeout: Duration,
) -> Result<Ticket, Failure> {
    let status = node.cluster().status().timeout(timeout).await?;
    let cluster_size = u8::try_from(status.cluster_size)
        .map_err(|_| Failure::error("the node tells of a cluster that is larger than one can be"))?;
    let mut addresses = of_use(node.known_addresses());
    if addresses.is_empty() {
        addresses = of_use(reach.at.clone());
    }
    if addresses.is_empty() {
        let message = "the cluster's nodes do not tell where they can be reached: say where one is with --at";
        return Err(Failure::error(message));
    }
    let secret = secret.map(|secret| secret.reveal().to_vec());
    Ok(Ticket { cluster: status.cluster, cluster_size, addresses, secret })
}

/// Those of the addresses that others can use. Those of one machine alone are of use where there are no others, which is on that
/// machine.
pub(crate) fn of_use(mut addresses: Vec<String>) -> Vec<String> {
    if !addresses.iter().all(|address| is_loopback(address)) {
        addresses.retain(|address| !is_loopback(address));
    }
    addresses.truncate(MAX_ADDRESSES);
    addresses
}

/// Whether an address is of use on its own machine alone.
pub(crate) fn is_loopback(address: &str) -> bool {
    let starts = ["127.", "localhost:", "[::1]:", "ws://127.", "ws://localhost", "/ip4/127.", "/ip6/::1/"];
    starts.iter().any(|start| address.starts_with(start))
}
