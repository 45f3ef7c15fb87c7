//! Watches that also report the loss of the quorum.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt};

use super::Cluster;
use crate::rules::Rules;
use crate::types::{Error, SeatState};

/// How often a node without a seat asks a seat for its status.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long such a node may get no answer before it counts as having no quorum. On a slow link it is twice
/// the duration of the previous poll, up to the maximum.
const POLL_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_POLL_TIMEOUT: Duration = Duration::from_secs(24);

/// An item of [`WithQuorum`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Watched<T> {
    /// An item of the watch.
    Change(T),
    /// This node has no quorum, so the last state may be outdated. The watch continues.
    NoQuorum,
    /// This node has a quorum again.
    Quorum,
}

/// A watch that also reports whether its node has a quorum. Created by [`Cluster::with_quorum`].
#[must_use = "a stream does nothing until it is polled"]
pub struct WithQuorum<W> {
    watch: W,
    /// Whether there is a quorum, with repeats.
    samples: BoxStream<'static, bool>,
    /// The last reported state.
    has_quorum: bool,
}

impl Cluster {
    /// Makes a watch of a key, a prefix or an election report when this node has no quorum, and when that is back.
    ///
    /// A watch alone is silent without a quorum, which looks the same as a key that does not change. An observer
    /// notices within a few seconds.
    ///
    /// ```no_run
    /// # use futures::TryStreamExt;
    /// # use paxoskv_core::{Cluster, Error, Watched};
    /// # async fn example(cluster: Cluster) -> Result<(), Error> {
    /// let mut watch = cluster.with_quorum(cluster.watch("limit"));
    /// while let Some(item) = watch.try_next().await? {
    ///     match item {
    ///         Watched::Change(state) => println!("{state:?}"),
    ///         Watched::NoQuorum => println!("the limit may be outdated"),
    ///         Watched::Quorum => println!("connected again"),
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn with_quorum<W>(&self, watch: W) -> WithQuorum<W> {
        let cluster = self.clone();
        let samples = self.statuses().take(1).flat_map(move |status| {
            match status.seats.iter().any(|seat| seat.state == SeatState::Own) {
                true => cluster.statuses().map(|status| status.quorum).boxed(),
                false => poll_seat(cluster.clone()).boxed(),
            }
        });
        WithQuorum { watch, samples: samples.fuse().boxed(), has_quorum: true }
    }
}

/// An observer's own status counts its links. A watch needs only one, to a seat that reaches the others.
fn poll_seat(cluster: Cluster) -> impl Stream<Item = bool> {
    stream::unfold((cluster, Duration::ZERO, POLL_TIMEOUT), |(cluster, mut next, mut timeout)| async move {
        loop {
            cluster.shared.sleep_until(next).await.ok()?;
            let sent = cluster.shared.published.now();
            let reply = cluster.reaches_quorum(timeout).await;
            let now = cluster.shared.published.now();
            if Rules::of_thread().timeouts_follow_pace() {
                timeout = now.saturating_sub(sent).saturating_mul(2).clamp(POLL_TIMEOUT, MAX_POLL_TIMEOUT);
            }
            next = now.saturating_add(POLL_INTERVAL);
            match reply {
                Ok(has_quorum) => return Some((has_quorum, (cluster, next, timeout))),
                Err(Error::NoQuorum { .. }) => return Some((false, (cluster, next, timeout))),
                Err(_) => {}
            }
        }
    })
}

impl<T, W: Stream<Item = Result<T, Error>> + Unpin> Stream for WithQuorum<W> {
    type Item = Result<Watched<T>, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while let Poll::Ready(Some(has_quorum)) = self.samples.poll_next_unpin(cx) {
            if std::mem::replace(&mut self.has_quorum, has_quorum) != has_quorum {
                return Poll::Ready(Some(Ok(if has_quorum { Watched::Quorum } else { Watched::NoQuorum })));
            }
        }
        self.watch.poll_next_unpin(cx).map_ok(Watched::Change)
    }
}
