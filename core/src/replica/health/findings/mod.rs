//! The report that names the seats whose disk, memory, settings or links limit the cluster.

mod links;
mod quota;
pub(super) mod settings;

use super::known::Quotas;
use crate::replica::peers::{Membership, Peers};
use crate::replica::policy::size::Size;
use crate::replica::runtime::Context;
use crate::types::{Finding, Limits, Seat, Severity};

/// What the reporting seat knows about one store.
struct Store<'a> {
    seat: Seat,
    /// Its current and its highest quota, in bytes.
    quota: u64,
    highest: u64,
    is_up: bool,
    /// `None` while the store is down, or if its release announces none.
    limits: Option<&'a Limits>,
}

/// See the [module](self).
pub(crate) struct Reporter<'a> {
    pub(crate) cx: &'a Context,
    pub(crate) quotas: &'a Quotas,
    pub(crate) size: &'a Size,
    pub(crate) peers: &'a Peers,
    pub(crate) membership: &'a Membership,
}

impl Reporter<'_> {
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let (mut seats, mut findings) = (Vec::new(), Vec::new());
        let size = self.size;
        let used = size.used().max(size.expected);
        for seat in Seat::all(Seat::MAX) {
            for known in self.quotas.0.iter().filter(|known| known.claim.seat == seat) {
                let limits = known.limits.as_ref().filter(|_| known.is_up);
                let store =
                    Store { seat, quota: known.bytes, highest: known.highest, is_up: known.is_up, limits };
                for problem in limits.map_or(&[][..], |limits| &limits.problems) {
                    findings.push(Finding::new(
                        "node",
                        Severity::Problem,
                        None,
                        format!("{seat}: {problem}"),
                    ));
                }
                if self.membership.holds(self.cx.rules, seat, known.claim.store) {
                    seats.push(store);
                } else {
                    findings.extend(quota::of_spare(&store, used));
                }
            }
        }
        quota::find(&seats, used, size.quota, &mut findings);
        settings::find(&seats, &mut findings);
        links::find(self.peers, self.cx.now, &mut findings);
        findings.extend(self.missing_votes());
        // A response above `max_frame` would close the link of a client that runs 0.1.1.
        let mut bytes = 0;
        findings.retain(|finding| {
            bytes += finding.text.len();
            bytes <= self.cx.settings.max_frame / 2
        });
        findings
    }

    /// A quorum that is up but cannot vote causes timeouts, against which a longer timeout may not help.
    fn missing_votes(&self) -> Option<Finding> {
        let seats = self.peers.not_voting(&self.cx.me, self.membership);
        if seats.is_empty() || self.peers.has_voting_quorum(self.cx, self.membership) {
            return None;
        }
        let text =
            format!("{} cannot vote: check the logs for a stalled disk or a state transfer", list(&seats));
        Some(Finding::new("votes", Severity::Background, Some("Timeout"), text))
    }
}

fn list(seats: &[Seat]) -> String {
    let mut text = String::new();
    for (index, seat) in seats.iter().enumerate() {
        text += match index {
            0 => "",
            _ if index + 1 == seats.len() => " and ",
            _ => ", ",
        };
        text += &seat.to_string();
    }
    text
}

/// Groups the seats by a description, in the order of first appearance. Stores without one are left out.
fn group(stores: &[Store<'_>], describe: &dyn Fn(&Store<'_>) -> Option<String>) -> Vec<(String, Vec<Seat>)> {
    let mut groups: Vec<(String, Vec<Seat>)> = Vec::new();
    for store in stores {
        let Some(text) = describe(store) else { continue };
        match groups.iter_mut().find(|(other, _)| *other == text) {
            Some((_, seats)) => seats.push(store.seat),
            None => groups.push((text, vec![store.seat])),
        }
    }
    groups
}
