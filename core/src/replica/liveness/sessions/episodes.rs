//! The [episodes](Episode) of this node's extended heartbeats.

use std::time::Duration;

use crate::replica::liveness::extension::{Episode, Level};
use crate::replica::runtime::{Context, Event};

#[derive(Clone, Default)]
pub(super) struct Episodes {
    /// At most one for each level, with the time until which this node may rely on its heartbeats.
    open: Vec<(Episode, Duration)>,
    /// The number of episodes that have been opened.
    count: u64,
    /// The level to fall back on while the seats decide the key of another.
    granted: Level,
}

impl Episodes {
    /// The number of the node's `count`th heartbeat, which is about to be sent.
    ///
    /// Until a quorum grants the wanted level, every other heartbeat asks for the last one that it has granted.
    pub(super) fn next_heartbeat(&mut self, now: Duration, wanted: Level, count: u64) -> u64 {
        if wanted == Level::NONE {
            return Episode::default().heartbeat(count);
        }
        let position = |level| self.open.iter().position(|(episode, _)| episode.level == level);
        let fallback = position(self.granted).filter(|_| count % 2 == 1);
        let index = fallback.or(position(wanted)).unwrap_or_else(|| {
            self.count += 1;
            self.open.push((Episode::nth(self.count, wanted), now));
            self.open.len() - 1
        });
        let (episode, relied_until) = &mut self.open[index];
        *relied_until = now.saturating_add(episode.level.timeout());
        episode.heartbeat(count)
    }

    /// Records that a quorum has granted a heartbeat its whole level.
    pub(super) fn record_granted(&mut self, level: Level, wanted: Level) {
        if level > Level::NONE && level <= wanted && (level > self.granted || self.granted > wanted) {
            self.granted = level;
        }
    }

    /// Ends the episodes of other levels than `wanted`, once their last heartbeats have run out.
    pub(super) fn end_unused(&mut self, cx: &mut Context, wanted: Level) {
        self.open.retain(|(episode, relied_until)| {
            let is_relied_on = cx.now < *relied_until && cx.rules.episodes_outlast_heartbeats();
            let is_over = episode.level != wanted && !is_relied_on;
            if is_over && let Some(lease) = episode.lease(cx.me.incarnation()) {
                cx.emit(Event::Unused(lease));
            }
            !is_over
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_alternate_until_a_new_level_is_granted() {
        let [low, high] = [2, 8].map(|seconds| Level::covering(Duration::from_secs(seconds)));
        let mut episodes = Episodes::default();
        let levels = |episodes: &mut Episodes, wanted| {
            [1, 2].map(|count| Level::of_heartbeat(episodes.next_heartbeat(Duration::ZERO, wanted, count)))
        };
        assert_eq!(levels(&mut episodes, low), [low, low]);
        episodes.record_granted(low, low);
        for (old, new) in [(low, high), (high, low)] {
            episodes.record_granted(old, new);
            assert_eq!(levels(&mut episodes, new), [old, new]);
            episodes.record_granted(new, new);
            // An earlier heartbeat is still in flight.
            episodes.record_granted(old, new);
            assert_eq!(levels(&mut episodes, new), [new, new]);
        }
    }
}
