//! The requests that a node has sent for one forwarded call, and which of them may have an effect.

use crate::transport::LinkId;

/// How many earlier tries are kept. A call without a timeout can make any number.
const MAX_EARLIER: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The latest try, whose seat may be executing it.
    Open,
    /// Its seat has reported that it had no effect, and can have none.
    Void,
    /// The call has moved on without such a report, so the try may have taken effect, or may still do so.
    Abandoned,
}

#[derive(Clone, Copy)]
struct Try {
    link: LinkId,
    number: u64,
    state: State,
}

/// See the [module](self).
#[derive(Clone, Default)]
pub(super) struct Tries {
    /// Never `Abandoned`.
    latest: Option<Try>,
    /// Oldest first. None is `Open`.
    earlier: Vec<Try>,
    /// Whether an abandoned try was dropped from `earlier`. No report can rule that one out any more.
    has_dropped_abandoned: bool,
}

impl Tries {
    /// Records a new request, which abandons an open one. Returns the number of a try that is no longer kept.
    pub(super) fn open(&mut self, link: LinkId, number: u64) -> Option<u64> {
        let mut previous = self.latest.replace(Try { link, number, state: State::Open })?;
        if previous.state == State::Open {
            previous.state = State::Abandoned;
        }
        self.earlier.push(previous);
        debug_assert!(self.earlier.iter().all(|one| one.state != State::Open), "only the latest try is open");
        let dropped = (self.earlier.len() > MAX_EARLIER).then(|| self.earlier.remove(0))?;
        self.has_dropped_abandoned |= dropped.state == State::Abandoned;
        Some(dropped.number)
    }

    /// Records a seat's report that a request had no effect, and can have none.
    pub(super) fn void(&mut self, link: LinkId, number: u64) {
        for one in self.earlier.iter_mut().chain(&mut self.latest) {
            if (one.link, one.number) == (link, number) {
                one.state = State::Void;
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.latest.is_none()
    }

    /// Whether there was more than one.
    pub(super) fn is_repeated(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// Whether a try other than the latest may have an effect. The latest one's outcome is then not that of the call.
    pub(super) fn has_abandoned(&self) -> bool {
        self.has_dropped_abandoned || self.earlier.iter().any(|one| one.state == State::Abandoned)
    }

    pub(super) fn numbers(&self) -> impl Iterator<Item = u64> {
        self.earlier.iter().chain(&self.latest).map(|one| one.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINK: LinkId = LinkId(1);

    #[test]
    fn only_its_own_seat_voids_a_try() {
        let mut tries = Tries::default();
        tries.open(LINK, 1);
        tries.open(LinkId(2), 2);
        tries.void(LinkId(2), 1);
        tries.void(LinkId(2), 2);
        assert!(tries.has_abandoned());
        tries.void(LINK, 1);
        assert!(!tries.has_abandoned());
    }

    #[test]
    fn a_dropped_try_stays_abandoned() {
        for (first_void, expected) in [(1, false), (2, true)] {
            let mut tries = Tries::default();
            for number in 1..100 {
                tries.open(LINK, number);
                if number >= first_void {
                    tries.void(LINK, number);
                }
            }
            assert_eq!((tries.has_abandoned(), tries.numbers().count()), (expected, MAX_EARLIER + 1));
        }
    }
}
