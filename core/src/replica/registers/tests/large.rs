//! Work that grows with the store is spread over batches.

use super::super::MAX_ENDING;
use super::super::stored::table::KEYS_PER_BATCH;
use super::*;
use crate::replica::runtime::Slot;

const KEYS: usize = 2 * KEYS_PER_BATCH + 10;
const LATCH: Lease = Lease::Latch { nonce: [1; 16] };

fn key(n: usize) -> KeyId {
    KeyId::new(Bucket::default(), Key::new(&n).unwrap())
}

impl Bench {
    fn with_keys(count: usize, lease: impl Fn(usize) -> Lease) -> Self {
        let mut bench = Self::new();
        (0..count).for_each(|n| bench.learn_first(&key(n), Entry { leases: vec![lease(n)], ..entry(1) }));
        bench.registers.take_writes(bench.cx.rules);
        bench
    }

    fn learn_first(&mut self, id: &KeyId, entry: Entry) {
        let slot = self.registers.table.records.open(id);
        self.registers.learner(&mut self.cx).learn(slot, Generation(0), entry);
    }

    fn slot(&self, n: usize) -> Slot {
        self.registers.records().find(&key(n)).unwrap()
    }

    /// Writes batches for as long as one is requested.
    fn write_small_batches(&mut self) {
        while self.registers.table.journal.lazy_since().is_some() {
            self.registers.table.records.take_changed();
            let writes = self.registers.take_writes(self.cx.rules);
            assert!(writes.puts.len().max(writes.removes.len()) <= KEYS_PER_BATCH);
            self.registers.continue_work(&mut self.cx);
        }
    }
}

#[test]
fn many_keys_vanish_at_once_but_are_written_and_deleted_in_small_batches() {
    let mut bench = Bench::with_keys(KEYS, |_| LATCH);
    let before = bench.registers.table.journal.last_change();
    bench.registers.submit(&bench.cx, &key(KEYS - 1), Origin::Cluster, put(entry(2)));
    bench.settle();
    bench.registers.table.records.take_changed();
    bench.learn_first(&LATCH.end(), Entry::of_end());
    assert!(bench.registers.table.records.take_changed().contains(&bench.slot(KEYS - 1)), "it is pinned");
    assert_eq!(bench.registers.records().state(bench.slot(KEYS - 2)).1, None);
    assert_eq!(bench.registers.attempts.take_woken(), Some(bench.slot(KEYS - 1)));
    bench.write_small_batches();
    let changed = bench.registers.records().changed_after(before);
    assert_eq!(changed.filter(|record| record.held().entry().is_none()).count(), KEYS);

    let (promised, rules) = (bench.registers.table.records.open(&key(KEYS)), bench.cx.rules);
    let ballot = Ballot { epoch: Epoch(0), round: Round(1), seat: seat(2), opening: Opening(1) };
    bench.registers.table.vote(rules, promised, |acceptor| acceptor.prepare(rules, Generation(0), ballot));
    bench.registers.take_writes(rules);
    bench.registers.table.raise_floor(rules, Generation(1));
    for step in 0..40 {
        bench.cx.now += bench.cx.settings.keep_names_for;
        bench.registers.sweep.step(&bench.cx, &mut bench.registers.table, Generation(1));
        if step % 10 == 9 {
            bench.write_small_batches();
        }
    }
    assert_eq!(bench.registers.records().len(), 2, "the page, and the key with an attempt");
}

#[test]
fn frequent_batches_each_free_fewer_keys() {
    let mut bench = Bench::with_keys(KEYS, |_| LATCH);
    bench.learn_first(&LATCH.end(), Entry::of_end());
    bench.registers.take_writes(bench.cx.rules);
    let freed = [1_000, 2, 0].map(|elapsed| {
        bench.cx.now += Duration::from_millis(elapsed);
        bench.registers.continue_work(&mut bench.cx);
        bench.registers.take_writes(bench.cx.rules).puts.len()
    });
    assert_eq!(freed, [KEYS_PER_BATCH, 100, 32]);
}

#[test]
fn an_idle_key_reads_as_at_the_floor_and_moves_there_when_opened() {
    let (mut bench, floor) = (Bench::with_keys(2, |_| LATCH), Generation(5));
    bench.learn_first(&LATCH.end(), Entry::of_end());
    let (idle, watched) = (bench.slot(0), bench.slot(1));
    bench.registers.table.records.pin(watched);
    bench.write_small_batches();
    bench.registers.table.raise_floor(bench.cx.rules, floor);
    let records = &mut bench.registers.table.records;
    assert_eq!(records.take_changed(), [watched]);
    assert_eq!((records.generation(idle), records.state(idle).0.generation), (floor, floor));
    assert_eq!(records.get(idle).unwrap().held().generation(), Generation(1));
    records.open(&key(0));
    assert_eq!(records.get(idle).unwrap().held().generation(), floor);
}

#[test]
fn many_deadlines_end_a_few_at_a_time() {
    let deadline = |n: usize| Lease::Deadline { unix_ms: 0, nonce: (n as u128).to_be_bytes() };
    let mut bench = Bench::with_keys(MAX_ENDING + 1, deadline);
    bench.registers.end_deadlines(&bench.cx, 0);
    assert!(!bench.registers.has_attempt(&deadline(MAX_ENDING).end()));
    bench.learn_first(&deadline(0).end(), Entry::of_end());
    bench.registers.continue_work(&mut bench.cx);
    assert!(bench.registers.has_attempt(&deadline(MAX_ENDING).end()));
}

#[test]
fn many_missed_ends_are_merged_in_several_turns() {
    let latch = |n: usize| Lease::Latch { nonce: (n as u128).to_be_bytes() };
    let (mut behind, mut ahead) = (Bench::with_keys(KEYS, latch), Bench::new());
    (0..KEYS).for_each(|n| ahead.learn_first(&latch(n).end(), Entry::of_end()));
    let page = ahead.registers.table.journal.learned_page(&ahead.cx.settings, ahead.registers.records(), 0);
    let Message::RevisedPage { ended, .. } = page else { panic!("not expected: {page:?}") };
    let turns = [(); 3].map(|()| behind.registers.learner(&mut behind.cx).merge_ended(&ended));
    assert_eq!(turns, [false, false, true]);
    assert!((0..KEYS).all(|n| behind.registers.records().has_ended(&latch(n))));
}
