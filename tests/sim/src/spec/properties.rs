//! What must hold in every state, and the states that bounds can be required to reach.

use stateright::Property;

use super::request::{Answer, History};
use super::store::{Entry, Mode, Store};
use super::world::World;
use super::{Outcome, Spec};

pub(super) fn safety() -> [Property<Spec>; 5] {
    [
        Property::always("agreement", |_, world: &World| agreement(&world.history)),
        Property::always("one entry in force", |_, world: &World| one_entry_in_force(&world.history)),
        Property::always("exactly once", |_, world: &World| exactly_once(&world.history)),
        Property::always("no resurrection", |_, world: &World| no_resurrection(&world.history)),
        Property::always("fresh reads", |_, world: &World| fresh_reads(&world.history)),
    ]
}

/// A register has one entry.
fn agreement(history: &History) -> bool {
    history.chosen.is_sorted_by(|a, b| a.version < b.version)
}

/// Every generation but the latest has ended. So a lock has one holder, and fencing tokens grow.
fn one_entry_in_force(history: &History) -> bool {
    history.chosen.last().is_none_or(|latest| have_ended_before(history, latest.version.generation))
}

fn have_ended_before(history: &History, generation: u8) -> bool {
    history
        .chosen
        .iter()
        .all(|entry| entry.version.generation >= generation || history.ended.has(entry.lease))
}

/// A write is chosen at most once. It is chosen if its client is told that it won, and never if told that it lost.
/// After an inquiry's loss it may be chosen, but is never learned.
fn exactly_once(history: &History) -> bool {
    let times = |request| history.chosen.iter().filter(|entry| entry.writer == request).count();
    history.chosen.iter().all(|entry| times(entry.writer) == 1 && !history.lost.has(entry.writer))
        && history.void.iter().all(|request| !history.learned.has(request))
        && winner(history).is_none_or(|answer| times(answer.request) == 1)
}

/// After a lease has ended, no new read returns an entry that has it, and no new write with it wins or is read.
fn no_resurrection(history: &History) -> bool {
    let read = history.answer.and_then(|answer| answer.read);
    winner(history).is_none_or(|answer| history.timely.has(answer.request))
        && read.is_none_or(|(read, found)| {
            found.is_none_or(|entry| !read.ended.has(entry.lease) && history.timely.has(entry.writer))
        })
}

/// A read finds no earlier state than was chosen before it began. A vacancy follows the end of every earlier entry.
fn fresh_reads(history: &History) -> bool {
    history.answer.and_then(|answer| answer.read).is_none_or(|(read, found)| match found {
        Some(entry) => Some(entry.version) >= read.latest,
        None => {
            read.latest.is_none_or(|latest| latest.generation < read.generation)
                && have_ended_before(history, read.generation)
        }
    })
}

fn winner(history: &History) -> Option<Answer> {
    history.answer.filter(|answer| answer.outcome == Some(Outcome::Won))
}

/// The last step's answer, with the entry that its read found.
fn found(world: &World) -> Option<(Answer, Entry)> {
    let answer = world.history.answer?;
    Some((answer, answer.read?.1?))
}

/// A `sometimes` property.
pub(super) type Goal = (&'static str, fn(&Spec, &World) -> bool);

pub(super) const LOSS: Goal = ("a swap loses", |_, world| !world.history.lost.is_empty());

pub(super) const WIN_AFTER_CRASH: Goal = ("a write wins after a crash", |_, world| {
    winner(&world.history).is_some() && world.stores.iter().any(|store| store.opening > 0)
});

pub(super) const REVISION: Goal = ("a read finds a swapped entry", |_, world| {
    found(world).is_some_and(|(_, entry)| entry.version.revision > 0)
});

pub(super) const VACANCY: Goal = ("a read finds the key vacant after an end", |_, world| {
    let read = world.history.answer.and_then(|answer| answer.read);
    read.is_some_and(|(read, found)| found.is_none() && !read.ended.is_empty())
});

pub(super) const RECEIPT: Goal = ("a replaced swap wins by its receipt", |_, world| {
    found(world)
        .is_some_and(|(answer, entry)| answer.outcome == Some(Outcome::Won) && entry.writer != answer.request)
});

pub(super) const FORGOTTEN: Goal = ("a chosen swap is within a horizon", |_, world| {
    found(world)
        .is_some_and(|(answer, entry)| is_chosen_but_unknown(world, answer) && entry.version.generation == 0)
});

pub(super) const OUTLIVED: Goal = ("a chosen swap finds its generation over", |_, world| {
    let is_over = |answer: &Answer| answer.read.is_some_and(|(read, _)| read.generation > 0);
    world.history.answer.filter(is_over).is_some_and(|answer| is_chosen_but_unknown(world, answer))
});

fn is_chosen_but_unknown(world: &World, answer: Answer) -> bool {
    answer.outcome == Some(Outcome::Unknown) && is_chosen(world, answer)
}

fn is_chosen(world: &World, answer: Answer) -> bool {
    world.history.chosen.iter().any(|entry| entry.writer == answer.request)
}

fn is_in_last_epoch(spec: &Spec, answer: Answer) -> bool {
    usize::from(answer.epoch) + 1 == spec.bounds.rosters.len()
}

pub(super) const INQUIRY_WIN: Goal = ("a swap wins after its end, in the last epoch", |spec, world| {
    let is_vacant = |store: &Store| store.generation > 0;
    winner(&world.history).is_some_and(|answer| is_in_last_epoch(spec, answer))
        && world.stores.iter().all(is_vacant)
});

pub(super) const ABSTENTIONS: Goal =
    ("a swap loses by an inquiry that a store has not received", |_, world| {
        world.history.answer.is_some_and(|answer| answer.outcome == Some(Outcome::Void))
            && world.stores.iter().any(|store| store.generation == 0 && store.vote.is_some())
    });

pub(super) const VOID: Goal = ("a chosen swap loses by an inquiry, in the last epoch", |spec, world| {
    world.history.answer.is_some_and(|answer| {
        answer.outcome == Some(Outcome::Void) && is_chosen(world, answer) && is_in_last_epoch(spec, answer)
    })
});

pub(super) const SECOND_PUT: Goal = ("a put that has lost wins a later generation", |_, world| {
    winner(&world.history).is_some_and(|answer| world.history.moved.has(answer.request))
});

pub(super) const SWAP_END_AND_EPOCH: Goal = ("a chosen swap has ended in the last epoch", |spec, world| {
    world.history.answer.is_some_and(|answer| is_chosen(world, answer) && is_in_last_epoch(spec, answer))
        && !world.history.ended.is_empty()
});

pub(super) const SUCCESSOR: Goal = ("two generations are chosen", |_, world| {
    world.history.chosen.iter().filter(|entry| entry.version.revision == 0).count() > 1
});

pub(super) const LAST_EPOCH: Goal = ("a write wins in the last epoch", |spec, world| {
    winner(&world.history).is_some_and(|answer| is_in_last_epoch(spec, answer))
});

pub(super) const INHERITED_VOTE: Goal = ("a voter holds a vote of an earlier epoch", |_, world| {
    let mut voters = world.stores.iter().filter(|store| store.mode == Mode::Voting);
    voters.any(|store| store.vote.is_some_and(|(ballot, _)| ballot.epoch < store.epoch))
});

pub(super) const BELOW_FLOOR: Goal = ("a read finds an entry in force below the floor", |spec, world| {
    let is_below = |(answer, entry): (Answer, Entry)| {
        (0..=answer.epoch).any(|epoch| entry.version.generation < spec.roster(epoch).floor)
    };
    found(world).is_some_and(is_below)
});

pub(super) const AT_FLOOR: Goal = ("an entry is chosen at the floor", |_, world| {
    let is_floor = |generation| generation > 0 && world.stores.iter().any(|store| store.floor == generation);
    world.history.chosen.iter().any(|entry| is_floor(entry.version.generation))
});
