//! `upgrade`: the releases of the seats, and the end of an upgrade.

use std::time::Duration;

use paxoskv::json::ordered::objects;
use paxoskv::{Cluster, Effect, Error, SeatRelease, SeatState, Upgrade};

use super::deadline::{Deadline, timed};
use crate::cli::args::UpgradeArgs;
use crate::cli::failure::Failure;
use crate::cli::output;

/// How long the releases may delay another command.
const RELEASES_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn run(cluster: &Cluster, args: &UpgradeArgs, deadline: Deadline) -> Result<(), Failure> {
    let call = if args.finish { cluster.finish_upgrade() } else { cluster.upgrade() };
    let upgrade = timed!(call, deadline).await.map_err(|error| explain(error, args))?;
    if args.call.json {
        return output::line(&objects::upgrade(&upgrade).to_string());
    }
    upgrade.seats.iter().try_for_each(|seat| output::line(&output::release(seat)))?;
    output::line(&state(&upgrade))?;
    if upgrade.old_clients.is_empty() {
        return Ok(());
    }
    let clients: Vec<String> = upgrade.old_clients.iter().map(ToString::to_string).collect();
    output::line(&format!(
        "old clients: {}; upgrade them, because a finished upgrade refuses them the locks that others share or count",
        clients.join(", ")
    ))
}

fn explain(error: Error, args: &UpgradeArgs) -> Failure {
    let may_have_finished = args.finish
        && matches!(
            error,
            Error::Timeout { effect: Effect::Unknown } | Error::NoQuorum { effect: Effect::Unknown, .. }
        );
    let mut failure = Failure::from(error);
    if may_have_finished {
        failure.message += "; repeat this command, and do not downgrade";
    }
    failure
}

/// Says whether the upgrade is finished, and names the next step.
pub(crate) fn state(upgrade: &Upgrade) -> String {
    if upgrade.is_finished {
        "the upgrade is finished: all features are enabled, and the cluster cannot be downgraded".to_owned()
    } else if upgrade.seats.iter().all(|seat| seat.is_upgraded || seat.state == SeatState::Empty) {
        "the upgrade is not finished: `paxoskv upgrade --finish` enables the new features, and ends downgrades"
            .to_owned()
    } else {
        format!(
            "the upgrade is not finished: start all seats with release {}, and then run `paxoskv upgrade --finish`",
            env!("CARGO_PKG_VERSION")
        )
    }
}

/// The releases of the seats, or none if they are not known in time.
pub(super) async fn releases(cluster: &Cluster) -> Vec<SeatRelease> {
    cluster.upgrade().timeout(RELEASES_TIMEOUT).await.map(|upgrade| upgrade.seats).unwrap_or_default()
}
