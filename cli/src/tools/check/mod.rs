//! `check`: finds problems that would stop or slow down a node on this machine.

mod disk;
mod limits;
mod names;
mod nodes;
mod releases;
mod stores;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use paxoskv::admin::Seat;
use paxoskv::codec::Escaped;
use paxoskv::host::data_folder;
use paxoskv::json::ordered::object;
use tokio::net::TcpListener;

use crate::args::CheckArgs;
use crate::client::{addresses, oneshot};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::system::secret;

/// The result of one check: a description, or a problem and its remedy.
type Finding = Result<String, String>;

/// Checks the disk, the cluster's nodes, the port for a node of this machine, and the secret.
pub(crate) async fn run(args: CheckArgs) -> Result<Exit, Failure> {
    let file = args.connection.secret_file.as_deref();
    let (secret, weakness) = match file {
        Some(file) => {
            let (secret, weakness) = secret::inspect(file).await?;
            (Some(secret), weakness)
        }
        None => {
            let secret = oneshot::read_secret(&args.connection).await?;
            let weakness = secret.as_ref().and_then(|secret| secret::weakness(secret, false));
            (secret, weakness)
        }
    };
    let mut findings = vec![("disk".to_owned(), disk::check(data_dir(&args)))];
    findings.extend(nodes::check(&args.connection, &secret).await);
    findings.push(("port".to_owned(), check_port(&args.listen).await));
    let secret_finding =
        match args.connection.ticket.as_ref().filter(|_| secret.is_some()).map(|given| &given.exposed_file) {
            Some(Some(file)) => {
                Err(format!("{} is readable by other users: run chmod 600 on the file", file.display()))
            }
            Some(None) => match weakness {
                Some(weakness) => Err(format!("the ticket's secret {weakness}")),
                None => Ok("provided by the ticket".to_owned()),
            },
            None => check_secret(file, weakness, &args.listen),
        };
    findings.push(("secret".to_owned(), secret_finding));
    for (what, found) in &findings {
        let (is_ok, text) = (found.is_ok(), found.as_ref().unwrap_or_else(|why| why));
        output::line(&match args.json {
            true => object!({ "check": what, "ok": is_ok, "detail": text }).to_string(),
            false => {
                format!("{:<5}  {}: {}", if is_ok { "ok" } else { "wrong" }, Escaped(what), Escaped(text))
            }
        })?;
    }
    Ok(if findings.iter().all(|(_, found)| found.is_ok()) { Exit::Done } else { Exit::Error })
}

/// The data directory, which need not exist yet.
fn data_dir(args: &CheckArgs) -> Option<PathBuf> {
    let cluster = args.connection.name().unwrap_or("default");
    args.data.clone().or_else(|| data_folder(cluster, Seat::new(1)?))
}

/// Checks that the address is free or used by a node.
async fn check_port(listen: &str) -> Finding {
    match TcpListener::bind(listen).await {
        Ok(_) => Ok(format!("{listen} is free")),
        Err(error) if error.kind() == ErrorKind::AddrInUse => match nodes::is_node(listen).await {
            true => Ok(format!("a node is listening on {listen}")),
            false => Err(format!(
                "another program is listening on {listen}; stop it, or choose another address with --listen"
            )),
        },
        Err(error) => {
            Err(format!("cannot listen on {listen}: {error}; choose another address with --listen"))
        }
    }
}

fn check_secret(file: Option<&Path>, weakness: Option<String>, listen: &str) -> Finding {
    match (file, weakness) {
        (Some(file), Some(weakness)) => Err(format!("{} {weakness}", file.display())),
        (Some(file), None) => Ok(format!("no problems found with {}", file.display())),
        (None, _) if addresses::is_loopback(listen) => {
            Ok("not set; a node on a loopback address needs none".to_owned())
        }
        (None, _) => Err(format!(
            "required to listen on {listen}; write 32 random bytes to a file and pass it with --secret-file"
        )),
    }
}
