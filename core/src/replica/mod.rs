//! One node's state machine: inputs in, outputs out, and no I/O.
//!
//! A [`Replica`] has no clock, entropy, disk or network. The time comes with each input, randomness comes from a seed,
//! and everything else goes through [`Input`] and [`Output`]. Equal inputs produce equal outputs, so a failing schedule
//! of the simulation can be replayed.
//!
//! # Driving a replica
//!
//! 1. Call [`Replica::new`] with what the storage has loaded.
//! 2. Pass all available inputs to [`Replica::handle`]. Their effects become durable in one batch.
//! 3. Call [`Replica::end_turn`], then execute outputs from [`Replica::next_output`] until there are none.
//! 4. Repeat from step 2 when something happens, or with [`Input::Tick`] at [`Replica::wake_at`].
//!
//! # The invariant
//!
//! **An acceptor's reply counts, for other nodes and for this one, only once the state behind it is durable.** The
//! outbox holds promises, votes and all other statements about the store until [`Input::Persisted`] confirms their
//! batch. One batch is in progress at a time, and later changes join the next.
//!
//! # Structure
//!
//! A replica is a set of components, each of which owns its state. A method or handler borrows the `Context` (time,
//! settings, timers, outbox), or the one part of it that it uses, and the other components that it needs. So its
//! signature shows what it can change. To reach any other component it emits an `Event`, which is dispatched before the
//! next input.
//!
//! A directory does not import those above it in this table.
//!
//! | Directory | Responsibility |
//! |---|---|
//! | `dispatch` | Routes inputs, messages, timers and events to the components |
//! | `room` | The reports and pulls that a room's seating requests |
//! | `health` | The exchange of quotas and settings, and findings |
//! | `maintenance` | Pauses, backups, compaction |
//! | `reconfig` | Bootstrap, state transfer, waiting for a seat |
//! | `liveness` | Sessions, the failure detector, TTL expiry, mailboxes |
//! | `client` | Local and remote requests, listings, watches, status |
//! | `durability` | The store and its batches, catching up, permission to use round 0 |
//! | `registers` | Paxos for each key: the acceptor's state and the current attempt |
//! | `policy` | Queues, routes, timeouts and the quota. It advises `registers`, and cannot vote, decide or answer |
//! | `peers` | Links, greetings, membership, and which seats currently count |
//! | `runtime` | The `Context`, inputs and outputs, the outbox, timers |
//! | `time` | Time constants, and estimates of how long other seats take |

mod client;
mod dispatch;
mod durability;
mod health;
mod liveness;
mod maintenance;
mod peers;
mod policy;
mod reconfig;
mod registers;
mod room;
mod runtime;
mod time;

use std::collections::VecDeque;
use std::time::Duration;

use crate::random::Random;
use crate::rules::Rules;
use crate::storage::Loaded;
use crate::timer::{Moment, earlier};
use crate::transport::{LinkId, Transport};
use crate::types::{Counters, Epoch, Error, Lease, Manager, Round, Seat, StoreId};

use client::status::Published;
use client::{Remote, Requests, Watches};
use dispatch::Rest;
use durability::{CatchUp, Digests, Expected, RoundZero, Stall, Store};
pub use durability::{Contents, FirstStore, new_store_at, saved_size};
pub(crate) use durability::{clock_warning, created_for, has_never_run};
pub use durability::{stored_acceptor, stored_epoch, stored_key};
use health::{Adoption, Quotas};
use liveness::{Expiry, FailureDetector, Mailboxes, Sessions};
use maintenance::{Backups, Compaction, Pause};
use peers::{Membership, Peers};
use reconfig::{Bootstrapper, Snapshots, Spare, StateTransfer};
use registers::{Registers, rosters};
pub(crate) use runtime::{Adopted, Liveness, Timer, Timers};
use runtime::{Context, Event, Outbox};
pub use runtime::{Input, Output, Setup};
pub(crate) use time::constants::remote::MAX_HEAD_START;
use time::{Pace, Probes};

/// The random stream of the nonce that identifies this process. The replica uses stream 0, and its handle stream 1.
const NONCE_STREAM: u64 = 2;

/// The state machine of one node. See the [module documentation](self) for how to drive it.
#[derive(Clone)]
pub struct Replica {
    cx: Context,
    membership: Membership,
    bootstrapper: Bootstrapper,
    spare: Spare,
    peers: Peers,
    store: Store,
    registers: Registers,
    round_zero: RoundZero,
    requests: Requests,
    remote: Remote,
    catch_up: CatchUp,
    digests: Digests,
    stall: Stall,
    detector: FailureDetector,
    expiry: Expiry,
    sessions: Sessions,
    mailboxes: Mailboxes,
    watches: Watches,
    transfer: StateTransfer,
    snapshots: Snapshots,
    pause: Pause,
    backups: Backups,
    compaction: Compaction,
    status: Published,
    quotas: Quotas,
    adoption: Adoption,
    rest: Rest,
    notices: room::Notices,
    freshness: room::Freshness,
    /// Why the node has stopped, or `None` while it runs.
    stopped: Option<Error>,
}

impl Replica {
    /// Creates a replica from its setup and the contents of its storage.
    ///
    /// A seat's first output is the batch that records this boot. It sends nothing until that batch is durable.
    ///
    /// # Errors
    /// [`Error::Storage`] if the records are corrupt or belong to another seat or cluster, and
    /// [`Error::InvalidArgument`] if the setup is invalid.
    pub fn new(setup: Setup, loaded: Loaded) -> Result<Self, Error> {
        Self::start(setup, loaded, Rules::of_thread())
    }

    /// Like [`new`](Self::new), but with a protocol rule disabled, for mutation tests.
    ///
    /// # Errors
    /// The same as for [`new`](Self::new).
    #[cfg(feature = "broken-rules")]
    pub fn with_rules(setup: Setup, loaded: Loaded, rules: Rules) -> Result<Self, Error> {
        Self::start(setup, loaded, rules)
    }

    fn start(
        Setup { cluster, cluster_size, seat, settings, entropy }: Setup,
        loaded: Loaded,
        rules: Rules,
    ) -> Result<Self, Error> {
        let mut random = Random::new(entropy, 0);
        if cluster_size.is_some_and(|size| Seat::new(size).is_none()) {
            return Err(Error::invalid(format!("a cluster has 1 to {} seats", Seat::MAX)));
        }
        settings.check().map_err(Error::invalid)?;
        let (store, mut registers) = match (seat, &cluster) {
            (None, _) => (Store::observer(&mut random), Registers::new(String::new(), 0)),
            (Some(seat), Some(cluster)) => {
                Store::load(rules, Expected { cluster, cluster_size, seat }, loaded, &mut random)?
            }
            (Some(_), None) => return Err(Error::invalid("a node with a seat needs a cluster name")),
        };
        let mut membership = Membership::new(cluster, cluster_size);
        let floor =
            membership.restore(rules, rosters::decisions(registers.records(), Epoch(0)), store.voted_in())?;
        registers.table.records.resize(membership.seats());
        registers.table.raise_floor(rules, floor);
        let cx = Context {
            me: store.identity(),
            rules,
            started: None,
            now: Duration::ZERO,
            unix: Duration::ZERO,
            round: first_round(&membership, &mut random),
            random,
            timers: Timers::default(),
            outbox: Outbox::new(settings.max_frame, rules, seat),
            events: VecDeque::new(),
            query: 0,
            counters: Counters::default(),
            copying: Vec::new(),
            rests_until: None,
            probes: Probes::new(rules),
            pace: Pace::default(),
            settings,
        };
        let peers = Peers::new(Random::new(entropy, NONCE_STREAM).number());
        Ok(Self::assemble(cx, membership, peers, store, registers))
    }

    fn assemble(
        cx: Context,
        membership: Membership,
        peers: Peers,
        store: Store,
        registers: Registers,
    ) -> Self {
        let rules = cx.rules;
        let mut replica = Self {
            transfer: StateTransfer::restored(&membership, &cx.me),
            snapshots: Snapshots::default(),
            membership,
            bootstrapper: Bootstrapper::default(),
            spare: Spare::default(),
            peers,
            store,
            registers,
            round_zero: RoundZero::default(),
            requests: Requests::default(),
            remote: Remote::default(),
            catch_up: CatchUp::default(),
            digests: Digests::default(),
            stall: Stall::default(),
            detector: FailureDetector::default(),
            expiry: Expiry::default(),
            sessions: Sessions::new(cx.settings.suspend_after),
            mailboxes: Mailboxes::default(),
            watches: Watches::default(),
            pause: Pause::default(),
            backups: Backups::default(),
            compaction: Compaction::default(),
            status: Published::default(),
            quotas: Quotas::default(),
            adoption: Adoption::new(&cx.settings),
            rest: Rest::default(),
            notices: room::Notices::default(),
            freshness: room::Freshness::default(),
            stopped: None,
            cx,
        };
        if replica.store.was_frozen(replica.membership.epoch()) && rules.persist_bound() {
            replica.pause.restore_frozen(&mut replica.registers);
        }
        if replica.cx.me.seat.is_some() {
            replica.store.start_with_grace(replica.cx.settings.session_grace);
        }
        replica.peers.review(&mut replica.cx, &replica.membership);
        replica.publish_vote();
        replica
    }

    /// Records that the store [is exclusive](crate::Storage::is_exclusive). Call it before the first input.
    pub fn mark_exclusive(&mut self) {
        self.cx.outbox.set_exclusive(true);
    }

    /// See [`Builder::managed_by`](crate::Builder::managed_by). Call it before the first link.
    #[doc(hidden)]
    pub fn set_manager(&mut self, manager: Manager) {
        self.peers.manager = Some(manager);
    }

    /// Records that a link [is relayed](crate::Transport::is_relayed). Call it right after its [`Input::LinkUp`].
    pub fn mark_relayed(&mut self, link: LinkId) {
        self.peers.mark_relayed(link);
    }

    /// Records what can change while links stay up: the transport's addresses, and the paths of links to seats.
    pub(crate) fn review_links(&mut self, transport: &mut impl Transport) {
        for link in self.peers.seat_links() {
            self.peers.set_relayed_now(link, transport.is_relayed_now(link));
        }
        let paths = self.peers.own_paths();
        (self.cx.counters.direct_links, self.cx.counters.relayed_links) = (paths.direct, paths.relayed);
        if self.cx.me.seat.is_some() && self.stopped.is_none() && !self.peers.links().is_empty() {
            self.peers.announce(&mut self.cx, transport.addresses());
        }
        if self.stopped.is_none() {
            transport.review(&mut self.peers.overview(&mut self.cx, &self.membership));
        }
    }

    /// Ends a lease at the next input, and keeps trying for as long as the node runs.
    pub(crate) fn end_in_background(&mut self, lease: Lease) {
        if self.stopped.is_none() {
            self.cx.emit(Event::Unused(lease));
        }
    }

    /// Processes one input that occurred at `now`.
    ///
    /// A steady time earlier than that of the previous input is treated as equal to it. Call
    /// [`end_turn`](Self::end_turn) after the last available input.
    pub fn handle(&mut self, now: Moment, input: Input) {
        let before = self.cx.now;
        self.cx.now = now.steady.max(before);
        self.cx.unix = now.unix;
        if self.stopped.is_some() {
            return self.handle_stopped(input);
        }
        self.check_clock(before);
        self.dispatch(input);
        if self.stopped.is_some() {
            return; // A stopped node sends no query, and no reply that would need another batch.
        }
        self.process_events();
        self.hand_over_calls();
        self.fire_timers();
        self.process_events();
        if self.publish_status() {
            self.check_quorum();
        }
        self.advance();
        self.publish();
        self.process_events();
        debug_assert!(self.cx.events.is_empty(), "events never outlive the input that caused them");
    }

    /// Turns the effects of the inputs since the previous call into outputs.
    ///
    /// Starts a batch if one is needed and none is in progress. Messages that depend on state which is not yet durable
    /// stay in the outbox.
    pub fn end_turn(&mut self) {
        self.cx.probes.end_cycle();
        self.watches.end_cycle();
        loop {
            let works = self.cx.me.seat.is_some() && !matches!(self.stopped, Some(Error::Storage { .. }));
            if works && !self.cx.outbox.is_persisting() {
                let asserts = self.cx.outbox.has_waiting() && self.cx.rules.assert_with_answers();
                let all = self.stopped.is_some();
                if let Some(batch) = self.store.batch(&self.cx, &mut self.registers, all, asserts) {
                    self.stall.start_batch(self.cx.now, &batch);
                    self.cx.outbox.persist(batch);
                    self.membership.persisting();
                }
            }
            let to_self = self.cx.outbox.flush();
            if to_self.is_empty() {
                return;
            }
            self.deliver_to_self(to_self);
            self.process_events();
        }
    }

    /// Returns the next output, if any. Outputs must be executed in order.
    pub fn next_output(&mut self) -> Option<Output> {
        self.cx.outbox.next()
    }

    /// Returns the steady time by which the replica needs an [`Input::Tick`], or `None` if it has no timer or has
    /// stopped.
    pub fn wake_at(&self) -> Option<Duration> {
        if self.stopped.is_some() {
            return None;
        }
        // A lazy write cannot start during a batch, and the end of that batch is an input anyway.
        let lazy =
            self.store.lazy_since(&self.registers.table.journal).filter(|_| !self.cx.outbox.is_persisting());
        let lazy = lazy.map(|since| since.saturating_add(self.cx.settings.lazy_write));
        let registers =
            earlier(self.registers.attempts.next_timer(), self.registers.undecided.next_deadline());
        earlier(earlier(registers, lazy), earlier(self.cx.timers.next(), self.cx.probes.due()))
    }

    /// Returns whether the node has stopped and all its state is durable.
    pub fn has_left(&self) -> bool {
        self.stopped.is_some()
            && !self.cx.outbox.is_persisting()
            && self.store.is_clean(&self.registers.table.journal)
    }

    /// Returns the steady time at which this node's sessions become suspended, unless a quorum acknowledges a later
    /// heartbeat. Returns `None` if no acknowledged heartbeat is on record.
    pub fn answered_until(&self) -> Option<Duration> {
        self.sessions.answered_until()
    }

    /// Returns the addresses that the node with this store has advertised.
    pub fn addresses(&self, store: StoreId) -> Vec<String> {
        self.peers.addresses_of(store)
    }
}

fn first_round(membership: &Membership, random: &mut Random) -> Round {
    match membership.cluster_id() {
        Some(_) => Round(0),
        // Before the bootstrap, several stores may claim the same seat, each in its first opening. A random round
        // keeps their ballots distinct.
        None => Round(random.number() >> 32),
    }
}
