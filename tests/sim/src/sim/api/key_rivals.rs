//! Sets and updates must finish while their rivals go on for ever.

use std::cell::Cell;
use std::pin::pin;

use futures::future::{Either, select};

use super::{Checked, Run};
use crate::sim::rates::Metric;

/// Shares are compared once a client has had this many turns.
const TURNS: u64 = 12;

impl Run {
    /// Measures the largest share against twice the smallest. Counting starts when each client has had a turn, because
    /// a node may still be recovering from the faults. A client that gets no further turn has hung.
    pub(super) async fn measure_shares(&self, of: &str, shares: &[Cell<u64>]) -> Checked {
        let counts = || shares.iter().map(Cell::get);
        self.bounded("every rival's first turn", 0, self.until(|| counts().all(|count| count > 0))).await?;
        shares.iter().for_each(|share| share.set(0));
        for turn in 1..=TURNS {
            self.bounded("a rival's turn", 0, self.until(|| counts().any(|count| count >= turn))).await?;
        }
        self.bounded("a starved rival's turn", 0, self.until(|| counts().all(|count| count > 0))).await?;
        let (least, most) = (counts().min().unwrap_or(0), counts().max().unwrap_or(0));
        let detail = format_args!("equal rivals for {of} get from {least} to {most} turns");
        self.measurements.borrow_mut().record(Metric::Shares, most, 2 * least, detail);
        Ok(())
    }

    /// Clients that never pause get even shares of sets.
    pub(super) async fn check_set_rivals(&self) -> Checked {
        // A link can stay half open after a cut has healed. Until it works, clients are not equal.
        self.until_linked().await?;
        let shares = <[Cell<u64>; 5]>::default();
        // Only one of two regions has a quorum, so their clients are not equal.
        let mut equal = self.scenario.served();
        if self.scenario.regions == Some(2) {
            let region = self.pick(&equal) % 2;
            equal.retain(|node| node % 2 == region);
        }
        let rivals = self.clients(shares.iter().map(async |share| -> Checked {
            let node = self.pick(&equal);
            loop {
                match self.set(node).await? {
                    Some(()) => share.set(share.get() + 1),
                    None => self.pause(self.scenario.phase()).await,
                }
            }
        }));
        let (Either::Left((result, _)) | Either::Right((result, _))) =
            select(pin!(self.measure_shares("sets", &shares)), pin!(async { rivals.await.map(drop) })).await;
        result
    }

    pub(super) async fn check_busy_key(&self) -> Checked {
        let (served, kind) = (self.scenario.served(), self.below(3));
        let write = async |node| match kind {
            0 => self.set(node).await,
            1 => self.increment(node).await,
            _ => self.write_with_ttl(node).await,
        };
        // Two rivals share a node, which combines their calls.
        let [shared, other, own] = [(); 3].map(|()| self.pick(&served));
        let rivals = self.clients([shared, shared, other].map(async |node| -> Checked {
            loop {
                write(node).await?;
                self.pause(1 + self.scenario.phase() / 8).await;
            }
        }));
        let client = async {
            for _ in 0..2 {
                self.bounded("a write of a busy key", 0, write(own))
                    .await??
                    .ok_or("a write of a busy key fails")?;
            }
            Ok(Vec::new())
        };
        select(Box::pin(rivals), Box::pin(client)).await.factor_first().0.map(drop)
    }
}
