//! Pings and probes, and moving requests away from the seats that they find slow.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::time::ProbeTask;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::wire::Message;

impl Replica {
    /// Call this whenever the electorate has changed.
    pub(super) fn update_probed_seats(&mut self) {
        let electorate = self.peers.electorate();
        let (links, witnesses) = electorate.probed();
        // Calls go to a near seat, so an observer needs the distance before the next heartbeat. A seat is also new if
        // it has announced an epoch after the others.
        for &link in links.iter().filter(|link| self.cx.me.seat.is_none() && !self.cx.probes.has_seat(**link))
        {
            self.cx.outbox.send(&[link], &Message::Ping { number: millis(self.cx.now), learned: 0 });
        }
        self.cx.probes.set_seats(self.cx.now, links, witnesses, electorate.may_vote());
        let lacks_cluster = |link| self.peers.hello(link).is_some_and(|hello| hello.cluster_id.is_none());
        self.cx.probes.mark_outside(|link| self.membership.cluster_id().is_some() && lacks_cluster(link));
    }

    pub(super) fn advance_probes(&mut self) {
        while let Some(task) = self.cx.probes.take_due(self.cx.now) {
            match task {
                ProbeTask::Review => self.probe_if_late(),
                ProbeTask::Hedge => self.hedge(),
                ProbeTask::ReportIsolation => {
                    self.cx.outbox.send(&self.peers.greeted_links(), &Message::Isolated {});
                }
            }
        }
    }

    fn probe_if_late(&mut self) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        let attempts = self.registers.attempts.schedule_probe(cx);
        if cx.rules.hedge_at_slow_seats() {
            // A call may have gone to a slow seat while there was no other.
            self.remote.hedge(cx, electorate);
        }
        self.remote.schedule_probe(cx);
        if cx.probes.start_if_due(cx.now, attempts) {
            let (links, _) = electorate.probed();
            // Change number 0 starts no catch-up.
            cx.outbox.send(links, &Message::Ping { number: millis(cx.now), learned: 0 });
            if !electorate.may_vote() {
                cx.outbox.send(links, &Message::Probe {});
            }
        }
    }

    fn hedge(&mut self) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        if !cx.rules.hedge_at_slow_seats() {
            return;
        }
        self.remote.hedge(cx, electorate);
        for (seat, link) in electorate.voters() {
            if cx.probes.is_slow(*link) {
                cx.counters.hedged += registers.attempts.home_lost(&registers.table.records, *seat);
            }
        }
    }

    pub(super) fn send_pong(&mut self, link: LinkId, number: u64) {
        self.cx.outbox.send(&[link], &Message::Pong { number });
        self.report_isolation(link);
    }

    /// Pings and their answers queue behind a long message, so its parts count as progress.
    pub(super) fn acknowledge_part(&mut self, link: LinkId) {
        match self.cx.me.seat {
            Some(_) => self.cx.outbox.send(&[link], &Message::Receiving {}),
            // Unlike a seat, an observer gets only what it has requested, which shows that the sender can receive.
            None => self.cx.probes.record_progress(self.cx.now, link),
        }
    }

    pub(super) fn report_isolation(&mut self, link: LinkId) {
        let (cx, electorate) = (&self.cx, self.peers.electorate());
        // Voters have a timeout for what they forward, but an observer cannot tell a stall from a held lock.
        let is_stalled = cx.pace.is_stalled(cx.now, cx.probes.round_trip())
            && electorate.may_vote()
            && electorate.voters().iter().all(|(_, voter)| *voter != link);
        if is_stalled || cx.probes.is_isolated() {
            self.cx.outbox.send(&[link], &Message::Isolated {});
        }
    }

    /// A peer that returns a wrong number harms only its own link.
    pub(super) fn handle_pong(&mut self, link: LinkId, number: u64) {
        self.peers.record_pong(&mut self.cx, link, Duration::from_millis(number));
        self.mailboxes.pacing.handle_pong(&mut self.cx, link);
    }

    pub(super) fn handle_isolated(&mut self, link: LinkId) {
        if self.cx.probes.record_isolated(self.cx.now, link) {
            self.hedge();
        }
    }
}
