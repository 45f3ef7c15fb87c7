//! The whole world at one moment, and the steps that lead on from it.

use paxoskv_core::paxos::{self, Answer, Proposer, Reader, Tally, Verdict};
use paxoskv_core::{Ballot, Entry, Epoch, Generation, Opening, RequestId, Round, Rules, Seat, Value};

use super::Epochs;
use super::plans::{Call, Plan};
use super::store::Store;

/// Stores and calls go by their numbers in the plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Begin {
        call: usize,
    },
    /// The call's query arrives at a store.
    Ask {
        call: usize,
        store: usize,
    },
    /// A store learns the entry that was chosen last.
    Learn {
        store: usize,
    },
    /// The lease of the entry in force ends.
    End,
    /// A store goes on to the next generation, since its entry has ended.
    Vacate {
        store: usize,
    },
    Forget {
        store: usize,
    },
    Bind {
        store: usize,
    },
    ChooseRoster,
    Seal {
        store: usize,
        epoch: usize,
    },
    TakeOver {
        store: usize,
        from: usize,
    },
}

/// How far a call has come.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Progress {
    Waiting,
    Put(Generation, Proposer),
    /// With how many entries had been chosen when it began.
    Get(Generation, Reader, usize),
    Over,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    stores: Vec<Store>,
    calls: Vec<Progress>,
    /// The epoch of the last roster that was chosen.
    epoch: usize,
    /// The entries that a call has found to be chosen, in order, and how many of them have ended.
    chosen: Vec<(Generation, Entry)>,
    ended: usize,
    pub(super) has_completed: bool,
    pub(super) wrong: Option<&'static str>,
}

/// Votes are told apart by seats. Here each store has a seat of its own.
fn seat(store: usize) -> Seat {
    Seat::new(store as u8 + 1).unwrap_or_else(|| unreachable!("there are few stores"))
}

impl World {
    pub(super) fn new(plan: &Plan) -> Self {
        let last = plan.rosters.iter().flat_map(|roster| roster.stores).max().unwrap_or(&0);
        Self {
            stores: vec![Store::default(); last + 1],
            calls: vec![Progress::Waiting; plan.calls.len()],
            epoch: 0,
            chosen: Vec::new(),
            ended: 0,
            has_completed: false,
            wrong: None,
        }
    }

    /// The steps that are possible now.
    pub(super) fn steps(&self, model: &Epochs) -> Vec<Step> {
        let mut steps = vec![Step::End, Step::ChooseRoster];
        steps.extend((0..self.calls.len()).map(|call| Step::Begin { call }));
        for store in 0..self.stores.len() {
            steps.extend([Step::Learn { store }, Step::Vacate { store }]);
            steps.extend([Step::Forget { store }, Step::Bind { store }]);
            steps.extend((0..self.calls.len()).map(|call| Step::Ask { call, store }));
            steps.extend((1..=self.epoch).map(|epoch| Step::Seal { store, epoch }));
            steps.extend((0..self.stores.len()).map(|from| Step::TakeOver { store, from }));
        }
        steps.retain(|step| self.is_possible(model, *step));
        steps
    }

    fn is_possible(&self, model: &Epochs, step: Step) -> bool {
        let Epochs { plan, rules } = *model;
        let sits = |store: usize, epoch: usize| plan.rosters[epoch].stores.contains(&store);
        let votes =
            |store: usize, epoch: usize| sits(store, epoch) && self.stores[store].votes_in(rules, epoch);
        let next = plan.rosters.get(self.epoch + 1);
        match step {
            Step::Begin { call } => {
                let Call { epoch, store, .. } = plan.calls[call];
                self.calls[call] == Progress::Waiting
                    && self.stores[store].epoch == epoch
                    && votes(store, epoch)
            }
            Step::Ask { call, store } => match &self.calls[call] {
                Progress::Put(generation, _) | Progress::Get(generation, ..) => {
                    votes(store, plan.calls[call].epoch) && !self.stores[store].skips(*generation)
                }
                Progress::Waiting | Progress::Over => false,
            },
            Step::Learn { .. } => !self.chosen.is_empty(),
            Step::End => plan.leased && self.ended < self.chosen.len(),
            Step::Vacate { store } => {
                let acceptor = &self.stores[store].acceptor;
                self.chosen[..self.ended]
                    .iter()
                    .any(|(generation, _)| acceptor.learned(*generation).is_some())
            }
            Step::Forget { store } => {
                let acceptor = &self.stores[store].acceptor;
                !rules.forget_at_floor() && acceptor.promised.is_none() && acceptor.state.entry().is_none()
            }
            Step::Bind { store } => {
                next.is_some_and(|next| next.floor > 0)
                    && votes(store, self.epoch)
                    && !self.stores[store].acceptor.is_unlearned()
            }
            Step::ChooseRoster => next.is_some_and(|next| {
                let roster = plan.rosters[self.epoch];
                roster.stores.iter().filter(|store| votes(**store, self.epoch)).count() >= roster.quorum()
                    && (next.floor == 0 || roster.stores.iter().all(|store| self.stores[*store].is_bound))
            }),
            Step::Seal { store, epoch } => self.stores[store].epoch < epoch,
            Step::TakeOver { store, from } => {
                let Store { epoch, is_sealed, .. } = self.stores[store];
                is_sealed
                    && sits(store, epoch)
                    && (self.stores[from].epoch == epoch || !rules.take_over_from_sealed())
            }
        }
    }

    pub(super) fn take(&mut self, model: &Epochs, step: Step) {
        match step {
            Step::Begin { call } => self.calls[call] = self.begin(model.plan, call),
            Step::Ask { call, store } => self.ask(model, call, store),
            Step::Learn { store } => {
                if let Some((generation, entry)) = self.chosen.last().cloned() {
                    self.stores[store].learn(generation, entry);
                }
            }
            Step::End => self.ended += 1,
            Step::Vacate { store } => {
                let next = Generation(self.stores[store].acceptor.generation.0 + 1);
                self.stores[store].enter(next);
            }
            Step::Forget { store } => self.stores[store].forget(),
            Step::Bind { store } => self.stores[store].is_bound = true,
            Step::ChooseRoster => self.epoch += 1,
            Step::Seal { store, epoch } => self.stores[store].seal(epoch),
            Step::TakeOver { store, from } => {
                let other = self.stores[from].clone();
                self.stores[store].take_over(model, store, (from, &other));
            }
        }
        // A call that no store will ever reply to again makes no difference, however far it has come.
        for (progress, call) in self.calls.iter_mut().zip(model.plan.calls) {
            let mut stores = model.plan.rosters[call.epoch].stores.iter();
            if model.rules.epochs_match() && stores.all(|store| self.stores[*store].epoch > call.epoch) {
                *progress = Progress::Over;
            }
        }
    }

    fn begin(&self, plan: &Plan, call: usize) -> Progress {
        let Call { epoch, store, round } = plan.calls[call];
        let (acceptor, quorum) = (&self.stores[store].acceptor, plan.rosters[epoch].quorum());
        let (generation, epoch) = (acceptor.generation, Epoch(epoch as u64));
        let Some(round) = round else {
            return Progress::Get(generation, Reader::new(quorum, epoch, None), self.chosen.len());
        };
        let ballot = Ballot { epoch, round: Round(round), seat: seat(store), opening: Opening(1) };
        let value = Value::new(&call).unwrap_or_else(|why| unreachable!("a number is a value: {why}"));
        let entry = Entry { value, leases: Vec::new(), request: RequestId([call as u8; 16]) };

        match round {
            0 if acceptor.is_untouched(Rules::default(), generation) => {
                Progress::Put(generation, Proposer::home(ballot, quorum, entry))
            }
            0 => Progress::Waiting,
            _ => Progress::Put(generation, Proposer::new(ballot, quorum, Some(entry))),
        }
    }

    fn ask(&mut self, model: &Epochs, call: usize, store: usize) {
        let (rules, from, store) = (model.rules, seat(store), &mut self.stores[store]);
        let (generation, entry) = match &mut self.calls[call] {
            Progress::Put(generation, proposer) => {
                let Some(entry) = propose(rules, *generation, proposer, (from, store)) else { return };
                self.has_completed |= model.plan.calls[call].epoch + 1 == model.plan.rosters.len();
                (*generation, entry)
            }
            Progress::Get(generation, reader, chosen_before) => {
                let Ok(state) = store.acceptor.read(rules, *generation) else { return };
                match reader.answer(rules, from, state, Vec::new()) {
                    Verdict::Chosen(entry) => (*generation, entry),
                    Verdict::Absent => {
                        if *chosen_before > self.ended {
                            self.wrong = Some("a read has missed the entry in force");
                        }
                        self.calls[call] = Progress::Over;
                        return;
                    }
                    Verdict::Wait | Verdict::Unsure => return,
                }
            }
            Progress::Waiting | Progress::Over => return,
        };
        self.calls[call] = Progress::Over;
        self.record_chosen((generation, entry));
    }

    fn record_chosen(&mut self, chosen: (Generation, Entry)) {
        if self.chosen.contains(&chosen) {
            return;
        }
        if self.ended < self.chosen.len() {
            self.wrong = Some("two entries are in force");
        } else if self.chosen.last().is_some_and(|(last, _)| *last >= chosen.0) {
            self.wrong = Some("a token has not grown");
        }
        self.chosen.push(chosen);
    }
}

/// A store gets the proposer's Prepare or Accept, and replies. Returns the entry, if it is known to be chosen by that.
fn propose(
    rules: Rules,
    generation: Generation,
    proposer: &mut Proposer,
    (from, store): (Seat, &mut Store),
) -> Option<Entry> {
    let ballot = proposer.ballot();
    let Some(entry) = proposer.proposed().cloned() else {
        let Answer::Promise(state) = store.acceptor.prepare(rules, generation, ballot) else { return None };
        let paxos::Step::Chosen(entry) = proposer.promise(rules, from, state, Vec::new()) else {
            return None;
        };
        return Some(entry);
    };
    if store.is_bound && rules.bound_seats_are_silent() {
        return None;
    }
    let accepts = store.acceptor.accept(rules, generation, ballot, entry.clone(), true) == Answer::Accepted;
    (accepts && matches!(proposer.vote(from, false), Tally::Chosen { .. })).then_some(entry)
}
