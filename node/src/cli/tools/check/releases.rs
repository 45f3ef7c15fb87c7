//! Reports the releases of the seats, and an upgrade that is under way.

use std::collections::BTreeMap;

use paxoskv::{SeatState, Upgrade};

use super::Finding;
use super::stores::Client;
use crate::cli::client::upgrade::state;

/// The name of this check, which replaces the seats' own finding: older seats have none.
pub(super) const TOPIC: &str = "releases";

/// Never fails, because a rolling upgrade checks the cluster after each step.
pub(super) async fn check(client: &Client<'_>, given: &[String]) -> (String, Finding) {
    let upgrade = client.at(given, async |cluster| cluster.upgrade().timeout(client.limit).await.ok()).await;
    let text = upgrade.as_ref().and_then(describe);
    (TOPIC.to_owned(), Ok(text.unwrap_or_else(|| "not checked, because no seat reported them".to_owned())))
}

fn describe(upgrade: &Upgrade) -> Option<String> {
    let mut seats = BTreeMap::<&str, Vec<String>>::new();
    for release in &upgrade.seats {
        if let Some(version) = &release.version {
            let role = if release.state == SeatState::Waiting { "the spare for " } else { "" };
            seats.entry(version).or_default().push(format!("{role}{}", release.seat));
        }
    }
    let groups: Vec<String> =
        seats.iter().map(|(version, seats)| format!("{version} at {}", seats.join(", "))).collect();
    let is_upgraded = upgrade.seats.iter().all(|seat| seat.is_upgraded || seat.state == SeatState::Empty);
    Some(match &groups[..] {
        [] => return None,
        [only] if is_upgraded && !upgrade.is_finished => format!("warning: {only}, but {}", state(upgrade)),
        [only] => only.clone(),
        _ => format!("warning: {}, so the cluster is mixed: upgrade all seats", groups.join("; ")),
    })
}
