//! A rolling restart, as in an upgrade, under clients that compete for a key and a lock.

use std::rc::Rc;

use futures::future::try_join3;

use super::embedded::{Request, Tenure};
use super::oracle::{Mode, Target};
use super::scenario::SECOND;
use super::{Checked, Run};

/// An observer sends a lost request for a lock again after 30 s, and at another seat after twice as long.
const RESENDS: u64 = 90 * SECOND;

impl Run {
    /// Restarts the nodes in any order.
    pub(super) async fn restart_under_load(self: &Rc<Self>) -> Checked {
        let mut left: Vec<usize> = self.scenario.nodes().collect();
        while !left.is_empty() {
            let node = left.remove(self.dice.current().index(left.len()));
            self.compete_during(self.restart_in_turn(node)).await?;
        }
        self.compete_during(self.check_counter()).await
    }

    async fn restart_in_turn(self: &Rc<Self>, node: usize) -> Checked {
        let longest = 20 * self.scenario.phase();
        self.pause(longest).await;
        if self.chance(300) {
            self.inject(&[self.any_fault(self.any_node())]);
        }
        self.crash_soon(node).await;
        self.pause(longest).await;
        self.heal();
        Ok(())
    }

    async fn compete_during(&self, step: impl Future<Output = Checked>) -> Checked {
        let [shared, other, third] = [(); 3].map(|()| self.any_node());
        let updates = self.clients([shared, shared, shared, other].map(async |node| -> Checked {
            self.increment(node).await?;
            self.set(node).await.map(drop)
        }));
        let locks = self.clients([shared, other, third].map(async |node| -> Checked {
            let request = Request {
                mode: self.pick(&[Mode::Wait, Mode::WaitShared]),
                ..Request::waiting(Target::Lock("a"))
            };
            let _guard = self.acquire(&self.at(node), request, Tenure::Connection).await?;
            self.pause(4 * self.scenario.phase()).await;
            Ok(())
        }));
        self.bounded(
            "the work during a rolling restart",
            RESENDS,
            try_join3(updates, locks, self.dice.fork(step)),
        )
        .await?
        .map(drop)
    }
}
