//! Reports the releases of the seats.

use std::collections::BTreeMap;

use paxoskv::admin::{SeatRelease, SeatState};

use super::Finding;
use super::stores::Client;

/// The name of this check, which replaces the seats' own finding.
pub(super) const TOPIC: &str = "releases";

/// Never fails, because a rolling upgrade checks the cluster after each step.
pub(super) async fn check(client: &Client<'_>, given: &[String]) -> (String, Finding) {
    let releases =
        client.at(given, async |cluster| cluster.releases().timeout(client.limit).await.ok()).await;
    let text = releases.as_deref().and_then(describe);
    (TOPIC.to_owned(), Ok(text.unwrap_or_else(|| "not checked, because no seat reported them".to_owned())))
}

fn describe(releases: &[SeatRelease]) -> Option<String> {
    let mut seats = BTreeMap::<&str, Vec<String>>::new();
    for release in releases {
        if let Some(version) = &release.version {
            let role = if release.state == SeatState::Waiting { "the spare for " } else { "" };
            seats.entry(version).or_default().push(format!("{role}{}", release.seat));
        }
    }
    let groups: Vec<String> =
        seats.iter().map(|(version, seats)| format!("{version} at {}", seats.join(", "))).collect();
    Some(match &groups[..] {
        [] => return None,
        [only] => only.clone(),
        _ => format!("warning: {}, so the cluster is mixed: upgrade all seats", groups.join("; ")),
    })
}
