//! What happens to another seat costs a holder nothing, and a waiter not its place.

use std::cell::RefCell;
use std::rc::Rc;

use futures::future::try_join;
use paxoskv_core::memory::MemoryStorage;

use super::scenario::{MS, SECOND};
use super::{Checked, Run};

impl Run {
    /// A random seat, and all other nodes.
    fn seat_and_others(&self) -> (usize, Vec<usize>) {
        let seat = 1 + self.below(self.scenario.seats as u64) as usize;
        (seat, self.scenario.nodes().filter(|node| *node != seat).collect())
    }

    /// A seat is replaced, alive or dead, at round trips of up to 400 ms.
    pub(super) async fn check_replacement(self: &Rc<Self>) -> Checked {
        self.heal();
        self.until_linked().await?;
        let (seat, others) = self.seat_and_others();
        self.conditions().delays.link = self.pick(&[MS, 25 * MS, 75 * MS, 200 * MS]);
        if self.chance(700) {
            self.crash(seat);
        }
        let holder = self.at(self.pick(&others));
        // The quorum has suddenly become slow, which nobody has planned. The node first has to get longer timeouts.
        let _session = self.succeeds("opening a session", holder.session()).await?;
        self.clock.sleep_micros(5 * SECOND).await;
        let guard = self.succeeds("a lock", holder.lock("kept")).await?;
        self.pause(SECOND).await;
        self.succeeds("replacing a seat", self.at(self.pick(&others)).replace(seat as u8)).await?;
        self.crash(seat);
        self.start_with(seat, MemoryStorage::new());
        self.until_linked().await?;
        if self.at_most(3 * SECOND, guard.lost()).await.is_some() {
            return Err(format!("a healthy holder loses its lock when seat {seat} is replaced"));
        }
        self.conditions().delays = self.scenario.delays;
        self.succeeds("a release", guard.release()).await
    }

    /// Waiters get a lock in the order of their requests, although another seat restarts or reconnects.
    ///
    /// They wait at seats. An observer's place is at the seat that serves its request, which is then involved.
    pub(super) async fn check_order_of_waiters(self: &Rc<Self>) -> Checked {
        self.heal();
        self.until_linked().await?;
        let ((seat, others), name) = (self.seat_and_others(), format!("queue/{}", self.below(8)));
        let (gap, order) = (200 * MS + 10 * self.scenario.delays.phase(), RefCell::new(Vec::new()));
        let guard = self.succeeds("a lock", self.at(self.pick(&others)).lock(&name)).await?;
        let seats: Vec<usize> = others.iter().copied().filter(|node| *node > 0).collect();
        let waiters = self.clients((0..4).map(async |turn| {
            self.clock.sleep_micros(turn * gap).await;
            let guard = self.succeeds("a waiting lock", self.at(self.pick(&seats)).lock(&name)).await?;
            order.borrow_mut().push(turn);
            self.succeeds("a release", guard.release()).await
        }));
        let holder = async {
            self.clock.sleep_micros(4 * gap).await;
            if self.chance(500) {
                self.crash(seat);
                self.pause(3 * SECOND).await;
                self.heal();
            } else {
                self.disconnect(seat);
                self.clock.sleep_micros(gap).await;
            }
            self.until_linked().await?;
            self.pause(3 * SECOND).await;
            self.succeeds("a release", guard.release()).await
        };
        try_join(waiters, holder).await?;
        match order.take() {
            order if order.is_sorted() => Ok(()),
            order => Err(format!("waiters change their order when seat {seat} returns: {order:?}")),
        }
    }
}
