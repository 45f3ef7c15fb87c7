//! Looks for what keeps a node of this machine from working, or makes it slow.

mod disk;
mod nodes;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use paxoskv::{Seat, data_folder};
use serde_json::json;
use tokio::net::TcpListener;

use super::ticket;
use crate::cli::args::CheckArgs;
use crate::cli::client::oneshot;
use crate::cli::failure::{Exit, Failure};
use crate::cli::output;
use crate::cli::system::secret;

/// What came of one check: what was found, or what is wrong and what to do.
type Found = Result<String, String>;

/// Checks the disk, the cluster's nodes, the port for a node of this machine, and the secret.
pub(crate) async fn run(args: CheckArgs) -> Result<Exit, Failure> {
    let file = args.reach.secret_file.as_deref();
    let (secret, weakness) = match file {
        Some(file) => {
            let (secret, weakness) = secret::inspect(file).await?;
            (Some(secret), weakness)
        }
        None => (oneshot::secret_of(&args.reach).await?, None),
    };
    let mut findings = vec![("disk".to_owned(), disk::check(folder(&args)))];
    findings.extend(nodes::check(&args.reach, &secret).await);
    findings.push(("port".to_owned(), check_port(&args.listen).await));
    let of_secret = match args.reach.ticket.as_ref().filter(|_| secret.is_some()).map(|given| &given.open) {
        Some(Some(file)) => {
            Err(format!("{} can be read by other users: chmod 600 prevents that", file.display()))
        }
        Some(None) => Ok("the ticket has one".to_owned()),
        None => check_secret(file, weakness, &args.listen),
    };
    findings.push(("secret".to_owned(), of_secret));
    for (what, found) in &findings {
        let (is_fine, text) = (found.is_ok(), found.as_ref().unwrap_or_else(|why| why));
        output::line(&match args.json {
            true => json!({ "check": what, "ok": is_fine, "detail": text }).to_string(),
            false => format!("{:<5}  {what}: {text}", if is_fine { "ok" } else { "wrong" }),
        })?;
    }
    Ok(if findings.iter().all(|(_, found)| found.is_ok()) { Exit::Done } else { Exit::Error })
}

/// The folder that has, or would get, the data.
fn folder(args: &CheckArgs) -> Option<PathBuf> {
    let cluster = args.reach.name().unwrap_or("default");
    args.data.clone().or_else(|| data_folder(cluster, Seat::new(1)?))
}

/// Checks whether a node could listen there, or does.
async fn check_port(listen: &str) -> Found {
    match TcpListener::bind(listen).await {
        Ok(_) => Ok(format!("{listen} is free")),
        Err(error) if error.kind() == ErrorKind::AddrInUse => match nodes::is_node(listen).await {
            true => Ok(format!("a node listens at {listen}")),
            false => Err(format!(
                "another program listens at {listen}: end it, or let the node listen elsewhere with --listen"
            )),
        },
        Err(error) => Err(format!("no node can listen at {listen}: {error}; --listen says where it is to")),
    }
}

fn check_secret(file: Option<&Path>, weakness: Option<String>, listen: &str) -> Found {
    match (file, weakness) {
        (Some(file), Some(weakness)) => Err(format!("{} {weakness}", file.display())),
        (Some(file), None) => Ok(format!("nothing is wrong with {}", file.display())),
        (None, _) if ticket::is_loopback(listen) => {
            Ok("there is none, and a node that this machine alone can reach needs none".to_owned())
        }
        (None, _) => Err(format!(
            "a node that listens at {listen} needs one: write 32 random bytes to a file, and name it with --secret-file"
        )),
    }
}
