//! Requests that this seat executes, for its own handle and for observers: validation, timeouts and cancellation.

use std::time::Duration;

use super::checks::{check_end, check_entry, check_id, check_size, check_swap};
use super::clock::QuorumClock;
use super::listing;
use super::routing::{request_limit, upload_size, writes_revision};
use super::scans::{Scans, claims};
use super::walks::Start;
use super::watches::{Seen, Watches};
use crate::replica::peers::Electorate;
use crate::replica::registers::{Goal, Registers, Swap};
use crate::replica::runtime::{Context, Event, Origin, Outbox, Output, Timer, Timers};
use crate::rules::Rules;
use crate::sorted::{Gather, Map, Table};
use crate::transport::LinkId;
use crate::types::{Bucket, CallId, Effect, Entry, Error, Key, KeyId, SessionId, first_perishable};
use crate::wire::{Message, Op, Outcome, Report, Signal, SwapKind, SwapRequest, Version};

/// Observers' large values in flight may take half the quota, and at least this many bytes.
const MIN_UPLOADS: u64 = 32 << 20;

/// A request of this node's own handle, or of an observer.
pub(crate) struct Request {
    pub(crate) origin: Origin,
    pub(crate) op: Op,
    pub(crate) timeout: Option<Duration>,
}

/// The work that an operation needs before it can be answered.
enum Action {
    Decide(KeyId, Goal),
    Watch(KeyId, Seen),
    Walk(Bucket, String, Start),
    Scan(SessionId, Option<KeyId>),
    Clock,
    Backup,
}

/// Requests that have no answer yet.
#[derive(Clone, Default)]
pub(crate) struct Requests {
    waiting: Table<Origin, Waiting>,
    /// The waiting calls that this node's handle made before the node knew of a cluster, with their deadlines.
    early: Map<CallId, (Op, Option<Duration>)>,
    /// The highest request number of an operation that [`runs_once`], on each observer's link.
    last_swap: Map<LinkId, u64>,
    /// Likewise for a request that got `StoreFull` or was cancelled.
    last_refused: Map<LinkId, u64>,
    /// The writes that another seat may already have executed.
    repeated: Vec<Origin>,
    /// The bytes of observers' large values among the waiting requests.
    uploads: u64,
    pub(crate) scans: Scans,
    pub(crate) clock: QuorumClock,
    /// The next nonce for an observer's lease.
    next_nonce: Option<u128>,
}

/// What a request waits for.
#[derive(Clone)]
enum Waiting {
    Walk,
    /// With its share of `uploads`.
    Key(KeyId, u32),
    Scan(u64),
    Clock,
    Backup,
}

/// Whether a seat must not execute a repeated frame with this operation.
fn runs_once(rules: Rules, op: &Op) -> bool {
    match op {
        Op::Put { id, within: None, turn: None, .. } => !id.is_claim() && rules.bind_to_generation(),
        Op::Put { within: None, .. } => false,
        op => writes_revision(op),
    }
}

fn goal_of(
    cx: &Context,
    SwapRequest { kind, expected, value, request, is_retry, skipped, .. }: SwapRequest<'_>,
) -> Goal {
    let kind = match kind {
        SwapKind::Keepalive => return Goal::Keepalive(request.into()),
        // Only a first try gets an offer, so that only one seat gives out the offered revisions.
        SwapKind::Set { .. } if is_retry && cx.rules.only_first_tries_carry() => SwapKind::Update,
        kind => kind,
    };
    Goal::Swap(Swap { kind, skipped, ..Swap::new(expected, value.cloned(), request, is_retry) })
}

impl Requests {
    /// Validates a request and starts to execute it.
    pub(crate) fn start(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &mut Watches,
        Request { origin, op, timeout }: Request,
    ) {
        if self.waiting.contains_key(&origin) {
            return; // A duplicate of a request in progress.
        }
        if let Origin::Observer(link, number) = origin
            && runs_once(cx.rules, &op)
        {
            // A repeated frame would pass for a first try, although the original may have won or been refused.
            if self.last_swap.get(&link).is_some_and(|last| number <= *last) && cx.rules.retries_are_marked()
            {
                return respond(&mut cx.outbox, origin, Signal::SendAgain.into());
            }
            self.last_swap.insert(link, number);
        }
        if let (Op::Put { .. }, Origin::Observer(link, number)) = (&op, origin)
            && self.last_refused.get(&link).is_some_and(|last| number <= *last)
            && cx.rules.full_means_no_effect()
        {
            return respond(&mut cx.outbox, origin, Signal::SendAgain.into());
        }
        let upload = upload_size(origin, &op);
        if upload > 0 && self.uploads >= MIN_UPLOADS.max(registers.records().size.quota / 2) {
            let error = Error::Overloaded { limit: self.waiting.len() as u64 };
            return respond(&mut cx.outbox, origin, Outcome::Failed { error });
        }
        cx.counters.requests += 1;
        cx.counters.gets += u64::from(matches!(op, Op::Get { .. }));
        cx.counters.local_gets += u64::from(matches!(op, Op::Peek { .. }));
        let action = match self.validate(cx, electorate, registers, op) {
            Ok(action) => action,
            Err(outcome) => {
                let outcome = self.overall(origin, *outcome);
                self.repeated.retain(|other| *other != origin);
                return respond(&mut cx.outbox, origin, outcome);
            }
        };
        if let (Some(timeout), Some(timer)) = (timeout, timer_of(origin)) {
            cx.timers.set(cx.after(timeout), timer);
        }
        match action {
            Action::Decide(id, goal) => {
                self.waiting.insert(origin, Waiting::Key(id.clone(), upload));
                self.uploads += u64::from(upload);
                registers.submit(cx, &id, origin, goal);
            }
            Action::Watch(id, after) => {
                self.waiting.insert(origin, Waiting::Key(id.clone(), 0));
                watches.watch(cx, &mut registers.table.records, origin, &id, after);
            }
            Action::Walk(bucket, prefix, start) => {
                self.waiting.insert(origin, Waiting::Walk);
                watches.walks.start(cx, registers, origin, bucket, prefix, start);
            }
            Action::Scan(session, after) => {
                self.waiting
                    .insert(origin, Waiting::Scan(self.scans.start(cx, electorate, origin, session, after)));
            }
            Action::Clock => {
                self.waiting.insert(origin, Waiting::Clock);
                self.clock.waiting.push(origin);
            }
            Action::Backup => {
                self.waiting.insert(origin, Waiting::Backup);
                cx.emit(Event::BackupWanted(origin));
            }
        }
    }

    fn check_capacity(&self, cx: &Context, electorate: &Electorate, op: &Op) -> Result<(), Error> {
        if electorate.own().is_none() {
            let why = "this node has no seat, so it cannot answer requests: connect to a seat".into();
            return Err(Error::Refused { why });
        }
        if self.waiting.len() >= request_limit(&cx.settings, op) {
            return Err(Error::Overloaded { limit: cx.settings.max_requests as u64 });
        }
        Ok(())
    }

    /// Validates an operation. `Err` is an outcome that is known at once, which need not be a failure.
    fn validate(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &Registers,
        op: Op,
    ) -> Result<Action, Box<Outcome>> {
        let failed = |error| Box::new(Outcome::Failed { error });
        self.check_capacity(cx, electorate, &op).map_err(failed)?;
        match op {
            Op::Put { id, entry, within, turn } => {
                check_id(cx, &id).map_err(failed)?;
                check_entry(cx, &id, &entry).map_err(failed)?;
                Ok(Action::Decide(id, Goal::Put { entry, within, turn }))
            }
            Op::Swap { .. } | Op::Update { .. } | Op::Set { .. } => {
                let swap = op.as_swap().ok_or_else(|| failed(not_executed()))?;
                check_swap(cx, swap.id, swap.value).map_err(failed)?;
                Ok(Action::Decide(swap.id.clone(), goal_of(cx, swap)))
            }
            Op::Get { id } => {
                check_id(cx, &id).map_err(failed)?;
                Ok(Action::Decide(id, Goal::Get))
            }
            Op::End { lease } => {
                check_end(&lease).map_err(failed)?;
                Ok(Action::Decide(lease.end(), Goal::End(Entry::of_end())))
            }
            Op::Watch { id, after } => {
                check_size(&cx.settings, &id).map_err(failed)?;
                Ok(Action::Watch(id, Seen { version: after, revision: u64::MAX }))
            }
            Op::WatchRevision { id, after } => {
                check_size(&cx.settings, &id).map_err(failed)?;
                let version = Version { generation: after.generation, valued: true };
                Ok(Action::Watch(id, Seen { version, revision: after.revision }))
            }
            Op::Changes { bucket, prefix, after } => {
                let key = Key::new(&prefix).map_err(failed)?;
                check_size(&cx.settings, &KeyId::new(bucket.clone(), key)).map_err(failed)?;
                Ok(Action::Walk(bucket, prefix, Start::Changes(after)))
            }
            Op::Peek { id } => Err(Box::new(listing::peek(registers.records(), &id))),
            Op::Report { report } => Err(Box::new(report_on_store(registers, report))),
            Op::Keys { bucket, prefix, after } => Ok(Action::Walk(bucket, prefix, Start::Keys(after))),
            Op::List { bucket, prefix, after, synced, .. } => {
                Ok(Action::Walk(bucket, prefix, Start::List { after, synced }))
            }
            Op::Range { bucket, first, last, syncs } => {
                Ok(Action::Walk(bucket, String::new(), Start::Range { keys: first..=last, syncs }))
            }
            Op::Attached { session, after } => Ok(Action::Scan(session, after)),
            Op::Names { count } => Err(Box::new(self.issue_nonces(cx, count))),
            Op::Clock {} => Ok(Action::Clock),
            Op::Backup { number: None, .. } => Ok(Action::Backup),
            // `dispatch` answers some of these, and the others are only for this node's own handle.
            Op::Status {}
            | Op::Guess { .. }
            | Op::LeaveNotice {}
            | Op::StoreStatus { .. }
            | Op::Backup { .. }
            | Op::Send { .. }
            | Op::Receive { .. }
            | Op::Answer { .. } => Err(failed(not_executed())),
        }
    }

    /// Answers the requests for the time, once the clocks of a quorum are known.
    pub(crate) fn answer_clocks(&mut self, cx: &mut Context, electorate: &Electorate) {
        if self.clock.waiting.is_empty() {
            return;
        }
        let Some(unix_ms) = self.clock.now(cx, electorate) else { return self.clock.hurry(cx, electorate) };
        for origin in std::mem::take(&mut self.clock.waiting) {
            self.answer(cx, origin, Outcome::Clock { unix_ms });
        }
    }

    /// Each start has a random prefix, so nothing is stored.
    fn issue_nonces(&mut self, cx: &mut Context, count: u32) -> Outcome {
        let first = self.next_nonce.unwrap_or_else(|| first_perishable(cx.random.name(), false));
        self.next_nonce = Some(first.wrapping_add(count.into()));
        Outcome::Names { first: first.to_be_bytes() }
    }

    /// Call this before starting a write that another seat may already have executed.
    pub(crate) fn mark_repeated(&mut self, origin: Origin) {
        self.repeated.push(origin);
    }

    pub(crate) fn is_repeated(&self, origin: Origin) -> bool {
        self.repeated.contains(&origin)
    }

    /// Replaces an error that says that nothing happened, if that only holds at this seat.
    fn overall(&self, origin: Origin, outcome: Outcome) -> Outcome {
        match outcome {
            Outcome::Failed { error: Error::Overloaded { .. } | Error::StoreFull { .. } }
                if self.repeated.contains(&origin) =>
            {
                Outcome::Failed { error: Error::timeout(Effect::Unknown) }
            }
            Outcome::Erased { .. } if self.repeated.contains(&origin) => {
                Outcome::Failed { error: Error::LeaseEnded }
            }
            outcome => outcome,
        }
    }

    /// The number of requests in progress.
    pub(crate) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Whether a request is in progress.
    pub(crate) fn has(&self, origin: Origin) -> bool {
        self.waiting.contains_key(&origin)
    }

    fn remove(&mut self, origin: Origin) -> Option<Waiting> {
        if let Origin::Own(call) = origin {
            self.early.remove(&call);
            self.repeated.retain(|other| *other != origin);
        }
        let waiting = self.waiting.remove(&origin);
        match waiting {
            Some(Waiting::Clock) => self.clock.waiting.retain(|other| *other != origin),
            Some(Waiting::Scan(number)) => self.scans.cancel(number),
            Some(Waiting::Key(_, upload)) => self.uploads -= u64::from(upload),
            _ => {}
        }
        debug_assert!(
            self.uploads == 0 || !self.waiting.is_empty(),
            "only waiting requests count as uploads"
        );
        waiting
    }

    /// Keeps a copy of a waiting call while it is unknown whether this node will execute it or has to forward it.
    pub(crate) fn record_early(&mut self, cx: &Context, call: CallId, op: Op, timeout: Option<Duration>) {
        if self.has(Origin::Own(call)) {
            self.early.insert(call, (op, timeout.map(|timeout| cx.after(timeout))));
        }
    }

    pub(crate) fn has_early(&self) -> bool {
        !self.early.is_empty()
    }

    /// Takes the calls kept by [`record_early`](Self::record_early), with their deadlines.
    pub(crate) fn take_early(&mut self) -> Map<CallId, (Op, Option<Duration>)> {
        std::mem::take(&mut self.early)
    }

    /// Answers a request, unless it has already been answered, cancelled or timed out.
    pub(crate) fn answer(&mut self, cx: &mut Context, origin: Origin, outcome: Outcome) {
        let outcome = self.overall(origin, outcome);
        if self.remove(origin).is_some() {
            if matches!(outcome, Outcome::Failed { error: Error::StoreFull { .. } }) {
                self.refuse_duplicates(origin);
            }
            if let Some(timer) = timer_of(origin) {
                cx.timers.cancel(timer);
            }
            respond(&mut cx.outbox, origin, outcome);
        }
    }

    fn refuse_duplicates(&mut self, origin: Origin) {
        if let Origin::Observer(link, number) = origin {
            self.last_refused
                .insert(link, self.last_refused.get(&link).map_or(number, |last| number.max(*last)));
        }
    }

    /// Removes a request with its timer, watch and share in an attempt. Returns whether it was in progress.
    fn abandon(
        &mut self,
        timers: &mut Timers,
        registers: &mut Registers,
        watches: &mut Watches,
        origin: Origin,
    ) -> bool {
        let Some(waiting) = self.remove(origin) else { return false };
        if let Some(timer) = timer_of(origin) {
            timers.cancel(timer);
        }
        match waiting {
            Waiting::Backup | Waiting::Clock | Waiting::Scan(_) => {}
            Waiting::Walk => watches.walks.forget(origin),
            Waiting::Key(id, _) => {
                registers.cancel(&id, origin);
                watches.forget(&mut registers.table.records, &id, origin);
            }
        }
        true
    }

    /// Removes a request. Only a put that does not fit is answered, so that its observer can rule out this copy.
    pub(crate) fn cancel(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        watches: &mut Watches,
        origin: Origin,
    ) {
        if let (Some(Waiting::Key(id, _)), Origin::Observer(..)) = (self.waiting.get(&origin), origin)
            && registers.records().size.quota < u64::MAX
        {
            if let Some(error) = registers.refusal(id, origin) {
                respond(&mut cx.outbox, origin, Outcome::Failed { error });
            }
            self.refuse_duplicates(origin);
        }
        self.abandon(&mut cx.timers, registers, watches, origin);
    }

    pub(crate) fn time_out(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &mut Watches,
        origin: Origin,
    ) {
        if self.abandon(&mut cx.timers, registers, watches, origin) {
            respond(&mut cx.outbox, origin, Outcome::Failed { error: electorate.timed_out() });
        }
    }

    /// Cancels the requests of an observer whose link is down.
    pub(crate) fn drop_observer(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        watches: &mut Watches,
        link: LinkId,
    ) {
        self.last_swap.remove(&link);
        self.last_refused.remove(&link);
        let is_dropped = |origin: &Origin| matches!(origin, Origin::Observer(other, _) if *other == link);
        for origin in self.waiting.keys().copied().filter(is_dropped).gather_keys() {
            self.abandon(&mut cx.timers, registers, watches, origin);
        }
    }

    /// Fails all calls of this node's own handle. Observers' requests are not affected.
    pub(crate) fn fail_all(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        watches: &mut Watches,
        error: &Error,
    ) {
        let own = |origin: &&Origin| matches!(origin, Origin::Own(_));
        let calls: Vec<Origin> = self.waiting.keys().filter(own).copied().gather_keys();
        for origin in calls {
            self.abandon(&mut cx.timers, registers, watches, origin);
            respond(&mut cx.outbox, origin, Outcome::Failed { error: error.clone() });
        }
    }
}

/// The timer for a request's timeout. The cluster's own requests have none.
pub(crate) fn timer_of(origin: Origin) -> Option<Timer> {
    match origin {
        Origin::Own(call) => Some(Timer::Call(call)),
        Origin::Observer(link, number) => Some(Timer::ObserverRequest(link, number)),
        Origin::Cluster => None,
    }
}

/// Sends an outcome to the request's origin.
pub(crate) fn respond(outbox: &mut Outbox, origin: Origin, mut outcome: Outcome) {
    remove_skips(&mut outcome);
    match origin {
        Origin::Own(call) => outbox.answer(Output::Reply { call, outcome }),
        Origin::Observer(link, number) => {
            outbox.send(&[link], &Message::Response { number, outcome });
        }
        Origin::Cluster => {}
    }
}

/// The reports that need only the registers. `dispatch` answers the others.
fn report_on_store(registers: &Registers, report: Report) -> Outcome {
    match report {
        Report::Usage => Outcome::report(&registers.records().size.usage()),
        Report::VacantKeys => Outcome::report(&(registers.sweep.vacant() as u64)),
        Report::Claims { latch } => Outcome::report(&claims(&registers.table, latch)),
        Report::Findings | Report::Health { .. } | Report::Releases => {
            Outcome::Failed { error: not_executed() }
        }
    }
}

fn not_executed() -> Error {
    Error::invalid("a seat does not execute this operation for other nodes")
}

/// Removes the counts of skipped revisions. Only seats need them, so all clients and backups keep one format.
fn remove_skips(outcome: &mut Outcome) {
    let strip = |entry: &mut Entry| {
        if entry.skipped() > 0 {
            *entry = entry.clone().with_stamp(entry.stamp());
        }
    };
    match outcome {
        Outcome::Value { entry, .. } => strip(entry),
        Outcome::Keys { items, .. } | Outcome::List { items, .. } => {
            items.iter_mut().for_each(|item| strip(&mut item.entry))
        }
        Outcome::Changes { items, .. } => {
            items.iter_mut().filter_map(|item| item.entry.as_mut()).for_each(strip)
        }
        Outcome::Backup { keys, .. } => keys.iter_mut().filter_map(|key| key.entry.as_mut()).for_each(strip),
        _ => {}
    }
}
