//! Expired timers.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::liveness::expiry;
use crate::replica::runtime::{Origin, Timer};
use crate::settings::Settings;

impl Replica {
    /// Starts the periodic timers at the first input. At later inputs, notices if the process was paused since
    /// `previous`.
    pub(in crate::replica) fn check_clock(&mut self, previous: Duration) {
        let elapsed = self.cx.now.saturating_sub(previous);
        let was_paused = was_paused(&self.cx.settings, self.gap_since(previous));
        if self.cx.started.is_some() {
            self.count_towards_ttls(elapsed, was_paused);
        } else if self.cx.me.seat.is_some() && self.cx.rules.grace_survives_restarts() {
            self.outwait_grace(self.store.grace.recorded());
        }
        let cx = &mut self.cx;
        if cx.started.is_none() {
            cx.started = Some(cx.now);
            self.detector.restart_grace(cx);
            self.detector.inherit_extensions(cx, self.registers.records());
            cx.timers.set(cx.after(cx.settings.heartbeat), Timer::Ping);
            cx.timers.set(cx.after(cx.settings.heartbeat), Timer::Housekeeping);
            if cx.me.seat.is_some() {
                cx.timers.set(cx.after(cx.settings.look_every()), Timer::CheckLeases);
            }
        } else if was_paused {
            // Peers only seemed silent, because this process was not listening.
            self.detector.record_resumed(cx);
            self.peers.discount_pause(cx.now, elapsed);
            self.remote.discount_pause(&cx.settings, elapsed);
            cx.pace.discount_pause(elapsed);
            self.stall.discount_pause(elapsed);
            cx.probes.record_resumed(cx.now);
            self.spare.restart();
        }
        self.sessions.check_suspension(cx);
        if was_paused {
            self.record_activity();
        }
    }

    pub(in crate::replica) fn fire_timers(&mut self) {
        let mut has_ticked = false;
        while let Some(timer) = self.cx.timers.take_due(self.cx.now) {
            has_ticked |= timer == Timer::Housekeeping;
            self.handle_timer(timer);
        }
        if has_ticked {
            self.rest_if_idle();
        }
        self.advance_probes();
        if self.registers.attempts.next_timer().is_some_and(|at| at <= self.cx.now) {
            self.registers.proposer(&mut self.cx, self.peers.electorate()).retry_due();
        }
        self.registers.finish_undecided(&self.cx, self.peers.electorate());
    }

    fn handle_timer(&mut self, timer: Timer) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        match timer {
            Timer::Ping => {
                self.peers.ping(cx, &self.membership, self.registers.table.journal.last_batched());
                self.requests.clock.refresh(cx, self.peers.electorate());
            }
            Timer::Housekeeping => self.housekeeping(),
            Timer::Call(call) => {
                self.time_out(Origin::Own(call));
                self.remote.time_out(&mut self.cx, self.peers.electorate(), call);
            }
            Timer::ObserverRequest(link, number) => self.time_out(Origin::Observer(link, number)),
            Timer::Watches => {} // They are served after every input.
            Timer::CheckLeases => {
                self.detector.check_all(cx, electorate, &mut self.registers, &self.watches);
                self.expiry.check(
                    cx,
                    electorate,
                    &mut self.store.ttl_timers,
                    &mut self.registers,
                    &self.watches,
                );
                self.send_echo(self.cx.settings.look_every());
                self.compare_stores();
            }
            Timer::TryAnotherSeat(call) => {
                self.remote.ask_another(cx, electorate, call);
                self.mailboxes.try_again(cx, &self.peers, call);
            }
            Timer::Again(call) => self.remote.call_again(cx, electorate, call),
            Timer::Pause => {} // Pauses advance after every input.
            Timer::ReadBackups => self.backups.readers.serve(cx, &self.registers.table),
            Timer::Retention => self.expire_rows(),
            Timer::Heartbeat => self.sessions.heartbeat_due(cx, electorate),
            Timer::CollectedHeartbeats => self.handle_collected_heartbeats(),
            Timer::Suspend => self.sessions.check_suspension(cx),
            Timer::OpenSession(n) => self.sessions.time_out(cx, electorate, n),
        }
    }

    fn expire_rows(&mut self) {
        if self.cx.me.seat.is_some() {
            let voted_in = self.store.voted_in();
            self.store.retention.step(&mut self.cx, &mut self.registers.table, voted_in);
        }
    }

    /// Gives each component with slow background work a turn: repeating lost requests, and expiring old state.
    fn housekeeping(&mut self) {
        self.cx.timers.set(self.cx.after(self.cx.settings.heartbeat), Timer::Housekeeping);
        self.check_disk();
        self.propose_seats();
        self.quota_handler().tick_quotas();
        self.expire_rows();
        let electorate = self.peers.electorate();
        if electorate.may_vote() && electorate.has_quorum() {
            self.take_back_calls(false);
        }
        let cx = &mut self.cx;
        self.spare.tick(cx, &self.membership, &self.peers);
        self.transfer.request_states(cx, &self.membership, &self.peers);
        self.snapshots.expire(&cx.outbox);
        self.sessions.end_episodes(cx);
        self.detector.prune(cx, &self.registers);
        expiry::prune(&mut self.store.ttl_timers, &self.registers);
        self.registers.expire_places(cx, self.peers.electorate());
        self.registers.relay_ends(&mut cx.outbox, self.peers.electorate());
        self.remote.leave_stranded(cx, self.peers.electorate());
        self.requests.scans.tick(cx, self.peers.electorate());
        self.watches.walks.tick(cx);
        self.watches.walks.syncs.retry(cx, self.peers.electorate(), &mut self.registers);
        self.mailboxes.pacing.tick(cx);
        self.round_zero.request_fences(cx, self.peers.electorate());
        self.peers.check_refusal(cx, &self.membership);
        self.backups.tick(cx, &mut self.registers.table.records);
        if cx.me.seat.is_some() {
            self.store.set_grace(cx.now, cx.settings.session_grace);
            let (electorate, needed) = (self.peers.electorate(), self.seats_to_compact());
            self.compaction.handler(&mut self.cx, &mut self.registers, &self.membership, electorate).tick(
                &self.pause,
                needed,
                self.transfer.voters(),
                self.detector.misses_an_owner,
            );
        } else {
            self.send_echo(self.cx.settings.heartbeat);
        }
        let deferred = self.pause.tick(&self.cx, &mut self.registers);
        self.replay(deferred);
    }

    fn time_out(&mut self, origin: Origin) {
        let (electorate, registers) = (self.peers.electorate(), &mut self.registers);
        self.requests.time_out(&mut self.cx, electorate, registers, &mut self.watches, origin);
        self.mailboxes.time_out(&mut self.cx, origin);
    }
}

/// Whether a gap between inputs shows that this process was paused. The threshold is longer than any periodic timer,
/// and shorter than the silence after which a peer is suspected.
fn was_paused(settings: &Settings, gap: Duration) -> bool {
    if gap < settings.heartbeat {
        return false;
    }
    let Settings { peer_timeout, session_grace, heartbeat, .. } = *settings;
    let short = if session_grace.is_zero() { peer_timeout } else { peer_timeout.min(session_grace) };
    gap >= (short / 2).max(settings.look_every() * 2).max(heartbeat.saturating_add(heartbeat / 4))
}
