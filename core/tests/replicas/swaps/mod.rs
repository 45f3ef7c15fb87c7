//! Scripted schedules for the rules of swaps and TTL sessions. They use one key, whose home is seat 1.

mod combined;
mod erasing;
mod hedged;
mod inquiries;
mod reads;
mod recovery;
mod retention;
mod shared_votes;
mod slow_updates;
mod ttl;
mod writes;

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{CallId, Entry, Generation, KeyVersion, Lease, RequestId, Roster, SavedKey, Value};

use crate::rules::sent_by;
use paxoskv_support::stepped::{World, get, key_at};

/// An erasable entry with the value 0. Seat 2 is the home of its latch.
fn erasable() -> Entry {
    let ends_at_2 = |request: &RequestId| Roster::empty(3).home(&Lease::own_latch(*request).end()).get() == 2;
    let request = (200..).map(|n| RequestId([n; 16])).find(ends_at_2).unwrap();
    Entry { value: Value::new(&0).unwrap(), leases: vec![Lease::own_latch(request)], request }
}

fn with_entry(world: World, entry: Entry) -> World {
    let mut world = world.begin();
    let put = world.call(1, Op::Put { id: key_at(1), entry, within: None, turn: None }, None);
    assert!(world.has_value(put));
    world.pass(2);
    world
}

fn with_key(world: World) -> World {
    with_entry(world, erasable().into_mutable())
}

fn version(revision: u64) -> KeyVersion {
    KeyVersion { generation: Generation(0), revision }
}

fn replace(revision: u64, value: Option<u8>, is_retry: bool) -> Op {
    let (request, value) = (RequestId([value.unwrap_or(99); 16]), value.map(|n| Value::new(&n).unwrap()));
    Op::Swap { id: key_at(1), expected: version(revision), value, request, is_retry }
}

fn swap(revision: u64, value: u8) -> Op {
    replace(revision, Some(value), false)
}

fn retry(revision: u64, value: u8) -> Op {
    replace(revision, Some(value), true)
}

fn is_decision(message: &Message) -> bool {
    matches!(message, Message::Decided { .. } | Message::DecidedRevision { .. })
}

/// Steps that the tests of swaps share.
trait SwapSteps {
    fn has_won(&self, call: CallId) -> bool;
    /// Makes a call, and lets time pass until it has an outcome.
    fn finish(&mut self, at: u8, op: Op) -> CallId;
    fn wins(&mut self, at: u8, op: Op) -> bool;
    fn revision_of(&self, call: CallId) -> Option<u64>;
    fn read(&mut self, at: u8) -> Option<u64>;
    /// Makes a call. Also returns the first message of a kind that the node sends for it.
    fn capture(&mut self, at: u8, op: Op, is_wanted: fn(&Message) -> bool) -> (CallId, Message);
    fn saved(&mut self, at: u8) -> Vec<SavedKey>;
    /// Seats 1 and 2 choose revision 1. Only seat 1 learns that, and fails.
    fn swap_and_fail(&mut self);
    /// Seats 2 and 3 end the latch. Seat 1 knows nothing of that, and proposes a swap to seat 2.
    fn swap_after_end(&mut self) -> CallId;
}

impl SwapSteps for World {
    fn has_won(&self, call: CallId) -> bool {
        matches!(self.outcome(call), Some(Outcome::Value { won: true, .. } | Outcome::Ended {}))
    }

    fn finish(&mut self, at: u8, op: Op) -> CallId {
        let call = self.call(at, op, Some(5));
        while self.outcome(call).is_none() {
            self.pass_milliseconds(20);
        }
        call
    }

    fn wins(&mut self, at: u8, op: Op) -> bool {
        let call = self.finish(at, op);
        self.has_won(call)
    }

    fn revision_of(&self, call: CallId) -> Option<u64> {
        let Outcome::Value { entry, .. } = self.outcome(call)? else { return None };
        Some(entry.revision())
    }

    fn read(&mut self, at: u8) -> Option<u64> {
        let call = self.finish(at, get(&key_at(1)));
        self.revision_of(call)
    }

    fn capture(&mut self, at: u8, op: Op, is_wanted: fn(&Message) -> bool) -> (CallId, Message) {
        let mut call = None;
        let sent = sent_by(self, at, |world| call = Some(world.call(at, op, None)));
        (call.unwrap(), sent.into_iter().find(is_wanted).unwrap())
    }

    fn saved(&mut self, at: u8) -> Vec<SavedKey> {
        let call = self.finish(at, Op::Backup { number: None, after: None });
        let Some(Outcome::Backup { keys, .. }) = self.outcome(call) else { panic!("no backup") };
        keys.clone()
    }

    fn swap_and_fail(&mut self) {
        self.arrives = Some(|_, to, message| to != 3 && !is_decision(message));
        assert!(self.wins(1, swap(0, 1)));
        self.kill(1);
        self.arrives = None;
    }

    fn swap_after_end(&mut self) -> CallId {
        self.arrives = Some(|from, to, message| match message {
            Message::Accept { .. } => to == from + 1,
            message => matches!(message, Message::Accepted { .. }),
        });
        assert!(self.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        let call = self.call(1, swap(0, 1), None);
        self.arrives = None;
        call
    }
}
