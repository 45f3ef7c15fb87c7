//! Lock requests among rivals that never stop.

use std::cell::Cell;

use futures::future::try_join;

use super::embedded::{Request, Tenure};
use super::network::Fault;
use super::oracle::{Mode, Target};
use super::scenario::{MS, SECOND};
use super::{Checked, Run};

/// It outlasts every bound, so no session expires.
const TTL: u64 = 600 * SECOND;

#[derive(Clone, Copy)]
enum Client {
    Embedded(Tenure<'static>),
    Remote,
}

impl Run {
    /// Measures the shares of equal rivals, among which a distant client's request must then finish.
    pub(super) async fn check_lock_rivals(&self) -> Checked {
        let (mut near, target) =
            (self.scenario.served(), self.pick(&[Target::Lock("busy"), Target::Election]));
        let far = self.pick(&near);
        near.retain(|node| *node != far);
        if near.is_empty() || self.scenario.is_slow() {
            return Ok(());
        }
        let client = |modes: &[Mode]| {
            let mode = if target == Target::Election { Mode::Wait } else { self.pick(modes) };
            let clients =
                [Client::Embedded(Tenure::Connection), Client::Embedded(Tenure::Ttl(TTL)), Client::Remote];
            (self.pick(&clients), Request { mode, ..Request::waiting(target) })
        };
        let theirs = client(&[Mode::Wait, Mode::Wait, Mode::WaitShared]);
        let own = client(&[Mode::Wait, Mode::WaitShared, Mode::Try, Mode::TryShared]);
        // Readers do not wait for each other's holds, so their shares follow their distance from the quorum.
        if theirs.1.mode.is_shared() && self.scenario.regions == Some(2) {
            let region = self.pick(&near) % 2;
            near.retain(|node| node % 2 == region);
        }
        let shares: [Cell<u64>; 3] = Default::default();
        // A rival that is cancelled during its release would keep the lock for its TTL.
        let is_over = Cell::new(false);
        let rivals = self.clients(shares.iter().map(async |share| -> Checked {
            let node = self.pick(&near);
            while !is_over.get() {
                self.take_turn(node, theirs).await?;
                share.set(share.get() + 1);
            }
            Ok(())
        }));
        let checks = async {
            self.measure_shares("a lock", &shares).await?;
            self.conditions().faults.insert(Fault::Distant(far));
            self.bounded("a distant request among endless rivals", 0, self.take_turn(far, own)).await??;
            self.conditions().faults.remove(&Fault::Distant(far));
            is_over.set(true);
            Ok(())
        };
        try_join(checks, rivals).await.map(drop)
    }

    async fn take_turn(&self, node: usize, (client, request): (Client, Request)) -> Checked {
        let is_granted = match client {
            Client::Embedded(tenure) => {
                let guard = self.acquire(&self.at(node), request, tenure).await?;
                self.clock.sleep_micros(30 * MS).await;
                guard.is_some()
            }
            Client::Remote => self.hold_remotely(node, request, TTL, 30 * MS).await?,
        };
        match is_granted || request.mode.is_try() {
            true => Ok(()),
            false => Err(format!("a request among rivals fails: {request:?}")),
        }
    }
}
