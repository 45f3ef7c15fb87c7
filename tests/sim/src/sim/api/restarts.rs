//! Restarts and replacements delay an expiry only briefly, and never make it early.

use std::rc::Rc;
use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;

use super::scenario::SECOND;
use super::{Checked, Run};

/// The time that all seats are up between two restarts.
const UPTIME: u64 = 3 * SECOND;

/// The most time that a crash loses of a short TTL. Soon after a restart it loses an eighth of the uptime.
const UNSAVED: u64 = 5 * SECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Restart {
    OneSeat,
    AllSeats,
    Replacement,
}

impl Run {
    /// Nobody renews a key, while every seat restarts more often than once per TTL.
    pub(super) async fn check_expiry_across_restarts(self: &Rc<Self>) -> Checked {
        self.heal();
        self.until_linked().await?;
        let kinds = [(); 2].map(|()| self.pick(&[Restart::OneSeat, Restart::AllSeats, Restart::Replacement]));
        let (seats, phase) = (self.scenario.seats, self.scenario.delays.phase());
        let uptime = UPTIME + 10 * phase;
        let (ttl, sent) = (2 * seats as u64 * uptime, self.clock.micros());
        let set = self.at(0).set("abandoned", &0).ttl(Duration::from_micros(ttl));
        self.succeeds("a set with a TTL", set).await?;
        // Only the time between the restarts is certain to count.
        let rounds = (ttl + ttl / 4 + UNSAVED + 2 * SECOND).div_ceil(uptime);
        for seat in (1..=seats).cycle().take(rounds as usize) {
            self.restart(self.pick(&kinds), seat).await?;
            self.clock.sleep_micros(uptime).await;
            if self.succeeds("a get", self.at(seat).get("abandoned")).await?.is_none() {
                let age = self.clock.micros() - sent;
                return if age < ttl {
                    Err(format!("a TTL of {ttl} ends after {age}: {kinds:?}"))
                } else {
                    Ok(())
                };
            }
        }
        Err(format!("a TTL of {ttl} outlasts {rounds} restarts that are {uptime} apart: {kinds:?}"))
    }

    async fn restart(self: &Rc<Self>, kind: Restart, seat: usize) -> Checked {
        let seats = self.scenario.seats;
        match kind {
            Restart::OneSeat => self.crash(seat),
            Restart::AllSeats => (1..=seats).for_each(|seat| self.crash(seat)),
            Restart::Replacement => {
                self.crash(seat);
                self.succeeds("replacing a seat", self.at(seat % seats + 1).replace(seat as u8)).await?;
                self.start_with(seat, MemoryStorage::new());
            }
        }
        self.pause(SECOND).await;
        self.heal();
        self.until_linked().await
    }
}
