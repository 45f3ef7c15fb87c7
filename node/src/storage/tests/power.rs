//! Power cuts and full disks at every step: all acknowledged batches survive, plus at most the batch in flight.

use std::ops::Range;

use fastrand::Rng;
use paxoskv_core::Opening;
use paxoskv_core::storage::{Batch, StorageError};

use super::super::log::Plan;
use super::faulty::{Fault, Faulty};
use super::{Records, SMALL, after, batch, realistic, records, store, store_with};

/// Random puts and removes of a few keys, some of them long.
fn random_batch(random: &mut Rng, opening: Opening) -> Batch {
    let mut made = batch(opening, &[], &[]);
    for _ in 0..random.usize(1..5) {
        let key = vec![b'k', random.u8(0..12)];
        if random.u8(..) < 50 {
            made.removes.push(key);
        } else {
            // Long runs of zeros must not look like sectors that were never written.
            let value = vec![
                if random.bool() { 0 } else { random.u8(..) };
                random.usize(0..60) * random.usize(1..50)
            ];
            made.puts.push(paxoskv_core::storage::Record { key, value });
        }
    }
    made
}

/// Runs a store repeatedly, ending each run with one of the faults. Returns the number of acknowledged batches.
fn runs(seed: u64, plan: Plan, faults: &[Fault]) -> usize {
    let (mut random, disk) = (Rng::with_seed(seed), Faulty::default());
    // The possible sets of records, and the last reported opening.
    let (mut possible, mut opening, mut acknowledged) = (vec![Records::new()], Opening::default(), 0);
    for run in 0..8 {
        disk.fail_after(random.usize(0..90), faults[random.usize(..faults.len())]);
        let mut store = store_with(&disk, plan);
        match store.open() {
            Ok(loaded) => {
                assert!(loaded.opening > opening, "seed {seed}, run {run}: the opening is not counted up");
                opening = loaded.opening;
                let found = records(&loaded);
                assert!(possible.contains(&found), "seed {seed}, run {run}: other records");
                possible = vec![found];
                loop {
                    let batch = random_batch(&mut random, opening);
                    let before = possible.pop().expect("the records");
                    let then = after(&before, &batch);
                    if store.apply(&batch).is_err() {
                        possible = vec![before, then];
                        break;
                    }
                    possible = vec![then];
                    acknowledged += 1;
                }
            }
            Err(error) => {
                assert!(!error.to_string().contains("damaged"), "seed {seed}, run {run}: {error}")
            }
        }
        drop(store);
        disk.recover(&mut random);
    }
    assert!(possible.contains(&super::content(&disk).expect("no fault")), "seed {seed}, at the end");
    acknowledged
}

const ALL_FAULTS: [Fault; 4] = [Fault::PowerCut, Fault::Kill, Fault::Full, Fault::SyncFails];

/// Runs these seeds, which must acknowledge more than `batches` each on average.
fn many_runs(seeds: Range<u64>, plan: Plan, faults: &[Fault], batches: usize) {
    let acknowledged: usize = seeds.clone().map(|seed| runs(seed, plan, faults)).sum();
    assert!(acknowledged > batches * seeds.count(), "{acknowledged}");
}

fn shortages() -> [Fault; 5] {
    [0, 1, 2, 5, 20].map(Fault::Shortage)
}

#[test]
fn acknowledged_batches_survive_a_power_cut_at_any_step() {
    many_runs(0..40, SMALL, &[Fault::PowerCut], 5);
}

#[test]
fn acknowledged_batches_survive_a_full_disk_at_any_step() {
    many_runs(0..10, SMALL, &[Fault::Full], 6);
}

#[test]
fn acknowledged_batches_survive_all_faults_in_any_order() {
    many_runs(0..60, SMALL, &ALL_FAULTS, 4);
}

#[test]
fn acknowledged_batches_survive_a_wait_for_space() {
    many_runs(0..10, SMALL, &shortages(), 6);
}

#[test]
fn a_refused_write_is_repeated_once_there_is_space() {
    // The second batch is appended to the segment, or needs a new one.
    for length in [3_000, 40_000] {
        let disk = Faulty::default();
        let mut store = store_with(&disk, realistic());
        let opening = store.open().unwrap().opening;
        let [first, second] =
            [(b"a", 10), (b"b", length)].map(|(key, n)| batch(opening, &[(key, &vec![1; n])], &[]));
        store.apply(&first).unwrap();
        disk.fail_after(0, Fault::Shortage(1_000));
        store.apply(&second).unwrap();
        assert_eq!(disk.waits(), 1);
        disk.recover(&mut Rng::with_seed(0));
        assert!(super::content(&disk).unwrap() == after(&after(&Records::new(), &first), &second));
    }
}

#[test]
#[ignore = "long"]
fn acknowledged_batches_survive_more_seeds() {
    let first = std::env::var("PAXOSKV_TEST_SEED").map_or(0, |seed| seed.parse().unwrap());
    let seeds = |count| first..first + count;
    many_runs(seeds(400), SMALL, &[Fault::PowerCut], 5);
    many_runs(seeds(100), SMALL, &[Fault::Full], 6);
    many_runs(seeds(600), SMALL, &ALL_FAULTS, 4);
    many_runs(seeds(100), SMALL, &shortages(), 6);
    many_runs(seeds(200), realistic(), &ALL_FAULTS, 50);
}

#[test]
fn acknowledged_batches_survive_all_faults_in_segments_of_several_blocks() {
    many_runs(0..20, realistic(), &ALL_FAULTS, 50);
}

#[test]
fn a_power_cut_spares_the_acknowledged_batch_in_the_same_block() {
    // The first batch ends at each offset around a block boundary.
    for length in 3530..3570 {
        let (disk, mut random) = (Faulty::default(), Rng::with_seed(length as u64));
        let mut store = store_with(&disk, realistic());
        let opening = store.open().unwrap().opening;
        let [first, second] = [b"a", b"b"].map(|key| batch(opening, &[(key, &vec![1; length])], &[]));
        store.apply(&first).unwrap();
        disk.fail_after(1, Fault::PowerCut);
        store.apply(&second).unwrap_err();
        let acknowledged = after(&Records::new(), &first);
        let possible = [after(&acknowledged, &second), acknowledged];
        for _ in 0..4 {
            let copy = disk.copy();
            copy.recover(&mut random);
            assert!(possible.contains(&super::content(&copy).unwrap()), "length {length}");
        }
    }
}

#[test]
fn segments_are_written_in_aligned_blocks() {
    let disk = Faulty::default();
    let mut store = store_with(&disk, realistic());
    let opening = store.open().unwrap().opening;
    for (key, length) in (0..).zip([1, 500, 5000, 600_001, 3]) {
        store.apply(&batch(opening, &[(&[key], &vec![1; length])], &[])).unwrap();
    }
    assert_eq!(disk.misaligned(), 0);
    assert_eq!(super::content(&disk).unwrap().len(), 5);
}

#[test]
fn the_log_is_rewritten_only_once_it_is_mostly_obsolete() {
    let disk = Faulty::default();
    let has_snapshot = || disk.list().iter().any(|name| name.ends_with(".snapshot"));
    let write_each_key_twice = || {
        let mut store = store_with(&disk, realistic());
        let opening = store.open().unwrap().opening;
        assert!(!has_snapshot());
        for n in 0..200_u8 {
            store.apply(&batch(opening, &[(&[n / 2], &[n; 800])], &[])).unwrap();
        }
    };
    write_each_key_twice();
    assert!(!has_snapshot() && disk.list().len() > 2 * SMALL.most_segments, "{:?}", disk.list());
    write_each_key_twice();
    assert!(has_snapshot());
    let expected: Records = (0..100).map(|key| (vec![key], vec![2 * key + 1; 800])).collect();
    assert!(super::content(&disk).unwrap() == expected);
}

#[test]
fn restarts_do_not_accumulate_segments() {
    let disk = Faulty::default();
    for n in 0..20 {
        let mut store = store_with(&disk, realistic());
        let opening = store.open().unwrap().opening;
        store.apply(&batch(opening, &[(&[n], &[n; 100])], &[])).unwrap();
        assert!(disk.list().len() <= SMALL.most_segments + 3, "{:?}", disk.list());
    }
}

#[test]
fn a_batch_of_another_opening_is_refused() {
    let disk = Faulty::default();
    drop(store(&disk).open().unwrap());
    let mut store = store(&disk);
    assert_eq!(store.open().unwrap().opening, Opening(2));
    let late = StorageError::TakenOver { found: Opening(2), expected: Opening(1) };
    assert_eq!(store.apply(&batch(Opening(1), &[(b"late", b"!")], &[])), Err(late.clone()));
    assert_eq!(store.apply(&batch(Opening(2), &[], &[])), Err(late), "and it stays so");
}

#[test]
fn after_a_failed_write_every_later_one_fails_with_the_first_error() {
    let disk = Faulty::default();
    let mut store = store(&disk);
    let opening = store.open().unwrap().opening;
    store.apply(&batch(opening, &[(b"a", b"1")], &[])).unwrap();
    disk.fail_after(0, Fault::Full);
    let first = store.apply(&batch(opening, &[(b"b", b"2")], &[])).unwrap_err();
    assert!(first.to_string().contains("the test's disk/store-000001-000001.log"), "{first}");
    disk.recover(&mut Rng::new());
    let steps = disk.steps();
    assert_eq!(store.apply(&batch(opening, &[(b"c", b"3")], &[])).unwrap_err(), first);
    assert_eq!(store.open().unwrap_err(), first);
    assert_eq!(disk.steps(), steps, "the disk was left alone");
}

#[test]
fn the_log_is_rewritten_again_and_again() {
    let disk = Faulty::default();
    let mut store = store(&disk);
    let opening = store.open().unwrap().opening;
    let mut most = 0;
    for n in 0..200_u8 {
        store.apply(&batch(opening, &[(&[n % 3], &[7; 400])], &[])).unwrap();
        most = most.max(disk.list().len());
    }
    assert!(most < 7, "{most} files");
    assert!(disk.list().iter().any(|name| name.ends_with(".snapshot")), "{:?}", disk.list());
    drop(store);
    assert_eq!(super::content(&disk).unwrap().len(), 3);
}

#[test]
fn a_log_that_cannot_be_rewritten_goes_on() {
    let disk = Faulty::default();
    let mut store = store(&disk);
    let opening = store.open().unwrap().opening;
    for n in 0..40_u8 {
        disk.forbid(".snapshot");
        store.apply(&batch(opening, &[(&[n % 3], &[7; 400])], &[])).unwrap();
    }
    assert!(
        disk.list().iter().all(|name| name.ends_with(".log")),
        "what was written of it stays: {:?}",
        disk.list()
    );
    disk.forbid("nothing");
    for n in 0..40_u8 {
        store.apply(&batch(opening, &[(&[n % 3], &[8; 400])], &[])).unwrap();
    }
    assert!(disk.list().iter().any(|name| name.ends_with(".snapshot")), "{:?}", disk.list());
    drop(store);
    let found = super::content(&disk).unwrap();
    assert!(found.len() == 3 && found.values().all(|value| *value == [8; 400]), "{found:?}");
}

#[test]
fn a_log_that_is_not_the_same_when_it_is_read_again_is_not_rewritten() {
    let (disk, mut expected) = (Faulty::default(), Records::new());
    let mut store = store(&disk);
    let opening = store.open().unwrap().opening;
    let (second, fourth) = ("store-000001-000002.log", "store-000001-000004.log");
    let (mut before, mut whole) = (Vec::new(), Vec::new());
    // Until the second segment is closed, and rewritten with the first one.
    for n in 0.. {
        if disk.list().iter().any(|name| name == fourth) {
            break;
        }
        // The disk has only pretended to write the last batch.
        let written = disk.bytes(second);
        if written != whole {
            before = std::mem::replace(&mut whole, written);
        }
        disk.forget_after_reading(second, before.clone());
        let batch = batch(opening, &[(&[n], &[n; 300])], &[]);
        store.apply(&batch).unwrap();
        expected = after(&expected, &batch);
    }
    assert!(disk.bytes(second) == before && before != whole, "it was not read");
    assert!(disk.list().iter().all(|name| name.ends_with(".log")), "{:?}", disk.list());
    drop(store);
    disk.change(second, |bytes| *bytes = whole);
    assert!(super::content(&disk).unwrap() == expected);
}

#[test]
fn a_disk_that_loses_a_batch_between_two_readings_is_an_error() {
    let disk = Faulty::default();
    let mut first = store(&disk);
    let opening = first.open().unwrap().opening;
    let name = "store-000001-000001.log";
    let before = disk.bytes(name);
    first.apply(&batch(opening, &[(b"a", &[1; 300])], &[])).unwrap();
    drop(first);
    let copy = disk.copy();
    copy.forget_after_reading(name, before.clone());
    let error = super::content(&copy).unwrap_err().to_string();
    assert!(error.contains("between two reads"), "{error}");
}

#[test]
fn a_log_whose_end_is_lost_is_not_rewritten() {
    let disk = Faulty::default();
    let mut store = store(&disk);
    let opening = store.open().unwrap().opening;
    let second = "store-000001-000002.log";
    let mut before = Vec::new();
    // One fills the first segment, two the second one.
    for n in 0..3 {
        before = disk.bytes(second);
        store.apply(&batch(opening, &[(&[n], &[n; 1400])], &[])).unwrap();
    }
    assert!(before != disk.bytes(second) && before[512..].iter().any(|byte| *byte != 0));
    disk.change(second, |bytes| *bytes = before);
    // With the next one both are closed, and would be rewritten.
    store.apply(&batch(opening, &[(&[3], &[3; 1400])], &[])).unwrap();
    assert!(disk.list().iter().all(|name| name.ends_with(".log")), "{:?}", disk.list());
}

#[test]
fn removing_records_frees_the_disk_without_further_writes() {
    let disk = Faulty::default();
    let mut store = store_with(&disk, realistic());
    let opening = store.open().unwrap().opening;
    (0..50).for_each(|n| store.apply(&batch(opening, &[(&[n], &[n; 5000])], &[])).unwrap());
    (1..50).for_each(|n| store.apply(&batch(opening, &[], &[&[n]])).unwrap());
    let size: usize = disk.list().iter().map(|name| disk.bytes(name).len()).sum();
    assert!(size < 90_000, "{size} bytes");
    assert_eq!(super::content(&disk).unwrap().len(), 1);
}
