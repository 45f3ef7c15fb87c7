//! One node's state machine: inputs in, outputs out, and nothing else.
//!
//! A [`Replica`] has no clock, no randomness, no disk and no network of its own: the time comes with each input,
//! randomness from a seed, and all else goes through [`Input`] and [`Output`]. The same inputs give the same outputs, so
//! a test runs thousands of schedules a second, and one that fails can be run again.
//!
//! # How to drive it
//!
//! 1. [`Replica::new`] with what the storage had loaded.
//! 2. [`Replica::handle`] any number of inputs, as many as are there: what they cause becomes durable in one batch.
//! 3. [`Replica::end_turn`], then take outputs from [`Replica::next_output`] until there are none, and carry them out.
//! 4. Come back when something happens, at the latest at [`Replica::wake_at`], with [`Input::Tick`].
//!
//! # The one invariant
//!
//! **A seat's word counts, for other nodes and for this one, once what it says is durable.** The `outbox` keeps it:
//! promises, votes and whatever else a seat says of its store are held back until the driver has confirmed, by
//! [`Input::Persisted`], the batch that holds what they speak of. One batch is under way at a time; what happens meanwhile
//! goes with the next.
//!
//! # How it is built
//!
//! A replica is a row of machines. Each owns its state, and nobody else can reach into it. A method of a machine is handed
//! whatever else it may touch: the `Context` (time, settings, randomness, timers, the outbox), the electorate,
//! and other machines by name, so its signature says what it can change. What a machine wants of one that it was not
//! handed, it leaves as an `Event`, which the `router` carries out before the next input.
//!
//! | machine | subject |
//! |---|---|
//! | `router`, `events` | a message, a call or an event, handed to the machine that handles it |
//! | `membership`, `bootstrap` | which cluster this is, who sits where, and how that is decided |
//! | `peers` | links, greeting, addresses, and the electorate: who counts at this moment |
//! | `registers` | all that is known of each key: acceptor, the attempt under way, who waits |
//! | `takeover` | how a store comes to vote under a new roster |
//! | `compat` | older protocol versions and store formats |
//! | `waiting` | what a node does that waits for its seat |
//! | `round_zero` | when this seat may propose without phase 1 |
//! | `calls` | calls of the own handle: this node does them, or seats do |
//! | `client` | requests of the own handle and of observers; calls that a node without a seat has seats do |
//! | `watches` | who is notified of changes |
//! | `catch_up` | learning what was missed |
//! | `failure_detector` | which nodes are suspected, and how their sessions end; deadlines |
//! | `sessions`, `mailboxes`, `pacing` | the node's own sessions; messages to them and to those of others; flow control |
//! | `pause`, `backup` | a moment in which nothing is decided, and what all keys hold then |
//! | `compaction` | when the names of vacant keys can be forgotten |
//! | `store`, `outbox`, `timers` | batches; what may leave when; what is due when |
//! | `contents` | what stores hold that no node has open |
//! | `page`, `parts` | the size of a page of a long transfer; messages that are too long for one frame |
//! | `status` | what is published of the cluster |
//! | `digest` | what a model check has to know |

mod client;
mod compat;
mod dispatch;
mod durability;
mod liveness;
mod maintenance;
mod peers;
mod reconfig;
mod registers;
mod runtime;

use std::collections::VecDeque;
use std::time::Duration;

use crate::random::Random;
use crate::rules::Rules;
use crate::settings::Settings;
use crate::storage::Loaded;
use crate::timer::Moment;
use crate::types::{Counters, Epoch, Error, Round, Seat, StoreId};
use crate::wire::Message;

use client::status::Published;
use client::{Remote, Requests, Watches};
use durability::{CatchUp, RoundZero, Store};
#[allow(deprecated)]
pub use durability::{Contents, new_store, new_store_at};
pub use durability::{stored_acceptor, stored_epoch, stored_key};
use liveness::{FailureDetector, Mailboxes, Sessions};
use maintenance::{Backups, Compaction, Pause};
use peers::{Membership, Peers};
use reconfig::{Gathering, Snapshots, Takeover, Waiting};
use registers::{Registers, rosters};
pub(crate) use runtime::Liveness;
use runtime::{Context, Event, Origin, Outbox, Timer, Timers};
pub use runtime::{Input, Output, Setup};

/// One node: see the [module](self).
#[derive(Clone)]
pub struct Replica {
    cx: Context,
    membership: Membership,
    gathering: Gathering,
    waiting: Waiting,
    peers: Peers,
    store: Store,
    registers: Registers,
    round_zero: RoundZero,
    requests: Requests,
    remote: Remote,
    catch_up: CatchUp,
    detector: FailureDetector,
    sessions: Sessions,
    mailboxes: Mailboxes,
    watches: Watches,
    takeover: Takeover,
    snapshots: Snapshots,
    pause: Pause,
    backups: Backups,
    compaction: Compaction,
    status: Published,
    /// Why it does nothing any more.
    stopped: Option<Error>,
}

impl Replica {
    /// A node that starts, with what its storage holds. Its first output is the batch that counts this boot; nothing is
    /// sent before that is durable.
    ///
    /// # Errors
    /// [`Error::Storage`] where the records are damaged or belong to another seat or cluster,
    /// [`Error::InvalidArgument`] where the setup makes no sense.
    pub fn new(setup: Setup, loaded: Loaded) -> Result<Self, Error> {
        Self::start(setup, loaded, Rules::default())
    }

    /// Like [`new`](Self::new), with a rule taken out.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    #[cfg(feature = "broken-rules")]
    pub fn with_rules(setup: Setup, loaded: Loaded, rules: Rules) -> Result<Self, Error> {
        Self::start(setup, loaded, rules)
    }

    fn start(setup: Setup, loaded: Loaded, rules: Rules) -> Result<Self, Error> {
        let Setup { cluster, cluster_size, seat, settings, entropy } = setup;
        let mut random = Random::new(entropy, 0);
        if cluster_size.is_some_and(|size| Seat::new(size).is_none()) {
            return Err(Error::invalid(format!("a cluster has 1 to {} seats", Seat::MAX)));
        }
        settings.check().map_err(Error::invalid)?;
        let (store, mut registers) = match (seat, &cluster) {
            (None, _) => (Store::observer(&mut random), Registers::new(String::new(), 0)),
            (Some(seat), Some(cluster)) => {
                Store::load(rules, (cluster, cluster_size, seat), loaded, &mut random)?
            }
            (Some(_), None) => return Err(Error::invalid("a node with a seat needs the cluster's name")),
        };
        let mut membership = Membership::new(cluster, cluster_size);
        let floor =
            membership.recall(rules, rosters::decisions(registers.records(), Epoch(0)), store.voted_in())?;
        registers.table.records.resize(membership.seats());
        registers.table.raise_floor(rules, floor);
        let round = match membership.cluster_id() {
            Some(_) => Round(0),
            // Before there is a roster several stores may claim one seat, each in its first opening: their ballots for the
            // bootstrap must not be the same.
            None => Round(random.number() >> 32),
        };
        let cx = Context {
            me: store.identity(),
            rules,
            started: None,
            now: Duration::ZERO,
            unix: Duration::ZERO,
            random,
            timers: Timers::default(),
            outbox: Outbox::new(settings.max_frame, rules, seat.is_none()),
            events: VecDeque::new(),
            round,
            query: 0,
            counters: Counters::default(),
            copying: Vec::new(),
            settings,
        };
        let mut replica = Self {
            takeover: Takeover::recalled(&membership, &cx.me),
            snapshots: Snapshots::default(),
            membership,
            gathering: Gathering::default(),
            waiting: Waiting::default(),
            peers: Peers::default(),
            store,
            registers,
            round_zero: RoundZero::default(),
            requests: Requests::default(),
            remote: Remote::default(),
            catch_up: CatchUp::default(),
            detector: FailureDetector::default(),
            sessions: Sessions::new(cx.settings.suspend_after),
            mailboxes: Mailboxes::default(),
            watches: Watches::default(),
            pause: Pause::default(),
            backups: Backups::default(),
            compaction: Compaction::default(),
            status: Published::default(),
            stopped: None,
            cx,
        };
        if replica.store.was_bound(replica.membership.epoch()) && rules.persist_bound() {
            replica.pause.recall_bound(&mut replica.registers);
        }
        replica.peers.review(&mut replica.cx, &replica.membership);
        replica.review_vote();
        Ok(replica)
    }

    /// Takes in what happened at that moment; the steady clock never goes back.
    pub fn handle(&mut self, now: Moment, input: Input) {
        let before = self.cx.now;
        self.cx.now = now.steady.max(before);
        self.cx.unix = now.unix;
        if self.stopped.is_some() {
            return self.handle_stopped(input);
        }
        if self.cx.started.is_none() {
            self.begin();
        } else if self.cx.now >= before.saturating_add(stood_still(&self.cx.settings)) {
            // Nothing was heard because nobody was listening.
            self.detector.restart_grace(&self.cx);
            self.peers.restart_silence(&self.cx);
            self.waiting.restart();
        }
        self.sessions.check_suspension(&mut self.cx);
        self.take_in(input);
        if self.stopped.is_some() {
            return; // It asks nobody any more, and answers nothing that no batch will make durable.
        }
        self.settle();
        self.hand_over_calls();
        self.ring();
        self.settle();
        self.publish();
        debug_assert!(self.cx.events.is_empty(), "events never outlive the input that caused them");
    }

    fn take_in(&mut self, input: Input) {
        let cx = &mut self.cx;
        match input {
            Input::LinkUp { link, dialed, attested, addresses } => {
                self.peers.link_up(cx, &self.membership, link, (dialed, attested), addresses);
            }
            Input::LinkDown { link, gone } => self.peers.link_down(cx, &self.membership, link, gone),
            Input::Left { incarnation } => cx.emit(Event::Left(incarnation)),
            Input::Frame { link, bytes } => self.handle_frame(link, &bytes),
            Input::Refused { reason } => self.peers.refused_by(cx, &self.membership, reason, false),
            Input::Persisted => self.persisted(),
            Input::PersistFailed { why } => self.stop(Error::Storage { why }),
            Input::Call { call, op, timeout } => self.handle_call(call, op, timeout),
            Input::Cancel { call } => {
                let (registers, watches) = (&mut self.registers, &mut self.watches);
                self.requests.cancel(cx, registers, watches, Origin::Own(call));
                self.remote.cancel(cx, call);
                self.sessions.cancel(cx, call);
                self.mailboxes.cancel(cx, Origin::Own(call));
            }
            Input::OpenSession { call, timeout } => {
                self.sessions.open(cx, self.peers.electorate(), self.registers.records(), call, timeout);
            }
            Input::CloseSession { n } => self.sessions.close(cx, n),
            Input::Tick => {}
            Input::Leave => {
                self.sessions.end_all(cx);
                self.mailboxes.close_ended(cx, &self.sessions);
                self.peers.say_goodbye(cx);
                self.stop(Error::Closed);
            }
        }
    }

    /// Ends a turn: what was caused since the last one is now in the outputs, as far as it may leave.
    pub fn end_turn(&mut self) {
        loop {
            let works = self.cx.me.seat.is_some() && !matches!(self.stopped, Some(Error::Storage { .. }));
            if works && !self.cx.outbox.is_persisting() {
                let asserts = self.cx.outbox.has_answers() && self.cx.rules.assert_with_answers();
                let all = self.stopped.is_some();
                if let Some(batch) = self.store.batch(&self.cx, &mut self.registers, all, asserts) {
                    self.cx.outbox.persist(batch);
                    self.membership.persisting();
                }
            }
            let to_self = self.cx.outbox.flush();
            if to_self.is_empty() {
                return;
            }
            self.hear_self(to_self);
            self.settle();
        }
    }

    /// What this seat says is durable, and counts here as it does elsewhere.
    fn hear_self(&mut self, words: Vec<Message>) {
        if self.stopped.is_none() {
            self.cx.events.extend(words.into_iter().map(Event::ToSelf));
        }
    }

    /// The next thing to be done, in order.
    pub fn next_output(&mut self) -> Option<Output> {
        self.cx.outbox.next()
    }

    /// When the node wants to be woken, at the latest.
    pub fn wake_at(&self) -> Option<Duration> {
        if self.stopped.is_some() {
            return None;
        }
        // While a batch is under way, its end is what to wait for.
        let lazy =
            self.store.lazy_since(&self.registers.table.journal).filter(|_| !self.cx.outbox.is_persisting());
        let lazy = lazy.map(|since| since.saturating_add(self.cx.settings.lazy_write));
        let registers = [self.registers.attempts.next_timer(), self.registers.undecided.next_deadline()];
        registers.into_iter().chain([self.cx.timers.next(), lazy]).flatten().min()
    }

    /// Whether the node has left, and all that it held is durable.
    pub fn has_left(&self) -> bool {
        self.stopped.is_some()
            && !self.cx.outbox.is_persisting()
            && self.store.is_clean(&self.registers.table.journal)
    }

    /// Until when this node's sessions are not suspended, if nothing more is heard: a quorum has acknowledged a heartbeat
    /// lately.
    pub fn answered_until(&self) -> Option<Duration> {
        self.sessions.answered_until()
    }

    /// Where the node of a store has said that it can be reached.
    pub fn addresses(&self, store: StoreId) -> Vec<String> {
        self.peers.addresses_of(store)
    }

    /// The first input has come.
    fn begin(&mut self) {
        let cx = &mut self.cx;
        cx.started = Some(cx.now);
        self.detector.restart_grace(cx);
        cx.timers.set(cx.after(cx.settings.heartbeat), Timer::Ping);
        if cx.me.seat.is_some() {
            cx.timers.set(cx.after(cx.settings.look_every()), Timer::CheckLeases);
        }
    }

    /// Does what is due, and finishes what was accepted here long ago.
    fn ring(&mut self) {
        while let Some(timer) = self.cx.timers.take_due(self.cx.now) {
            self.handle_timer(timer);
        }
        self.registers.proposer(&mut self.cx, self.peers.electorate()).retry_due();
        self.registers.finish_undecided(&self.cx, self.peers.electorate());
    }

    /// Carries out what machines want of one another, and moves every key on that has news, until nothing is left to do.
    fn settle(&mut self) {
        loop {
            if let Some(event) = self.cx.events.pop_front() {
                self.handle_event(event);
            } else if let Some(slot) = self.registers.attempts.take_woken() {
                self.registers.proposer(&mut self.cx, self.peers.electorate()).advance(slot);
            } else {
                return;
            }
        }
    }

    /// Publishes what has changed: the status, keys that are watched, sessions.
    fn publish(&mut self) {
        self.review_vote();
        if self.peers.take_changed() {
            let quorum_came = self.status.publish(&mut self.cx, &self.membership, &self.peers);
            self.detector.set_quorum(self.status.has_quorum());
            if quorum_came {
                self.detector.restart_grace(&self.cx);
                self.registers.wake_all();
                self.settle();
            }
        }
        self.take_over();
        let known = (&mut self.store, self.membership.epoch(), &self.catch_up);
        self.pause.consider(&mut self.cx, &mut self.registers, known);
        self.backups.check(&mut self.cx, self.peers.electorate(), &self.registers, &self.catch_up);
        let known = (&self.membership, self.peers.electorate());
        self.compaction.check(&mut self.cx, known, &mut self.registers, &self.catch_up);
        if self.round_zero.check(&self.cx, self.peers.electorate(), &self.catch_up) {
            self.registers.attempts.allow_round_zero();
        }
        self.watches.notify_all(&mut self.cx, &mut self.registers);
        self.sessions.publish(&mut self.cx);
        self.mailboxes.close_ended(&mut self.cx, &self.sessions);
        self.settle();
    }

    /// The batch that was under way is durable.
    fn persisted(&mut self) {
        if self.membership.persisted() {
            // No peer counts this seat's word before it has heard in which cluster that is: neither a seat nor an
            // observer, whose calls are spread over all seats that it is linked to, and which must not be told of two
            // clusters. So this leaves before the votes and the responses of that batch.
            for link in self.peers.links() {
                self.peers.say_hello(&mut self.cx, &self.membership, link);
            }
            self.cx.outbox.flush_free();
            self.peers.review(&mut self.cx, &self.membership);
            self.registers.wake_all();
        }
        if !self.cx.outbox.is_open() {
            self.peers.mark_changed(); // Peers count towards the quorum from now on.
        }
        let to_self = self.cx.outbox.persisted();
        self.hear_self(to_self);
    }
}

/// A time without any input that shows that this process stood still: longer than it ever waits to check leases, and
/// shorter than would make it think that another node is silent.
fn stood_still(settings: &Settings) -> Duration {
    let Settings { peer_timeout, session_grace, heartbeat, .. } = *settings;
    let short = if session_grace.is_zero() { peer_timeout } else { peer_timeout.min(session_grace) };
    (short / 2).max(settings.look_every() * 2).max(heartbeat.saturating_add(heartbeat / 4))
}
