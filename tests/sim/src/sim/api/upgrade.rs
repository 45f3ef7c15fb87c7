//! A rolling upgrade from the previous release, under clients that compete for a key and a lock.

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
    pub(super) async fn rolling_upgrade(self: &Rc<Self>) -> Checked {
        let mut older: Vec<usize> = self.scenario.nodes().collect();
        while !older.is_empty() {
            let node = older.remove(self.dice.current().index(older.len()));
            self.compete_during(self.upgrade(node)).await?;
        }
        self.compete_during(self.check_counter()).await?;
        if self.chance(500) {
            self.compete_during(self.finish_upgrade()).await?;
        }
        Ok(())
    }

    /// A seat that has just restarted can still look down.
    async fn finish_upgrade(&self) -> Checked {
        while !self.is_upgraded.get() {
            self.pause(8 * self.scenario.phase()).await;
            self.is_upgraded.set(self.at(self.any_node()).finish_upgrade().await.is_ok());
        }
        Ok(())
    }

    async fn upgrade(self: &Rc<Self>, node: usize) -> Checked {
        let longest = 20 * self.scenario.phase();
        self.pause(longest).await;
        if self.chance(300) {
            self.inject(&[self.any_fault(self.any_node())]);
        }
        self.crash_soon(node).await;
        self.conditions().older.remove(&node);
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
        self.bounded("the work during an upgrade", RESENDS, try_join3(updates, locks, self.dice.fork(step)))
            .await?
            .map(drop)
    }
}
