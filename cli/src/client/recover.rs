//! `recover`: makes a working cluster from the instances that survive a lost quorum.

use std::io::{IsTerminal, stdin};
use std::time::Duration;

use paxoskv::admin::Recovery;
use paxoskv::json::ordered::{Json, object};
use paxoskv::{Error, NativeBuilder, Secret, StartError, native};
use tokio::time::timeout;

use super::deadline::Deadline;
use super::{addresses, oneshot};
use crate::args::{ConnectionArgs, RecoverArgs};
use crate::failure::{Exit, Failure};
use crate::output::{self, logs};

/// How long one address may take to answer with a plan, for which its instance asks all others.
const PLAN_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn run(args: RecoverArgs) -> Result<Exit, Failure> {
    let mut deadline = Deadline::after(Some(args.timeout));
    let recovery = deadline.limit(plan(&args.connection, deadline)).await?;
    let mut summary = summary(&recovery);
    logs::print_now(&if args.json { summary.to_string() } else { recovery.to_string() });
    if !args.yes {
        deadline.excluding(ask()).await?;
    }
    match timeout(deadline.left().unwrap_or(Duration::MAX), recovery.confirm()).await {
        Ok(Ok(())) => {}
        Ok(Err(Error::Refused { why })) => return Err(unfinished(&why)),
        Ok(Err(error)) => return Err(failure(error)),
        Err(_) => return Err(unfinished("timed out")),
    }
    summary["recovered"] = Json::of(&true);
    output::line(&if args.json {
        summary.to_string()
    } else {
        "recovered: the cluster has a quorum".into()
    })?;
    Ok(Exit::Done)
}

/// Returns the plan of the first instance that answers.
async fn plan(connection: &ConnectionArgs, deadline: Deadline) -> Result<Recovery, Failure> {
    let (secret, mut reasons) = (oneshot::read_secret(connection).await?, Vec::new());
    for address in addresses::find(connection, &secret, deadline).await.all() {
        let why = match timeout(PLAN_TIMEOUT, client(connection, &secret).recover_at(address.clone())).await {
            Ok(Ok(recovery)) => return Ok(recovery),
            Ok(Err(StartError::Cluster(Error::Refused { why }))) => why,
            Ok(Err(StartError::Cluster(error))) => return Err(failure(error)),
            Ok(Err(error)) => return Err(error.into()),
            Err(_) => "no answer".into(),
        };
        reasons.push(if why.contains(&address) { why } else { format!("{address} ({why})") });
    }
    let message = format!(
        "no instance answered: {}; give a running one with --at, or for nodes without --peers use \
         `paxoskv restore --from-stores`",
        reasons.join(", ")
    );
    Err(Failure { code: "NoQuorum", ..Failure::new(Exit::Unavailable, message) })
}

fn client(connection: &ConnectionArgs, secret: &Option<Secret>) -> NativeBuilder {
    let mut builder = connection.name().map_or_else(|| native("").any_cluster(), native);
    if let Some(secret) = secret {
        builder = builder.secret(secret.clone());
    }
    if let Some(file) = &connection.ca_file {
        builder = builder.ca_file(file);
    }
    builder
}

fn summary(recovery: &Recovery) -> Json {
    let (seats, cluster_size) = recovery.seats();
    object!({
        "recovered": false,
        "instances": recovery.instances(),
        "seats": seats,
        "cluster_size": cluster_size,
        "copies": recovery.copies(),
        "plan": recovery.to_string(),
    })
}

async fn ask() -> Result<(), Failure> {
    if !stdin().is_terminal() {
        return Err(Failure::new(
            Exit::Usage,
            "nothing was changed: to confirm without a terminal, add --yes",
        ));
    }
    logs::print_now("Recover the cluster? Type yes to confirm:");
    match tokio::task::spawn_blocking(|| stdin().lines().next()).await {
        Ok(Some(Ok(line))) if line.trim().eq_ignore_ascii_case("yes") => Ok(()),
        _ => Err(Failure::error("not confirmed: nothing was changed")),
    }
}

fn failure(error: Error) -> Failure {
    match error {
        Error::InvalidArgument { .. } => Failure::not_allowed(error.to_string()),
        error => error.into(),
    }
}

fn unfinished(why: &str) -> Failure {
    let advice = "check `paxoskv status`, and repeat this command if there is no quorum";
    Failure::new(Exit::Unavailable, format!("the recovery may still finish ({why}): {advice}"))
}
