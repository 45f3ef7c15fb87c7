//! Watches that also report the loss of the quorum.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::{Stream, StreamExt};

use super::Cluster;
use super::status::Statuses;
use crate::types::Error;

/// An item of [`WithQuorum`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Watched<T> {
    /// An item of the watch.
    Change(T),
    /// This node has no quorum, so the last state may be outdated. The watch continues.
    NoQuorum,
    /// This node has a quorum again. Changes that it missed follow.
    Quorum,
}

/// A watch that also reports whether its node has a quorum. Created by [`Cluster::with_quorum`].
#[must_use = "a stream does nothing until it is polled"]
pub struct WithQuorum<W> {
    watch: W,
    statuses: Statuses,
    /// The last reported state.
    has_quorum: bool,
}

impl Cluster {
    /// Makes a watch of a key, a prefix or an election report when this node has no quorum, and when that is back.
    ///
    /// A watch alone is silent without a quorum, which looks the same as a key that does not change.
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
        WithQuorum { watch, statuses: self.statuses(), has_quorum: true }
    }
}

impl<T, W: Stream<Item = Result<T, Error>> + Unpin> Stream for WithQuorum<W> {
    type Item = Result<Watched<T>, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while let Poll::Ready(Some(status)) = self.statuses.poll_next_unpin(cx) {
            if std::mem::replace(&mut self.has_quorum, status.quorum) != status.quorum {
                return Poll::Ready(Some(Ok(if status.quorum {
                    Watched::Quorum
                } else {
                    Watched::NoQuorum
                })));
            }
        }
        self.watch.poll_next_unpin(cx).map_ok(Watched::Change)
    }
}
