//! The state of the whole model, and its steps.

use super::inquiry::Left;
use super::request::{History, Request};
use super::set::Set;
use super::store::{Ballot, Entry, Mode, Store, Version};
use super::{Call, FIRST, Id, Rule, Spec};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    pub(super) stores: Vec<Store>,
    /// One for each store, but only with inquiries.
    left: Vec<Option<Left>>,
    /// One for each call.
    requests: Vec<Request>,
    /// The epoch of the latest chosen roster, and whether a quorum has frozen in it.
    epoch: u8,
    is_frozen: bool,
    pub(super) history: History,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A seat sends Prepare, Accept in round 0, or the end of a lease.
    Propose { call: Id },
    /// A seat sends Read.
    Read { call: Id },
    /// A seat reports a vacancy to a get whose earlier read found a generation that is now over.
    FindVacancy { call: Id },
    /// A seat sends the Read of an inquiry.
    Inquire { call: Id },
    /// A store receives the query of a call, and its seat receives the reply.
    Deliver { call: Id, store: Id },
    /// A store casts the deciding vote for an inquiring call. Another seat may count it, but not its own.
    LoseVote { call: Id, store: Id },
    /// A store votes in round 0 for an inquiring call, and no seat receives the reply.
    HideVote { call: Id, store: Id },
    /// A store learns a chosen entry.
    Learn { store: Id, entry: Entry },
    /// A store writes what it has learned.
    Write { store: Id },
    /// A store learns that its entry's lease has ended.
    Vacate { store: Id },
    /// A store drops its vacant row.
    Forget { store: Id },
    /// A store drops the receipt of an entry.
    ExpireReceipt { store: Id, entry: Entry },
    /// A seat crashes and reopens its store.
    Crash { store: Id },
    /// A quorum drains, catches up and freezes.
    Freeze { quorum: Set },
    /// A store learns the roster of an epoch. For the first store, this step also chooses that roster.
    Seal { store: Id, epoch: u8 },
    /// A sealed store completes its state transfer.
    TakeOver { store: Id, sources: Set },
}

impl World {
    pub(super) fn new(spec: &Spec) -> Self {
        let last = spec.bounds.rosters.iter().flat_map(|roster| roster.stores).max().unwrap_or(&0);
        let mut stores = vec![Store::default(); usize::from(*last) + 1];
        let mut history = History::default();
        if spec.bounds.has_entry {
            let entry =
                Entry { version: Version { generation: 0, revision: 0 }, lease: FIRST, writer: FIRST };
            spec.roster(0).stores.iter().for_each(|id| stores[usize::from(*id)].learn(spec.rules(), entry));
            history.chosen.push(entry);
            history.timely.insert(FIRST);
            history.learned.insert(FIRST);
        }
        let requests = (0..).zip(spec.bounds.calls).map(|(call, _)| Request::new(spec, call)).collect();
        let left = if spec.has_inquiries() { vec![None; stores.len()] } else { Vec::new() };
        Self { stores, left, requests, epoch: 0, is_frozen: false, history }
    }

    /// The stores of an epoch's roster that meet a condition.
    fn members(&self, spec: &Spec, epoch: u8, condition: impl Fn(&Store) -> bool) -> Set {
        let ids = spec.roster(epoch).stores.iter().copied();
        ids.filter(|id| condition(&self.stores[usize::from(*id)])).collect()
    }

    /// The stores that reply to a query of an epoch.
    fn voters(&self, spec: &Spec, epoch: u8) -> Set {
        self.members(spec, epoch, |store| {
            (store.epoch == epoch || !spec.keeps(Rule::EpochsMatch))
                && (store.mode != Mode::Sealed || !spec.keeps(Rule::SealedSeatsAreSilent))
        })
    }

    /// Lists the steps that can happen next.
    pub(super) fn steps(&self, spec: &Spec, steps: &mut Vec<Step>) {
        for (call, request) in (0..).zip(&self.requests) {
            let Call { seat: id, epoch, .. } = spec.call(call);
            let seat = &self.stores[usize::from(id)];
            if epoch.is_none_or(|epoch| epoch == seat.epoch) && self.voters(spec, seat.epoch).has(id) {
                steps.extend(request.may_propose(spec, call, seat).then_some(Step::Propose { call }));
                steps.extend(request.may_read(spec, call).then_some(Step::Read { call }));
                steps.extend(request.vacancy(call, seat).map(|_| Step::FindVacancy { call }));
                steps.extend(request.may_inquire(seat).then_some(Step::Inquire { call }));
            }
            let awaited = self.voters(spec, request.epoch).iter().filter(|store| request.awaits(*store));
            for store in awaited {
                steps.push(Step::Deliver { call, store });
                steps.extend(request.may_lose_vote(spec).then_some(Step::LoseVote { call, store }));
                steps.extend(request.uncounted_vote().map(|_| Step::HideVote { call, store }));
            }
        }
        for (store, state) in (0..).zip(&self.stores) {
            if spec.roster(state.epoch).stores.contains(&store) {
                self.background_steps(spec, (store, state), steps);
            }
        }
        self.epoch_steps(spec, steps);
    }

    fn background_steps(&self, spec: &Spec, (store, state): (Id, &Store), steps: &mut Vec<Step>) {
        // Only inquiries depend on which store is the first to learn an entry.
        let counts_votes = self.history.seats.has(store) || !spec.has_inquiries();
        for &entry in &self.history.chosen {
            if entry.version >= state.open() && (counts_votes || self.history.learned.has(entry.writer)) {
                steps.push(Step::Learn { store, entry });
            }
            if spec.bounds.has_expiry && state.receipts.has(entry.writer) {
                steps.push(Step::ExpireReceipt { store, entry });
            }
        }
        let ended = if spec.keeps(Rule::FinishEnds) { self.history.ended } else { state.flags };
        match state.learned {
            Some(entry) if ended.has(entry.lease) => steps.push(Step::Vacate { store }),
            None if state.may_forget(spec.rules()) => steps.push(Step::Forget { store }),
            _ => {}
        }
        steps.extend(state.on_disk.map(|_| Step::Write { store }));
        steps.extend(self.may_crash(spec, store).then_some(Step::Crash { store }));
    }

    fn may_crash(&self, spec: &Spec, store: Id) -> bool {
        spec.bounds.crashes.contains(&store) && self.stores[usize::from(store)].opening == 0
    }

    fn epoch_steps(&self, spec: &Spec, steps: &mut Vec<Step>) {
        let quorum_if = |rule, epoch| if spec.keeps(rule) { spec.roster(epoch).quorum() } else { 1 };
        let (mut latest, voters) = (self.epoch, self.voters(spec, self.epoch));
        match spec.bounds.rosters.get(usize::from(self.epoch) + 1) {
            Some(next) if next.floor > 0 && !self.is_frozen => {
                let is_drained = |id: &Id| self.stores[usize::from(*id)].vote.is_none();
                let ready = voters.iter().filter(|id| is_drained(id) || !spec.keeps(Rule::DrainBeforeFreeze));
                let quorums =
                    ready.collect::<Set>().subsets(quorum_if(Rule::CompactionNeedsQuorum, self.epoch));
                steps.extend(quorums.map(|quorum| Step::Freeze { quorum }));
            }
            Some(_) if voters.len() >= spec.roster(self.epoch).quorum() => latest += 1,
            _ => {}
        }
        for (store, state) in (0..).zip(&self.stores) {
            let has_seat = |epoch| spec.roster(epoch).stores.contains(&store);
            let epochs = (state.epoch + 1..=latest).filter(|epoch| has_seat(epoch - 1) || has_seat(*epoch));
            steps.extend(epochs.map(|epoch| Step::Seal { store, epoch }));
            let epoch = state.epoch;
            if state.mode == Mode::Sealed && has_seat(epoch) {
                let is_sealed =
                    |source: &Store| source.epoch == epoch || !spec.keeps(Rule::TakeOverFromSealed);
                let sealed = self.members(spec, epoch - 1, is_sealed);
                let voting =
                    self.members(spec, epoch, |source| source.epoch == epoch && source.mode != Mode::Sealed);
                let sources =
                    sealed.subsets(quorum_if(Rule::TakeOverFromQuorum, epoch - 1)).chain(voting.subsets(1));
                steps.extend(sources.map(|sources| Step::TakeOver { store, sources }));
            }
        }
    }

    /// Saves states: a query no longer matters once all its stores have left its epoch.
    fn drop_dead_queries(&mut self, spec: &Spec) {
        for call in 0..self.requests.len() {
            let epoch = self.requests[call].epoch;
            if self.members(spec, epoch, |store| store.epoch <= epoch).is_empty()
                && spec.keeps(Rule::EpochsMatch)
            {
                self.requests[call].drop_query();
            }
        }
    }

    fn learn(&mut self, spec: &Spec, store: Id, entry: Entry) {
        // Both conditions only save states.
        if self.may_crash(spec, store) {
            self.stores[usize::from(store)].learn_lazily(spec.rules(), entry);
        } else {
            self.stores[usize::from(store)].learn(spec.rules(), entry);
        }
        if spec.has_inquiries() {
            self.history.learned.insert(entry.writer);
        }
    }

    fn seal(&mut self, spec: &Spec, store: Id, epoch: u8) {
        let state = &mut self.stores[usize::from(store)];
        let keeps_seats =
            (state.epoch..epoch).all(|old| spec.roster(old).stores == spec.roster(epoch).stores);
        state.seal(epoch);
        for (call, request) in spec.bounds.calls.iter().zip(&mut self.requests) {
            if let Some(witnesses) = request.witnesses().filter(|_| call.seat == store && !keeps_seats) {
                *witnesses = Set::default();
            }
        }
        if epoch > self.epoch {
            (self.epoch, self.is_frozen) = (epoch, false);
        }
        self.drop_dead_queries(spec);
    }

    /// The generation for which a store abstains, if it gets an inquiry now.
    fn abstains_in(&self, spec: &Spec, id: Id) -> Option<u8> {
        let (left, store) = (self.left.get(usize::from(id))?, self.stores[usize::from(id)]);
        // The inquiry makes it leave, if it has not yet.
        let left = left.or(Left::between(&store, &Store { generation: u8::MAX, ..store }))?;
        let is_uncounted = |ballot: Ballot| {
            ballot.seat == id && self.requests.iter().any(|request| request.has_given_up(ballot))
        };
        (left.vote.is_none_or(is_uncounted) || !spec.keeps(Rule::VotersDoNotAbstain))
            .then_some(left.generation)
    }

    /// Notes the generations that stores have left in a step.
    fn record_left(&mut self, spec: &Spec, before: &Self, step: Step) {
        for ((left, before), after) in self.left.iter_mut().zip(&before.stores).zip(&self.stores) {
            *left = left.or(Left::between(before, after));
        }
        let forgets = match step {
            Step::Crash { store } => Some(store),
            Step::TakeOver { store, .. } if spec.keeps(Rule::AbstentionsEndWithEpoch) => Some(store),
            _ => None,
        };
        forgets
            .and_then(|store| self.left.get_mut(usize::from(store)))
            .into_iter()
            .for_each(|left| *left = None);
    }

    /// The state after a step, or `None` if a store refuses a query.
    pub(super) fn after(&self, spec: &Spec, step: Step) -> Option<Self> {
        let mut next = self.clone();
        let Self { stores, requests, history, .. } = &mut next;
        let seat = |call: Id| usize::from(spec.call(call).seat);
        let states = |ids: Set| ids.iter().map(|id| self.stores[usize::from(id)]);
        history.answer = None;
        match step {
            Step::Propose { call } => {
                requests[usize::from(call)].propose(spec, call, &mut stores[seat(call)], history);
            }
            Step::Read { call } => requests[usize::from(call)].read(&stores[seat(call)], history),
            Step::FindVacancy { call } => {
                let request = &mut requests[usize::from(call)];
                request.answer(spec, call, request.vacancy(call, &stores[seat(call)])?, history);
            }
            Step::Inquire { call } => requests[usize::from(call)].inquire(&stores[seat(call)])?,
            Step::Deliver { call, store } => {
                let acceptor = (store, &mut stores[usize::from(store)], self.abstains_in(spec, store));
                let request = &mut requests[usize::from(call)];
                let answer = request.deliver(spec, call, acceptor, history)?;
                answer.into_iter().for_each(|answer| request.answer(spec, call, answer, history));
            }
            Step::LoseVote { call, store } => {
                let acceptor = (store, &mut stores[usize::from(store)], None);
                requests[usize::from(call)].deliver(spec, call, acceptor, history)?;
            }
            Step::HideVote { call, store } => {
                stores[usize::from(store)]
                    .accept(spec.rules(), requests[usize::from(call)].uncounted_vote()?)?;
            }
            Step::Learn { store, entry } => next.learn(spec, store, entry),
            Step::Write { store } => stores[usize::from(store)].on_disk = None,
            Step::Vacate { store } => {
                let store = &mut stores[usize::from(store)];
                store.advance(store.generation + 1);
            }
            Step::Forget { store } => stores[usize::from(store)].forget(),
            Step::ExpireReceipt { store, entry } => stores[usize::from(store)].expire(spec.rules(), entry),
            Step::Crash { store } => {
                stores[usize::from(store)].crash(spec.rules());
                requests.iter_mut().filter_map(Request::witnesses).for_each(|all| all.remove(store));
            }
            Step::Freeze { quorum } => {
                for id in quorum.iter() {
                    let store = &mut stores[usize::from(id)];
                    if spec.keeps(Rule::CatchUpBeforeFreeze) {
                        states(quorum).for_each(|source| store.catch_up(spec.rules(), &source));
                    }
                    store.freeze();
                }
                next.is_frozen = true;
            }
            Step::Seal { store, epoch } => next.seal(spec, store, epoch),
            Step::TakeOver { store, sources } => {
                let (store, sources) = (&mut stores[usize::from(store)], states(sources).collect::<Vec<_>>());
                store.take_over(spec.rules(), &sources, spec.floor(store.epoch));
            }
        }
        next.record_left(spec, self, step);
        Some(next)
    }
}
