//! Which of two links between the same nodes is kept.

use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::Loaded;
use paxoskv_core::transport::{CloseReason, LinkId};
use paxoskv_core::{Moment, Settings};

const LINKS: [LinkId; 2] = [LinkId(0), LinkId(1)];

/// Two links between the nodes 0 and 1.
#[derive(Clone, Copy, Debug)]
struct Case {
    /// The node that dialled each link.
    dialer: [usize; 2],
    /// The link on which each node is greeted first.
    first: [usize; 2],
}

fn cases() -> impl Iterator<Item = Case> {
    let pairs = [[0, 0], [0, 1], [1, 0], [1, 1]];
    pairs.into_iter().flat_map(move |dialer| pairs.map(|first| Case { dialer, first }))
}

fn handle(node: &mut Replica, input: Input) -> Vec<Output> {
    node.handle(Moment::default(), input);
    node.end_turn();
    std::iter::from_fn(|| node.next_output()).collect()
}

/// The links that the nodes close. `relayed` has the links that each node's transport reports as relayed.
fn closed(case: Case, relayed: [&[LinkId]; 2]) -> Vec<LinkId> {
    let mut nodes = [1, 2].map(|n| {
        let (cluster, settings) = (Some("test".into()), Settings::default());
        let setup = Setup { cluster, cluster_size: None, seat: None, settings, entropy: [n; 32] };
        Replica::new(setup, Loaded::default()).unwrap()
    });
    let mut frames = Vec::new();
    for (n, node) in nodes.iter_mut().enumerate() {
        for (link, dialer) in LINKS.into_iter().zip(case.dialer) {
            let up = Input::LinkUp { link, dialed: dialer == n, attested: false, addresses: Vec::new() };
            for output in handle(node, up) {
                if let Output::Send { link, frame } = output {
                    frames.push((1 - n, link, frame));
                }
            }
        }
        relayed[n].iter().for_each(|link| node.mark_relayed(*link));
    }
    frames.sort_by_key(|(to, link, _)| *link != LINKS[case.first[*to]]);
    let outputs =
        frames.into_iter().flat_map(|(to, link, bytes)| handle(&mut nodes[to], Input::Frame { link, bytes }));
    let closed = outputs.filter_map(|output| match output {
        Output::Close { link, reason: CloseReason::Duplicate { .. } } => Some(link),
        _ => None,
    });
    closed.collect()
}

#[test]
fn the_direct_link_is_kept() {
    for case in cases() {
        for link in LINKS {
            assert_eq!(closed(case, [&[link]; 2]), [link], "{case:?}");
        }
    }
}

/// A custom transport may report no link as relayed.
#[test]
fn one_link_is_kept_even_if_the_nodes_disagree_about_relays() {
    let views: [&[LinkId]; 4] = [&[], &LINKS[..1], &LINKS[1..], &LINKS];
    for case in cases() {
        for relayed in views.into_iter().flat_map(|one| views.map(|other| [one, other])) {
            assert_eq!(closed(case, relayed).len(), 1, "{case:?}, {relayed:?}");
        }
    }
}
