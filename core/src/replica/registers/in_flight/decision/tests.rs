//! One row for each case. The attempt is in generation 1, and requests have arrived before query 2.

use super::super::pending::Admission;
use super::super::sent::Sent;
use super::Answer::{
    Done, Forgotten, Found, LeaseEnded, MayStillWin, Moved, PutErased, PutWon, UnknownGeneration, Vacant,
    WriteOnce,
};
use super::Decision::{FinishOwnEnds, Lost, Unknowable};
use super::*;
use crate::types::{CallId, Lease, RequestId, Value};
use crate::wire::Turn;

const NOW: Generation = Generation(1);
const VACANCY: Evidence<'_> = Evidence::Vacancy { query: 2 };

type Row<'a> = (&'static str, Pending, Evidence<'a>, Decision<'a>);

fn assert_rows<const N: usize>(rows: [Row<'_>; N]) {
    for (name, request, evidence, expected) in rows {
        assert_eq!(decide(Rules::default(), NOW, &request, evidence), expected, "{name}");
    }
}

fn permanent(n: u8) -> Entry {
    Entry { value: Value::yes(), leases: Vec::new(), request: RequestId([n; 16]) }
}

fn leased(n: u8) -> Entry {
    Entry { leases: vec![Lease::own_latch(RequestId([n; 16]))], ..permanent(n) }
}

/// The successor that swap `n` writes.
fn after(entry: &Entry, n: u8) -> Entry {
    entry.successor(RequestId([n; 16]), Some(Value::yes()))
}

fn request(goal: Goal) -> Pending {
    Pending::new(Origin::Own(CallId(1)), goal, 1, Admission::Admitted)
}

fn put(entry: &Entry, within: Option<u64>, turn: Option<Turn>) -> Pending {
    request(Goal::Put { entry: entry.clone(), within: within.map(Generation), turn })
}

/// Swap 7, of a revision in this generation.
fn swap(revision: u64, fate: Fate) -> Swap {
    let expected = KeyVersion { generation: NOW, revision };
    Swap { fate, ..Swap::new(expected, Some(Value::yes()), RequestId([7; 16]), false) }
}

fn swapping(swap: Swap) -> Pending {
    request(Goal::Swap(swap))
}

fn stored(learned: Option<&Entry>, winner: Option<u8>, own_leases: OwnLeases) -> Evidence<'_> {
    Evidence::Store(Stored { learned, winner: winner.map(|n| RequestId([n; 16])), own_leases })
}

fn store(learned: &Entry) -> Evidence<'_> {
    stored(Some(learned), None, OwnLeases::Open)
}

fn in_force(entry: &Entry) -> Read<'_> {
    Read { query: 2, entry, is_in_force: true, has_flagged_own: false }
}

fn read(entry: &Entry) -> Evidence<'_> {
    Evidence::Entry(in_force(entry))
}

#[test]
fn gets() {
    let (get, fixed, held) = (|| request(Goal::Get), &permanent(1), &leased(1));
    assert_rows([
        ("permanent entry", get(), store(fixed), Tell(Found(fixed))),
        ("lease not checked", get(), store(held), Wait),
        ("lease checked", get(), read(held), Tell(Found(held))),
        ("lease flagged", get(), Evidence::Entry(Read { is_in_force: false, ..in_force(held) }), Wait),
        ("read too early", get(), Evidence::Entry(Read { query: 1, ..in_force(held) }), Wait),
        ("revision may be replaced", Pending { fresh_from: Some(1), ..get() }, read(held), Wait),
        ("vacant", get(), VACANCY, Tell(Vacant)),
        ("vacant too early", get(), Evidence::Vacancy { query: 1 }, Wait),
        ("vacant in between", Pending { read_in: Some(Generation(0)), ..get() }, store(held), Tell(Vacant)),
    ]);
}

#[test]
fn puts() {
    let (own, rival, fixed) = (&leased(1), &leased(2), &permanent(3));
    let (plain, waiting) = (|| put(own, None, None), || put(own, None, Some(Turn::Last)));
    let flagged = Evidence::Entry(Read { has_flagged_own: true, ..in_force(rival) });
    assert_rows([
        ("chosen in force", plain(), stored(Some(own), Some(1), OwnLeases::Ended), Tell(PutWon(own))),
        ("only chosen", plain(), store(own), Wait),
        ("read in force", plain(), read(own), Tell(PutWon(own))),
        ("permanent win", put(fixed, None, None), store(fixed), Tell(PutWon(fixed))),
        ("permanent loss", put(&permanent(4), None, None), store(fixed), Tell(Found(fixed))),
        ("may have won earlier", plain(), store(fixed), Wait),
        ("lost", plain(), read(rival), Tell(Found(rival))),
        ("own lease flagged", plain(), flagged, FinishOwnEnds),
        ("own lease ended", plain(), stored(None, None, OwnLeases::Ended), Tell(LeaseEnded)),
        ("perhaps erased", plain(), stored(None, None, OwnLeases::MaybeErased), Wait),
        ("waits for the end", waiting(), read(rival), Wait),
        ("no end to wait for", waiting(), read(fixed), Tell(Found(fixed))),
        ("earlier generation", put(own, Some(0), None), store(rival), Tell(Moved)),
        ("later generation", put(own, Some(2), None), VACANCY, Tell(UnknownGeneration)),
        ("vacant", plain(), VACANCY, Wait),
    ]);
}

#[test]
fn swaps() {
    let (first, fixed) = (&leased(1).into_mutable(), &leased(1));
    let (own, rival) = (&after(first, 7), &after(first, 8));
    let (third, won) = (&after(own, 9), || Tell(Answer::SwapWon { entry: own.clone(), generation: NOW }));
    let at = |revision, fate| swapping(swap(revision, fate));
    let over = |fate| Swap { expected: KeyVersion::default(), ..swap(0, fate) };
    let forgotten = swapping(Swap { is_forgotten: true, ..swap(0, Fate::Unknown) });
    assert_rows([
        ("current version", at(0, Fate::Untried), read(first), Wait),
        ("chosen in force", at(0, Fate::Chosen), stored(Some(own), Some(7), OwnLeases::Open), won()),
        ("only chosen", at(0, Fate::Chosen), store(own), Wait),
        ("unmarked duplicate", at(0, Fate::Untried), read(own), won()),
        ("receipt", Pending { fresh_from: Some(3), ..at(0, Fate::Chosen) }, read(third), won()),
        ("lost", at(0, Fate::Unknown), read(rival), Tell(Found(rival))),
        ("receipt may have expired", forgotten, read(rival), Tell(Forgotten)),
        ("write-once", at(0, Fate::Untried), read(fixed), Tell(WriteOnce)),
        ("future version", at(1, Fate::Untried), read(first), Tell(Found(first))),
        ("retry of a future version", at(1, Fate::Unknown), read(first), Tell(MayStillWin)),
        ("over, and perhaps visible", swapping(over(Fate::Unknown)), store(first), Tell(LeaseEnded)),
        ("over, and not read", swapping(over(Fate::Untried)), store(first), Wait),
        ("over, and vacant", swapping(over(Fate::Lost)), VACANCY, Tell(Vacant)),
        ("erased", swapping(Swap { value: None, ..over(Fate::Chosen) }), store(first), Tell(Done)),
    ]);
}

#[test]
fn updates_and_sets() {
    let learned = &after(&leased(1).into_mutable(), 8);
    let of = |kind, fate| Swap { kind, ..swap(0, fate) };
    let (hint, set) = (Evidence::Hint { learned, offer: None }, of(SwapKind::Set { offered: 0 }, Fate::Lost));
    let offer = Evidence::Hint { learned, offer: Some(Offer { carrier: set.request, spare: 2 }) };
    let (request, expected) = (RequestId([9; 16]), learned.version_in(NOW));
    let carrier = |spare| Evidence::Carrier(Carrier { request, learned, expected, spare });
    let passenger = || swapping(Swap { carrier: Some(request), ..set.clone() });
    let carried = Tell(Answer::SwapWon { entry: after(learned, 7), generation: NOW });
    let outvoted = Pending { votes: Votes::ChoseRival(expected), ..swapping(swap(0, Fate::Lost)) };
    assert_rows([
        ("lost update", swapping(of(SwapKind::Update, Fate::Lost)), hint, Tell(Found(learned))),
        ("retried update", swapping(of(SwapKind::Update, Fate::Unknown)), hint, Wait),
        ("plain swap", swapping(swap(0, Fate::Lost)), hint, Wait),
        ("outvoted swap", outvoted, hint, Tell(Found(learned))),
        ("offer", swapping(set.clone()), offer, Tell(Answer::Offer { learned, spare: 2 })),
        ("passenger", passenger(), carrier(1), carried),
        ("no revision left", passenger(), carrier(0), Wait),
        ("not assigned", swapping(set.clone()), carrier(1), Wait),
    ]);
}

#[test]
fn inquiries() {
    let (entry, generation) = (&leased(1).into_mutable(), Generation(0));
    let sent = || Some(Box::new(Sent::first(generation, entry, Some(1))));
    let swap = || Pending { sent: sent(), ..swapping(swap(0, Fate::Unknown)) };
    let put = || Pending { sent: sent(), ..put(entry, None, None) };
    let ask = |question, replies, change: fn(&mut Inquired)| {
        let ([is_flagged, is_forgotten, is_retired, is_overdue], abstentions) =
            ([false; 4], Abstentions::TooFew);
        let mut inquired = Inquired {
            question,
            replies,
            abstentions,
            term: 1,
            is_flagged,
            is_forgotten,
            is_retired,
            is_overdue,
        };
        change(&mut inquired);
        Evidence::Inquiry(inquired)
    };
    let [receipt, leases, epoch] = [Question::Receipt, Question::Leases, Question::Epoch].map(Some);
    let abstentions = |change| ask(receipt, Replies::Quorum, change);
    let won = Tell(Answer::SwapWon { entry: entry.clone(), generation });
    assert_rows([
        ("in doubt", swap(), store(&permanent(2)), Wait),
        ("one receipt", swap(), ask(receipt, Replies::Few, |it| it.is_flagged = true), won),
        ("none in a quorum", swap(), ask(receipt, Replies::Quorum, |_| {}), Wait),
        ("none at all", swap(), ask(receipt, Replies::All, |_| {}), Lost),
        ("abstentions", swap(), abstentions(|it| it.abstentions = Abstentions::Quorum), Lost),
        (
            "the same in another term",
            swap(),
            abstentions(|it| (it.abstentions, it.term) = (Abstentions::Quorum, 2)),
            Lost,
        ),
        (
            "the same within a horizon",
            swap(),
            abstentions(|it| (it.abstentions, it.is_forgotten) = (Abstentions::Quorum, true)),
            Wait,
        ),
        (
            "another term, and a seat to come",
            swap(),
            abstentions(|it| (it.abstentions, it.term) = (Abstentions::Awaited, 2)),
            Wait,
        ),
        ("another term", swap(), ask(receipt, Replies::All, |it| it.term = 2), Unknowable),
        ("horizon", swap(), ask(receipt, Replies::All, |it| it.is_forgotten = true), Unknowable),
        ("silent seat", swap(), ask(receipt, Replies::Quorum, |it| it.is_overdue = true), Unknowable),
        ("no lease flagged", put(), ask(leases, Replies::Quorum, |_| {}), Lost),
        ("a lease flagged", put(), ask(leases, Replies::All, |it| it.is_flagged = true), Wait),
        ("own latch ended", put(), ask(epoch, Replies::All, |_| {}), Tell(PutErased(generation))),
        ("own latch retired", put(), ask(epoch, Replies::All, |it| it.is_retired = true), Unknowable),
        ("other lease ended", put(), ask(None, Replies::All, |_| {}), Unknowable),
    ]);
}
