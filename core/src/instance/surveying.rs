//! The task that keeps an instance's survey up to date.

use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::future::{Either, select};
use futures::stream::FuturesUnordered;

use super::Network;
use super::report::Report;
use super::requests::Request;
use super::responder::{Io, NoAnswer};
use super::survey::Seen;
use super::timeouts::{Timeouts, within};
use crate::timer::Timer;

/// The longest wait for a report. An address is not asked again meanwhile, so a longer one could miss a partition's end.
const MAX_WAIT: Duration = Duration::from_secs(16);

impl<N: Network, C: Timer> Io<N, C> {
    pub(super) async fn survey(&self) -> Infallible {
        let (mut asking, mut asked) = (FuturesUnordered::new(), Vec::<String>::new());
        loop {
            let (now, mut next) = (self.timer.now(), Duration::MAX);
            let version = self.responder.read(|shared| {
                for address in shared.survey.targets() {
                    match shared.survey.due(&address).filter(|_| !asked.contains(&address)) {
                        Some((due, timeouts)) if due <= now => {
                            asked.push(address.clone());
                            asking.push(self.look_at(address, timeouts));
                        }
                        Some((due, _)) => next = next.min(due - now),
                        None => {}
                    }
                }
                shared.survey.version
            });
            let changed = self.responder.until(|shared| (shared.survey.version != version).then_some(()));
            let mut waiting = pin!(within(&self.timer, changed, next));
            if asking.is_empty() {
                waiting.await;
            } else if let Either::Left((Some((address, seen)), _)) = select(asking.next(), &mut waiting).await
            {
                asked.retain(|other| *other != address);
                self.responder.change(|shared| shared.survey.record(address, seen));
            }
        }
    }

    async fn look_at(&self, address: String, mut timeouts: Timeouts) -> (String, Seen) {
        let asked_at = self.timer.now();
        let answer = self.report_of(&address, timeouts.next().min(MAX_WAIT)).await;
        if answer.is_ok() {
            timeouts.answered_after(self.timer.now().saturating_sub(asked_at));
        }
        if answer.as_ref().is_ok_and(|its| self.responder.read(|shared| invites(&shared.report, its))) {
            self.request(&address, &Request::Invite {}, MAX_WAIT).await.ok();
        }
        let is_silent = matches!(answer, Err(NoAnswer::Silent | NoAnswer::Unreadable(_)));
        (address, Seen { asked_at, report: answer.ok(), is_silent, timeouts })
    }
}

/// Whether a peer of the same deployment has yet to learn of this instance's working cluster.
fn invites(own: &Report, its: &Report) -> bool {
    !its.has_cluster
        && its.cluster == own.cluster
        && its.details.configured == own.details.configured
        && own.details.has_quorum
        && !own.details.is_leaving
}
