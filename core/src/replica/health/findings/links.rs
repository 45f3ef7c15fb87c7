//! The links between seats that are relayed or missing, and the nodes on which the quorum therefore depends.

use crate::replica::peers::{Paths, Peers};
use std::time::Duration;

use super::list;
use crate::replica::time::constants::links::SETTLING;
use crate::types::{Finding, Seat, Severity};

/// A seat that is up, and its links if it has reported them.
#[derive(Clone, Copy)]
struct Member {
    seat: Seat,
    paths: Option<Paths>,
    has_settled: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Link {
    /// Or not known to be otherwise.
    Direct,
    Relayed,
    Missing,
}

impl Member {
    fn link_to(self, other: Self) -> Link {
        let ends = [(self.paths, other.seat), (other.paths, self.seat)];
        let mut reports = ends.into_iter().filter_map(|(paths, to)| Some((paths?, to))).peekable();
        if reports.clone().any(|(paths, to)| paths.relayed.contains(to)) {
            return Link::Relayed;
        }
        let is_known = self.has_settled && other.has_settled && reports.peek().is_some();
        if is_known && reports.all(|(paths, to)| !paths.direct.contains(to)) {
            Link::Missing
        } else {
            Link::Direct
        }
    }
}

pub(super) fn find(peers: &Peers, now: Duration, findings: &mut Vec<Finding>) {
    let electorate = peers.electorate();
    let member = |seat| match electorate.voter(seat) {
        Some(link) => {
            let has_settled = peers.up_since(link)?.saturating_add(SETTLING) <= now;
            Some(Member { seat, paths: peers.paths_of(link), has_settled })
        }
        None => (electorate.own() == Some(seat)).then(|| Member {
            seat,
            paths: Some(peers.own_paths()),
            has_settled: true,
        }),
    };
    let members: Vec<Member> = electorate.seats().filter_map(member).collect();
    for text in warnings(&members, electorate.quorum()) {
        findings.push(Finding::new("links", Severity::Warning, None, text));
    }
}

fn warnings(members: &[Member], quorum: usize) -> Vec<String> {
    let mut warnings = Vec::new();
    for (index, one) in members.iter().enumerate() {
        for (link, what) in [(Link::Relayed, "has a relayed link to"), (Link::Missing, "has no link to")] {
            let others = members[index + 1..].iter().filter(|other| one.link_to(**other) == link);
            let others: Vec<Seat> = others.map(|other| other.seat).collect();
            if !others.is_empty() {
                warnings.push(format!("{} {what} {}", one.seat, list(&others)));
            }
        }
    }
    // Whether some seat other than `lost` still reaches a quorum without a relay.
    let survives = |lost: Option<Seat>| {
        let left = || members.iter().filter(move |member| Some(member.seat) != lost);
        let reaches =
            |one: &Member, other: &Member| one.seat == other.seat || one.link_to(*other) == Link::Direct;
        left().any(|one| left().filter(|other| reaches(one, other)).count() >= quorum)
    };
    let needed = members.iter().map(|member| member.seat).find(|seat| !survives(Some(*seat)));
    let node = match needed {
        _ if members.len() >= quorum && !survives(None) => "the relay".into(),
        // With fewer seats up, the cause is a seat that is down.
        Some(seat) if members.len() > quorum => seat.to_string(),
        _ => return warnings,
    };
    warnings.push(format!(
        "losing {node} would end the quorum, because too few seats have direct links: give them a common transport, \
         and addresses that the others can reach"
    ));
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Seats;

    /// The warnings for seats with direct links, except for those that are listed.
    fn of(size: u8, up: u8, others: &[(u8, u8, Link)]) -> Vec<String> {
        let link = |one: Seat, other: Seat| {
            let ends = (one.min(other).get(), one.max(other).get());
            others.iter().find(|(a, b, _)| (*a, *b) == ends).map_or(Link::Direct, |(.., link)| *link)
        };
        let member = |seat| {
            let with = |kind| Seat::all(up).filter(|other| link(seat, *other) == kind).collect::<Seats>();
            let paths = Some(Paths { direct: with(Link::Direct), relayed: with(Link::Relayed) });
            Member { seat, paths, has_settled: true }
        };
        let all = warnings(&Seat::all(up).map(member).collect::<Vec<_>>(), crate::quorum(size));
        all.iter().map(|text| text.split(',').next().unwrap().to_owned()).collect()
    }

    #[test]
    fn direct_links_cause_no_warning() {
        for (size, up) in [(1, 1), (2, 2), (3, 3), (3, 2), (3, 1), (5, 4)] {
            assert!(of(size, up, &[]).is_empty());
        }
    }

    #[test]
    fn names_the_seat_that_connects_the_others() {
        let losing = "losing seat 1 would end the quorum";
        assert_eq!(of(3, 3, &[(2, 3, Link::Relayed)]), ["seat 2 has a relayed link to seat 3", losing]);
        assert_eq!(of(3, 3, &[(2, 3, Link::Missing)]), ["seat 2 has no link to seat 3", losing]);
        assert_eq!(of(5, 5, &[(2, 3, Link::Relayed)]), ["seat 2 has a relayed link to seat 3"]);
    }

    #[test]
    fn names_a_relay_that_is_no_seat() {
        let all = of(3, 3, &[(1, 2, Link::Relayed), (1, 3, Link::Relayed), (2, 3, Link::Relayed)]);
        assert_eq!(all[2], "losing the relay would end the quorum");
    }

    #[test]
    fn a_new_or_older_seat_lacks_no_link() {
        let member = |seat, paths, has_settled| Member { seat: Seat::new(seat).unwrap(), paths, has_settled };
        let none = Some(Paths::default());
        assert!(warnings(&[member(1, none, true), member(2, none, false)], 2).is_empty());
        assert!(warnings(&[member(1, None, true), member(2, None, true)], 2).is_empty());
    }
}
