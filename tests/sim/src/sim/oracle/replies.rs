//! Invariants of an acceptor's replies.

use paxoskv_core::paxos::{Acceptor, AcceptorState, QueryId};
use paxoskv_core::wire::Message;
use paxoskv_core::{Ballot, Opening, Register, Round};

use super::ledger::{Ledger, Proposal};
use super::{Question, Route};
use crate::sim::disk::Disk;

/// The Accept and the reply for which a shared vote stands.
pub(super) fn as_accepted(message: &Message) -> Option<(Question, Message)> {
    let Message::Voted { ref register, revision, ballot, flagged } = *message else { return None };
    let question = Question {
        register: register.clone(),
        revision,
        epoch: ballot.epoch,
        ballot: Some(ballot),
        is_accept: true,
        spans_generations: false,
        openings: Vec::new(),
    };
    Some((question, Message::Accepted { query: QueryId { opening: ballot.opening, number: 0 }, flagged }))
}

/// A process must not answer a query that was sent after another process had opened its store.
pub(super) fn check_current(reply: &Message, question: &Question, route: Route) -> Result<(), String> {
    let is_replaced = question.openings.get(route.from).is_some_and(|opening| *opening > route.opening);
    if is_replaced && !matches!(reply, Message::Rejected { .. }) {
        return Err(format!("a process replies after its store was opened by another: {reply:?}"));
    }
    Ok(())
}

/// The state that a reply reports must be on its sender's disk.
pub(super) fn check_durable(reply: &Message, question: &Question, disk: &Disk) -> Result<(), String> {
    let Question { register, ballot, .. } = question;
    let (at, promise) = match reply {
        // A sender that knows the outcome needs no promise, and a crash can only make it learn the outcome again.
        Message::Promise { state: AcceptorState::Learned { .. }, .. }
        | Message::ReadReply { state: AcceptorState::Learned { .. }, .. } => return Ok(()),
        Message::Promise { state, .. } => (accepted(state), *ballot),
        Message::Accepted { .. } => (*ballot, *ballot),
        Message::ReadReply { state, .. } => (accepted(state), None),
        _ => return Ok(()),
    };
    let revision = match reply {
        Message::ReadReply { state: AcceptorState::Revising { next, .. }, .. } => next.first_revision(),
        _ => question.revision,
    };
    // A row below the floor does not count, unless it is known to be chosen.
    // The batch that releases an empty reply can also seal the store and delete the row. The seal keeps any promise.
    let is_kept = promise.is_none_or(|ballot| disk.is_sealed(ballot.epoch));
    let is_deleted = at.is_none() && is_kept && disk.row(&register.id).is_none();
    let floor = if is_deleted { disk.next_floor() } else { disk.floor() };
    let first = Acceptor { generation: floor, ..Acceptor::default() };
    let counts = |row: &&Acceptor| row.generation >= first.generation || is_learned(row);
    let row = disk.row(&register.id).filter(counts).unwrap_or(&first);
    let (durable, asked) = ((row.generation, open_revision(row)), (register.generation, revision));
    let is_over = durable > asked || revision == 0 && is_learned(row);
    let holds = at.is_none_or(|at| accepted(&row.state).is_some_and(|durable| durable >= at));
    let promises = promise.is_none_or(|ballot| row.promised >= Some(ballot));
    if is_over || durable == asked && holds && promises {
        return Ok(());
    }
    Err(format!("a reply left before it was durable: {reply:?} about {register:?}, on disk: {row:?}"))
}

/// No `Fenced` reply leaves while its sender holds an undecided round-0 vote of the home seat's earlier openings that
/// is chosen or can still be. The home seat would miss that entry when it catches up, and use round 0 again.
pub(super) fn check_fenced(
    ledger: &Ledger,
    disks: &[Disk],
    route: Route,
    from: Opening,
) -> Result<(), String> {
    let (disk, epoch) = (&disks[route.from], disks[route.from].voted_in);
    // A sealed store hands its votes to the next epoch, where fences start again.
    let Some(members) = ledger.rosters.of(epoch).filter(|_| !disk.is_sealed(epoch)) else { return Ok(()) };
    let Some(home) = route.to.and_then(|to| members.seat_of(&disks[to])) else { return Ok(()) };
    let is_fenced = |ballot: Ballot| {
        (ballot.epoch, ballot.round, ballot.seat) == (epoch, Round(0), home) && ballot.opening < from
    };
    for (id, row) in disk.rows().filter(|(_, row)| row.is_unlearned()) {
        let register = Register { id: id.clone(), generation: row.generation };
        let revision = open_revision(row);
        for proposal in ledger.proposals(&register, revision) {
            let may_vote = |other: &Disk| {
                has_voted(other, proposal) || !rejects(other, &register, revision, proposal.ballot)
            };
            if is_fenced(proposal.ballot) && has_voted(disk, proposal) && members.is_quorum(disks, may_vote) {
                return Err(format!(
                    "Fenced leaves disk {} with an undecided vote at {} in {register:?}, which can still be chosen",
                    route.from, proposal.ballot
                ));
            }
        }
    }
    Ok(())
}

fn has_voted(disk: &Disk, proposal: &Proposal) -> bool {
    disk.store.is_some_and(|store| proposal.voters.contains(&store))
}

/// Whether a store's durable state keeps it from accepting a ballot.
fn rejects(disk: &Disk, register: &Register, revision: u64, ballot: Ballot) -> bool {
    let is_past = |row: &Acceptor| {
        (row.generation, open_revision(row), row.promised) > (register.generation, revision, Some(ballot))
    };
    disk.is_sealed(ballot.epoch) || disk.row(&register.id).is_some_and(is_past)
}

/// The revision that a row's promise and vote are for.
pub(super) fn open_revision(row: &Acceptor) -> u64 {
    row.state.learned().map_or(0, |entry| entry.revision() + 1)
}

fn is_learned(row: &Acceptor) -> bool {
    row.state.learned().is_some()
}

fn accepted(state: &AcceptorState) -> Option<Ballot> {
    state.vote().map(|(ballot, _)| ballot)
}
