//! Fair polling of the driver's event sources, so that client calls and network traffic cannot starve each other.

use std::task::Poll;

/// A source of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// The batch in flight is durable, or has failed.
    Storage,
    /// A handle sent a command.
    Commands,
    /// The transport has an event.
    Transport,
    /// The timer fired.
    Timer,
}

const ALL: [Source; 4] = [Source::Storage, Source::Commands, Source::Transport, Source::Timer];

/// The maximum number of consecutive events from one source while others may be ready.
pub(super) const SHARE: usize = 32;

/// Polls the sources round-robin, so that none starves the others. A flood of calls must not leave frames unread, or
/// peers would drop their links, and a flood of frames must not delay calls.
#[derive(Debug, Default)]
pub(super) struct Sources {
    /// The index of the current source, which has had `used` events of its share.
    current: usize,
    used: usize,
}

impl Sources {
    /// Returns the next event. `ready` polls a single source.
    pub(super) fn poll<R>(&mut self, mut ready: impl FnMut(Source) -> Poll<R>) -> Poll<R> {
        if self.used == SHARE {
            self.move_on();
        }
        for _ in ALL {
            let polled = ready(ALL[self.current]);
            if polled.is_ready() {
                self.used += 1;
                return polled;
            }
            self.move_on();
        }
        Poll::Pending
    }

    fn move_on(&mut self) {
        *self = Self { current: (self.current + 1) % ALL.len(), used: 0 };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the source served in each of `steps` polls, when those in `always` are always ready.
    fn served(always: &[Source], steps: usize) -> Vec<Source> {
        let mut sources = Sources::default();
        let ready = |source| if always.contains(&source) { Poll::Ready(source) } else { Poll::Pending };
        let next = |_| match sources.poll(ready) {
            Poll::Ready(source) => source,
            Poll::Pending => unreachable!("there is always something"),
        };
        (0..steps).map(next).collect()
    }

    #[test]
    fn sources_that_always_have_something_share_the_turns() {
        let floods = [Source::Commands, Source::Transport, Source::Timer];
        let served = served(&floods, 3 * SHARE * 10);
        for flood in floods {
            assert_eq!(served.iter().filter(|source| **source == flood).count(), SHARE * 10, "{flood:?}");
        }
    }

    #[test]
    fn a_source_that_is_alone_is_served_each_time() {
        assert_eq!(served(&[Source::Commands], 1_000), vec![Source::Commands; 1_000]);
    }

    #[test]
    fn each_source_is_polled_once_when_none_is_ready() {
        let mut sources = Sources::default();
        for _ in 0..3 {
            let mut asked = Vec::new();
            let polled: Poll<()> = sources.poll(|source| {
                asked.push(source);
                Poll::Pending
            });
            assert!(polled.is_pending());
            assert_eq!(asked, ALL);
        }
    }
}
