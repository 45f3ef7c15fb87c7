//! The schedule in a simulated network, in which addresses come, go and change their owners.

use std::collections::BTreeMap;

use paxoskv_links::LinkSettings;

use super::targets::MAX_ROUTES;
use super::*;
use crate::address::circuit_through;

const STEP: Duration = Duration::from_millis(50);

/// How long a dial of a silent address takes at most, with the default settings.
const SILENCE: Duration = Duration::from_secs(20);

/// What an address leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Peer(PeerId),
    Rejected,
    Silent,
    Itself,
}

struct Dial {
    peer: Option<PeerId>,
    way: Multiaddr,
    /// When its outcome is known.
    ends: Duration,
}

/// One node's schedule, with a swarm that closes a connection together with its link.
struct World {
    schedule: Schedule,
    now: Duration,
    /// Other addresses are silent.
    network: BTreeMap<Multiaddr, End>,
    dials: BTreeMap<ConnectionId, Dial>,
    /// With whether it has a link.
    connections: BTreeMap<ConnectionId, (PeerId, Multiaddr, bool)>,
    dialled: Vec<Multiaddr>,
    reported: Vec<Failed>,
}

fn way(n: u32) -> Multiaddr {
    format!("/ip4/10.0.{}.{}/tcp/7411", n / 256, n % 256).parse().unwrap()
}

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

impl World {
    fn new(seed: u64, limit: usize) -> Self {
        let pauses = Pauses::new(&LinkSettings::default(), seconds(60), seed);
        Self {
            schedule: Schedule::new(PeerId::random(), limit, pauses),
            now: Duration::ZERO,
            network: BTreeMap::new(),
            dials: BTreeMap::new(),
            connections: BTreeMap::new(),
            dialled: Vec::new(),
            reported: Vec::new(),
        }
    }

    fn announce(&mut self, peer: Option<PeerId>, way: Multiaddr, origin: Origin) {
        self.schedule.add(self.now, Address { peer, way }, origin);
    }

    /// Adds a node with one working address.
    fn node(&mut self, at: u32) -> PeerId {
        let peer = PeerId::random();
        self.network.insert(way(at), End::Peer(peer));
        self.announce(Some(peer), way(at), Origin::Trusted);
        peer
    }

    /// Adds a relay that is a member.
    fn relay_to(&mut self, peer: PeerId) -> Multiaddr {
        let relay = PeerId::random();
        self.schedule.link_up(ConnectionId::new_unchecked(usize::MAX), relay, Path::Direct);
        self.use_relay(relay, peer)
    }

    fn use_relay(&mut self, relay: PeerId, peer: PeerId) -> Multiaddr {
        let circuit = circuit_through(relay, &way(999));
        self.network.insert(circuit.clone(), End::Peer(peer));
        self.schedule.set_relays(self.now, vec![(relay, circuit.clone())]);
        circuit
    }

    fn link(&mut self, id: ConnectionId) {
        let (peer, way, has_link) = self.connections.get_mut(&id).unwrap();
        *has_link = true;
        self.schedule.link_up(id, *peer, Path::of(way));
    }

    fn close(&mut self, id: ConnectionId, outcome: Outcome) {
        let (peer, way, has_link) = self.connections.remove(&id).unwrap();
        if has_link {
            self.schedule.link_down(peer, Path::of(&way), Duration::ZERO);
            self.schedule.ended(self.now, id, peer, outcome);
        }
        self.schedule.closed(self.now, id, peer);
    }

    fn finish_dials(&mut self) {
        for (id, dial) in std::mem::take(&mut self.dials) {
            let failure = match self.network.get(&dial.way).copied().unwrap_or(End::Silent) {
                // A dial that began during an outage need not notice its end.
                _ if dial.ends > self.now => None,
                End::Peer(peer) if dial.peer.is_none_or(|expected| expected == peer) => {
                    let opens = self.schedule.connected(self.now, id, peer, Path::of(&dial.way));
                    self.connections.insert(id, (peer, dial.way, false));
                    if opens {
                        self.link(id);
                    }
                    continue;
                }
                End::Itself => Some(DialFailure::Itself),
                End::Peer(other) => Some(DialFailure::Other(other)),
                End::Rejected | End::Silent => Some(DialFailure::Unreachable),
            };
            match failure {
                Some(why) => self.reported.extend(self.schedule.dial_failed(self.now, id, why)),
                None => drop(self.dials.insert(id, dial)),
            }
        }
    }

    fn step(&mut self) {
        self.now += STEP;
        for (id, (peer, way, has_link)) in self.connections.clone() {
            if self.network.get(&way) != Some(&End::Peer(peer)) {
                self.close(id, Outcome::Broken);
            } else if !has_link || self.schedule.link_to(&peer) > Some(Path::of(&way)) {
                self.close(id, Outcome::Duplicate);
            }
        }
        self.finish_dials();
        self.schedule.take_openings(self.now).into_iter().for_each(|(_, id)| self.link(id));
        self.schedule.dial(self.now, &mut |peer, way| {
            let id = ConnectionId::new_unchecked(self.dialled.len());
            let is_silent = self.network.get(way).is_none_or(|end| *end == End::Silent);
            let ends = self.now + if is_silent { SILENCE } else { Duration::ZERO };
            self.dials.insert(id, Dial { peer, way: way.clone(), ends });
            self.dialled.push(way.clone());
            id
        });
        assert!(self.schedule.next_due().is_none_or(|due| due > self.now), "the behaviour would spin");
    }

    fn pass(&mut self, time: Duration) {
        (0..time.as_millis() / STEP.as_millis()).for_each(|_| self.step());
    }
}

/// Changes the network, or tells the schedule something, at random. Address 0 is the node's real one.
fn disturb(world: &mut World, random: &mut fastrand::Rng, peer: PeerId) {
    let other = way(random.u32(1..200));
    let wrong = [End::Rejected, End::Silent, End::Itself, End::Peer(PeerId::random())][random.usize(..4)];
    match random.u8(..8) {
        0 => drop(world.network.insert(way(0), wrong)),
        1 => drop(world.network.insert(way(0), End::Peer(peer))),
        2 => drop(world.network.insert(other, wrong)),
        3 => drop(world.relay_to(peer)),
        4 => world.schedule.redial(world.now),
        5 => (0..random.u32(..60)).for_each(|n| world.announce(Some(peer), way(300 + n), Origin::Discovered)),
        6 => (0..30).for_each(|_| world.announce(Some(peer), way(random.u32(1..200)), Origin::Trusted)),
        _ => {
            let outcome = [Outcome::Refused, Outcome::Closed, Outcome::Duplicate][random.usize(..3)];
            world.connections.clone().into_keys().for_each(|id| world.close(id, outcome));
        }
    }
    world.pass(STEP * random.u32(..100));
}

#[test]
fn a_direct_path_is_in_use_within_30_seconds_whatever_came_before() {
    for seed in 0..40 {
        let (mut world, mut random) = (World::new(seed, 256), fastrand::Rng::with_seed(seed));
        let peer = world.node(0);
        world.pass(seconds(1));
        for round in 0..3 {
            (0..12).for_each(|_| disturb(&mut world, &mut random, peer));
            world.network.insert(way(0), End::Peer(peer));
            world.pass(seconds(30));
            assert_eq!(world.schedule.link_to(&peer), Some(Path::Direct), "seed {seed}, round {round}");
        }
    }
}

#[test]
fn a_linked_node_is_not_dialled() {
    let mut world = World::new(0, 256);
    let peer = world.node(0);
    world.relay_to(peer);
    world.pass(seconds(1));
    world.announce(Some(peer), way(1), Origin::Trusted);
    world.schedule.redial(world.now);
    world.pass(seconds(100));
    assert_eq!(world.dialled, [way(0)]);
}

#[test]
fn a_relay_follows_a_direct_failure_and_gives_way_again() {
    let mut world = World::new(0, 256);
    let peer = world.node(0);
    let circuit = world.relay_to(peer);
    world.network.insert(way(0), End::Rejected);
    world.pass(seconds(1));
    assert_eq!(
        (world.schedule.link_to(&peer), &world.dialled[..2]),
        (Some(Path::Relayed), &[way(0), circuit.clone()][..])
    );
    world.pass(3 * RECHECK);
    let circuits = world.dialled.iter().filter(|way| **way == circuit).count();
    assert_eq!(circuits, 4, "each new circuit is an attempt to punch a hole");
    world.network.insert(way(0), End::Peer(peer));
    world.pass(seconds(10));
    assert_eq!(world.schedule.link_to(&peer), Some(Path::Direct));
}

#[test]
fn a_foreign_relay_is_asked_for_few_circuits() {
    let mut world = World::new(0, 256);
    let peer = world.node(0);
    let circuit = world.use_relay(PeerId::random(), peer);
    let circuits = |world: &World| world.dialled.iter().filter(|way| **way == circuit).count();
    world.network.insert(way(0), End::Rejected);
    world.pass(seconds(300));
    assert_eq!(circuits(&world), 1);
    world.network.insert(circuit.clone(), End::Rejected);
    world.pass(seconds(300));
    assert!(circuits(&world) < 25, "{}", circuits(&world));
}

#[test]
fn announced_addresses_leave_room_for_a_discovered_one() {
    let (mut world, peer) = (World::new(0, 256), PeerId::random());
    (1..100).for_each(|n| world.announce(Some(peer), way(n), Origin::Trusted));
    world.network.insert(way(0), End::Peer(peer));
    world.announce(Some(peer), way(0), Origin::Discovered);
    world.pass(seconds(30));
    assert_eq!(world.schedule.link_to(&peer), Some(Path::Direct));
}

#[test]
fn an_address_without_a_peer_id_follows_its_owner() {
    let mut world = World::new(0, 256);
    let (first, second) = (world.node(1), PeerId::random());
    world.announce(None, way(0), Origin::Trusted);
    for owner in [End::Itself, End::Peer(first), End::Peer(second)] {
        world.network.insert(way(0), owner);
        world.pass(seconds(30));
    }
    assert_eq!([first, second].map(|peer| world.schedule.link_to(&peer)), [Some(Path::Direct); 2]);
}

#[test]
fn a_node_is_reported_once_all_its_addresses_have_failed() {
    let mut world = World::new(0, 256);
    let peer = world.node(0);
    world.network.insert(way(0), End::Rejected);
    world.announce(Some(peer), way(1), Origin::Trusted);
    world.pass(SILENCE - seconds(1));
    assert_eq!(world.reported, []);
    world.pass(seconds(5));
    assert!(world.reported[0].is_first && !world.reported[1].is_first && world.schedule.misses_trusted());
}

#[test]
fn redial_ends_a_backoff_and_overtakes_a_retry() {
    let mut world = World::new(0, 256);
    let peer = world.node(0);
    world.network.insert(way(0), End::Silent);
    world.pass(seconds(1));
    world.schedule.redial(world.now);
    world.pass(seconds(1));
    assert_eq!(world.dialled.len(), 1, "the first attempt is left alone");
    world.pass(SILENCE);
    world.network.insert(way(0), End::Peer(peer));
    world.schedule.redial(world.now);
    world.pass(2 * STEP);
    assert_eq!(world.schedule.link_to(&peer), Some(Path::Direct));
}

#[test]
fn addresses_and_dials_are_bounded() {
    for (limit, most) in [(256, MAX_ROUTES), (5, 5)] {
        let mut world = World::new(0, limit);
        let peer = PeerId::random();
        (0..1_000).for_each(|n| world.announce(Some(peer), way(n), Origin::Trusted));
        world.pass(seconds(10));
        assert_eq!(world.dials.len(), most);
    }
}

#[test]
fn a_hopeless_node_of_the_local_network_makes_room_first() {
    let mut world = World::new(0, 2);
    world.network.extend((0..2).map(|n| (way(n), End::Rejected)));
    world.announce(Some(PeerId::random()), way(0), Origin::Discovered);
    world.announce(None, way(1), Origin::Trusted);
    let early = world.node(2);
    world.pass(seconds(60));
    let late = world.node(3);
    world.dialled.clear();
    world.pass(seconds(10));
    assert_eq!([early, late].map(|peer| world.schedule.link_to(&peer)), [None, Some(Path::Direct)]);
    assert!(world.dialled.contains(&way(1)) && !world.dialled.contains(&way(0)));
}

#[test]
fn only_addresses_of_the_local_network_expire() {
    let mut world = World::new(0, 256);
    let peer = Some(PeerId::random());
    for (n, origin) in [(0, Origin::Discovered), (1, Origin::Trusted)] {
        world.announce(peer, way(n), origin);
        world.schedule.expire(&Address { peer, way: way(n) });
    }
    world.pass(seconds(1));
    assert_eq!(world.dialled, [way(1)]);
}

#[test]
fn a_connection_that_outlasts_its_link_is_used_again_unless_it_may_be_dead() {
    for (outcome, dials) in [(Outcome::Refused, 1), (Outcome::Closed, 1), (Outcome::Broken, 2)] {
        let mut world = World::new(0, 256);
        let (peer, id) = (world.node(0), ConnectionId::new_unchecked(0));
        world.pass(seconds(1));
        world.schedule.link_down(peer, Path::Direct, seconds(1));
        world.schedule.ended(world.now, id, peer, outcome);
        let (mut count, later) = (1, world.now + seconds(10));
        world.schedule.dial(world.now, &mut |_, _| panic!("it backs off"));
        assert_eq!(world.schedule.take_openings(later), [(peer, id)]);
        world.schedule.dial(later, &mut |_, _| {
            count += 1;
            ConnectionId::new_unchecked(1)
        });
        assert_eq!(count, dials, "{outcome:?}");
    }
}

#[test]
fn a_stranger_without_the_protocol_is_asked_once() {
    let (mut world, peer, id) = (World::new(0, 256), PeerId::random(), ConnectionId::new_unchecked(0));
    assert!(world.schedule.connected(world.now, id, peer, Path::Direct));
    world.schedule.ended(world.now, id, peer, Outcome::Unsupported);
    assert_eq!(world.schedule.next_due(), None);
}

#[test]
fn only_an_announced_address_is_followed_to_a_new_peer_id() {
    for is_announced in [false, true] {
        let (mut world, successor) = (World::new(0, 256), PeerId::random());
        let address = Address { peer: Some(PeerId::random()), way: way(0) };
        match is_announced {
            true => world.schedule.announce(world.now, address),
            false => world.schedule.add(world.now, address, Origin::Trusted),
        }
        world.network.insert(way(0), End::Peer(successor));
        world.pass(seconds(1));
        assert_eq!(world.schedule.link_to(&successor).is_some(), is_announced);
    }
}

#[test]
fn forgetting_a_peer_keeps_only_the_users_addresses() {
    let (mut world, peers) = (World::new(0, 256), [PeerId::random(), PeerId::random()]);
    world.schedule.use_address_book();
    world.announce(Some(peers[0]), way(0), Origin::Trusted);
    for (peer, n) in [(peers[0], 0), (peers[0], 1), (peers[1], 2)] {
        world.schedule.announce(world.now, Address { peer: Some(peer), way: way(n) });
    }
    peers.into_iter().for_each(|peer| world.schedule.forget(peer));
    world.pass(seconds(1));
    assert_eq!(world.dialled, [way(0)]);
    assert_eq!(world.schedule.trusted().collect::<Vec<_>>(), [Some(peers[0])]);
}

#[test]
fn a_resting_peer_gets_a_link_only_when_woken() {
    let (mut world, peer, id) = (World::new(0, 256), PeerId::random(), ConnectionId::new_unchecked(0));
    assert!(world.schedule.connected(world.now, id, peer, Path::Direct));
    world.schedule.rest(peer);
    world.schedule.ended(world.now, id, peer, Outcome::Refused);
    assert_eq!(world.schedule.next_due(), None);
    world.schedule.wake_all(world.now);
    assert_eq!(world.schedule.take_openings(world.now), [(peer, id)]);
}

#[test]
fn a_stopped_node_costs_few_circuits_of_a_foreign_relay() {
    let (mut world, peer) = (World::new(0, 256), PeerId::random());
    let circuit = circuit_through(PeerId::random(), &way(999));
    world.schedule.use_address_book();
    world.network.extend([(circuit.clone(), End::Rejected), (Multiaddr::empty(), End::Rejected)]);
    world.announce(Some(peer), circuit, Origin::Trusted);
    world.pass(seconds(2));
    assert!(world.dialled.len() <= 3, "{:?}", world.dialled);
    world.pass(seconds(5));
    assert!(world.dialled.contains(&Multiaddr::empty()));
}

#[test]
fn only_its_own_start_ends_a_nodes_backoff_at_a_foreign_relay() {
    let (mut world, peer) = (World::new(0, 256), PeerId::random());
    let address = Address { peer: Some(peer), way: circuit_through(PeerId::random(), &way(999)) };
    world.network.insert(address.way.clone(), End::Rejected);
    world.schedule.announce(world.now, address.clone());
    world.pass(2 * STEP);
    world.network.insert(address.way.clone(), End::Peer(peer));
    world.schedule.redial(world.now);
    world.pass(2 * STEP);
    assert_eq!(world.dialled.len(), 1);
    world.schedule.announce(world.now, address);
    world.pass(2 * STEP);
    assert_eq!(world.schedule.link_to(&peer), Some(Path::Relayed));
}
