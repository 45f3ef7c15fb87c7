//! Tests of catching up.

use proptest::prelude::*;

use super::*;
use crate::codec::{decode, encode};
use crate::random::Random;
use crate::replica::registers::{Registers, Writes};
use crate::replica::runtime::PAGE_BYTES;
use crate::types::{
    Bucket, Entry, Generation, Incarnation, Key, KeyId, Lease, NodeId, Opening, RequestId, Seat, SessionId,
    Value,
};

#[test]
fn a_page_counts_as_seen_once_all_its_registers_are_known() {
    let mut cx = Context::for_tests();
    let mut store = Store::observer(&mut Random::new([1; 32], 0));
    let mut registers = Registers::new("test".into(), 3);
    let mut catch_up = CatchUp::default();
    let (link, seat) = (LinkId(2), Seat::new(2).unwrap());
    let claim = Claim { seat, store: StoreId([2; 16]), opening: Opening(1) };
    catch_up.pull_if_behind(&mut cx, &store, link, claim, 7);
    assert_eq!(cx.take_sent(), [(link, Message::Pull { after: 0 })]);

    let id = KeyId::new(Bucket::default(), Key::new("key").unwrap());
    let register = Register { id: id.clone(), generation: Generation(0) };
    let items = vec![Decision { register: register.clone(), bytes: 1 }];
    catch_up.handle_page(
        &mut cx,
        &mut store,
        registers.records(),
        link,
        DecisionPage { after: 0, upto: 7, more: false, items, revisions: vec![] },
    );
    let fetch = Message::Fetch { registers: vec![register.clone()] };
    assert_eq!(cx.take_sent(), [(link, fetch)]);
    assert_eq!(store.seen(claim.store), 0, "a crash now must fetch it again");

    let entry = Entry { value: Value::new(&1).unwrap(), leases: vec![], request: RequestId([1; 16]) };
    let slot = registers.table.records.open(&id);
    registers.learner(&mut cx).learn(slot, Generation(0), entry);
    catch_up.record_known(&mut cx, &mut store, &register, 0);
    assert_eq!(store.seen(claim.store), 7);
    assert!(catch_up.pulls.is_empty());
}

#[test]
fn a_copy_is_complete_only_at_a_number_that_a_voter_has_reported() {
    let (mut cx, mut catch_up) = (Context::for_tests(), CatchUp::default());
    let (mut store, registers) =
        (Store::observer(&mut Random::new([1; 32], 0)), Registers::new("test".into(), 3));
    let claim = Claim { seat: Seat::new(2).unwrap(), store: STORE, opening: Opening(1) };
    // The source is itself catching up at first, and then votes.
    for (after, upto, reported, has_copy) in
        [(0, 3, None, false), (3, 5, Some(7), false), (5, 7, Some(9), true)]
    {
        if let Some(learned) = reported {
            catch_up.record_voter(&cx, &mut store, STORE, learned);
        }
        catch_up.pull_if_behind(&mut cx, &store, LINK, claim, upto);
        let page = DecisionPage { after, upto, more: false, items: vec![], revisions: vec![] };
        catch_up.handle_page(&mut cx, &mut store, registers.records(), LINK, page);
        assert_eq!((store.seen(STORE), store.has_copy()), (upto, has_copy));
    }
}

#[test]
fn a_vacancy_is_fetched_only_if_the_end_of_its_lease_is_unknown() {
    let (mut world, mut catch_up) = (World::new(), CatchUp::default());
    // Key 1 is erased, but not freed yet. Key 2 is in force.
    [1, 1, 2].into_iter().for_each(|n| world.change(n));
    let World { mut cx, seat, other: (_, mut store, _), .. } = world;
    let claim = Claim { seat: Seat::new(2).unwrap(), store: STORE, opening: Opening(1) };
    catch_up.pull_if_behind(&mut cx, &store, LINK, claim, 7);
    cx.take_sent();
    let registers = [1, 2].map(|n| Register { id: key(n), generation: Generation(0) });
    assert!(!seat.records().knows(&registers[0], u64::MAX));
    let items = registers.clone().map(|register| Decision { register, bytes: 0 }).into();
    let page = DecisionPage { after: 0, upto: 7, more: false, items, revisions: vec![u64::MAX; 2] };
    catch_up.handle_page(&mut cx, &mut store, seat.records(), LINK, page);
    assert_eq!(cx.take_sent(), [(LINK, Message::Fetch { registers: registers[1..].to_vec() })]);
}

/// A seat that learns entries and loses unwritten ones in crashes, and another seat that catches up with it.
struct World {
    cx: Context,
    seat: Registers,
    disk: Map<Vec<u8>, Vec<u8>>,
    /// The generation and lease of each key's latest entry.
    last: Map<u8, (Generation, Lease)>,
    other: (CatchUp, Store, Registers),
    /// Change numbers, each with the registers that were decided by then.
    fences: Vec<(u64, Vec<Register>)>,
    last_id: u128,
}

const STORE: StoreId = StoreId([2; 16]);
const LINK: LinkId = LinkId(2);

fn key(n: u8) -> KeyId {
    KeyId::new(Bucket::default(), Key::new(&n).unwrap())
}

impl World {
    fn new() -> Self {
        let registers = || Registers::new("test".into(), 3);
        let other = (CatchUp::default(), Store::observer(&mut Random::new([1; 32], 0)), registers());
        let (seat, disk, last) = (registers(), Map::new(), Map::new());
        let mut cx = Context::for_tests();
        // Limits a page to two or three registers.
        cx.settings.max_frame = 400;
        Self { cx, seat, disk, last, other, fences: vec![], last_id: 0 }
    }

    fn learn(&mut self, id: &KeyId, generation: Generation, leases: Vec<Lease>) {
        self.last_id += 1;
        let entry = Entry {
            value: Value::new(&self.last_id).unwrap(),
            leases,
            request: RequestId(self.last_id.to_be_bytes()),
        };
        let slot = self.seat.table.records.open(id);
        self.seat.learner(&mut self.cx).learn(slot, generation, entry);
    }

    /// Puts the key if it is vacant, and otherwise erases it.
    fn change(&mut self, n: u8) {
        match self.last.get(&n).cloned() {
            Some((_, lease)) if !self.seat.records().has_ended(&lease) => {
                let end = self.seat.table.records.open(&lease.end());
                self.seat.learner(&mut self.cx).learn(end, Generation(0), Entry::of_end());
            }
            last => {
                self.last_id += 1;
                let lease = Lease::own_latch(RequestId(self.last_id.to_be_bytes()));
                let generation = last.map_or(Generation(0), |(generation, _)| generation.next());
                self.learn(&key(n), generation, vec![lease.clone()]);
                self.last.insert(n, (generation, lease));
            }
        }
    }

    fn write(&mut self) {
        let Writes { puts, removes } = self.seat.take_writes(self.cx.rules);
        self.disk.extend(puts.into_iter().map(|record| (record.key, record.value)));
        removes.iter().for_each(|key| drop(self.disk.remove(key)));
    }

    fn restart(&mut self) {
        self.seat = Registers::new("test".into(), 3);
        for (id, row) in &self.disk {
            self.seat.table.load(decode(id).unwrap(), decode(row).unwrap());
        }
        self.seat.finish_loading();
        // An entry that neither seat remembers was not chosen by a quorum, so it counts as never written.
        let (seat, other) = (&self.seat, &self.other.2);
        self.last.retain(|n, (generation, _)| {
            let register = Register { id: key(*n), generation: *generation };
            seat.records().knows(&register, 0) || other.records().knows(&register, 0)
        });
    }

    fn fence(&mut self) {
        let slots = (0..4).filter_map(|n| Some((key(n), self.seat.records().find(&key(n))?)));
        let decided = slots.filter_map(|(id, slot)| {
            let generation = self.seat.records().generation(slot);
            self.seat.records().learned(slot, generation).map(|_| Register { id, generation })
        });
        self.fences.push((self.seat.table.journal.last_change(), decided.collect()));
        self.write();
    }

    /// The other seat receives the number of the last change, and pulls one page.
    fn exchange(&mut self) {
        let claim = Claim { seat: Seat::new(2).unwrap(), store: STORE, opening: Opening(1) };
        let (cx, (catch_up, store, registers)) = (&mut self.cx, &mut self.other);
        cx.now += Duration::from_secs(60);
        catch_up.pull_if_behind(cx, store, LINK, claim, self.seat.table.journal.last_change());
        let pull = cx.take_sent().pop();
        let Some((_, Message::Pull { after })) = pull else { return assert_eq!(pull, None) };
        handle_pull(cx, &mut self.seat.table, LINK, after);
        let page = cx.take_sent().pop();
        let Some((_, Message::RevisedPage { after, upto, more, items, ended, revisions })) = page else {
            panic!()
        };
        // The outbox would hold the page until this write is durable.
        if self.seat.table.journal.is_urgent() {
            let Writes { puts, removes } = self.seat.take_writes(cx.rules);
            self.disk.extend(puts.into_iter().map(|record| (record.key, record.value)));
            removes.iter().for_each(|key| drop(self.disk.remove(key)));
        }
        registers.learner(cx).merge_ended(&ended);
        catch_up.handle_page(
            cx,
            store,
            registers.records(),
            LINK,
            DecisionPage { after, upto, more, items, revisions },
        );
        self.fetch();
    }

    fn fetch(&mut self) {
        let (cx, (catch_up, store, registers)) = (&mut self.cx, &mut self.other);
        for (_, message) in cx.take_sent() {
            let Message::Fetch { registers: wanted } = message else { continue };
            handle_fetch(&mut cx.outbox, self.seat.records(), LINK, wanted);
            for (_, message) in cx.take_sent() {
                let register = message.register().unwrap().clone();
                let slot = registers.table.records.open(&register.id);
                match message {
                    Message::Chosen { entry, .. } => {
                        registers.learner(cx).learn(slot, register.generation, entry);
                    }
                    Message::Stale { generation, .. } => {
                        registers.learner(cx).handle_stale(slot, register.generation, generation);
                    }
                    other => panic!("not expected: {other:?}"),
                }
                catch_up.record_known(cx, store, &register, 0);
            }
        }
    }
}

#[test]
fn the_expired_row_of_an_ended_session_is_not_fetched_again() {
    let mut world = World::new();
    let incarnation = Incarnation { node: NodeId([1; 16]), boot: SessionId::TTL_BOOT };
    let session = SessionId { incarnation, n: 1 };
    let (row, cx) = (session.state_key(), &mut world.cx);
    for registers in [&mut world.seat, &mut world.other.2] {
        let end = registers.table.records.open(&session.lease().end());
        registers.learner(cx).learn(end, Generation(0), Entry::of_end());
    }
    let slot = world.seat.table.records.open(&row);
    world.seat.learner(cx).handle_stale(slot, Generation(0), Generation(1));
    world.write();
    world.exchange();
    world.exchange();
    assert!(world.other.0.has_caught_up(STORE, world.seat.table.journal.last_change()));
    assert!(world.other.2.records().find(&row).is_none());
}

#[test]
fn pages_and_fetches_are_limited_in_size() {
    let mut cx = Context::for_tests();
    let mut registers = Registers::new("test".into(), 3);
    for n in 0..256_u32 {
        let id = KeyId::new(Bucket::default(), Key::new(&(n, "x".repeat(4000))).unwrap());
        let slot = registers.table.records.open(&id);
        registers.learner(&mut cx).handle_stale(slot, Generation(0), Generation(1));
    }
    handle_pull(&mut cx, &mut registers.table, LINK, 0);
    let page = encode(&cx.take_sent().pop().unwrap().1);
    assert!((PAGE_BYTES / 2..PAGE_BYTES).contains(&page.len()), "{} bytes", page.len());

    let many = (0..1000_u32).map(|n| {
        let id = KeyId::new(Bucket::default(), Key::new(&n).unwrap());
        (Register { id, generation: Generation(0) }, Wanted { bytes: 100_000, revision: 0 })
    });
    let (store, wanted, in_flight) = (STORE, many.collect(), Map::new());
    let mut pull =
        Pull { since: cx.now, store, upto: 1, more: false, wanted, in_flight, fetched: 0, is_held: false };
    pull.fetch(&mut cx, LINK);
    assert_eq!((pull.in_flight.len(), pull.wanted.len()), (2, 998));
}

proptest! {
    #[test]
    fn a_seat_that_has_caught_up_knows_all_earlier_decisions(
        steps in prop::collection::vec((0..12_u8, 0..4_u8), 0..60),
    ) {
        let mut world = World::new();
        for (step, n) in steps {
            match step {
                0..=4 => world.change(n),
                5 => world.write(),
                6 => world.restart(),
                7 => world.fence(),
                _ => world.exchange(),
            }
            for (number, decided) in &world.fences {
                if world.other.0.has_caught_up(STORE, *number) {
                    let unknown = decided.iter().find(|register| !world.other.2.records().knows(register, 0));
                    prop_assert_eq!(unknown, None, "decided by change {}", number);
                }
            }
        }
    }
}
