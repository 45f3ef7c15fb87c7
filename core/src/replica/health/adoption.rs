//! The settings that an observer takes from the seats, where its own are the defaults.
//!
//! A seat announces its settings to an observer once per link. Sizes only grow beyond the observer's own, because a
//! seat enforces lower ones itself. The session times come with each heartbeat acknowledgement instead.

use std::time::Duration;

use super::findings::settings::Announced;
use crate::replica::runtime::{Adopted, Context};
use crate::settings::{MAX_FRAME, Settings};
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{Limits, MAX_KEY, MAX_VALUE};

/// The largest value that an observer with the default frame adopts. A link's default queue holds two of them.
const MAX_QUEUED_VALUE: usize = 8 << 20;

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Adoption {
    /// Whether the node follows session times that are longer than its own.
    pub(crate) takes_times: bool,
    own: Settings,
    announced: Map<LinkId, Announced>,
    /// `None` until a seat has announced its settings. It outlasts the links.
    adopted: Option<Adopted>,
    /// The shortest `suspend_after` among the announcements behind `adopted`.
    shortest: Duration,
}

impl Adoption {
    pub(crate) fn new(own: &Settings) -> Self {
        let times = |settings: &Settings| (settings.session_grace, settings.suspend_after);
        Self {
            takes_times: own.has_default_times() || times(own) == times(&Settings::for_peers()),
            own: own.clone(),
            announced: Map::new(),
            adopted: None,
            shortest: Duration::ZERO,
        }
    }

    pub(crate) fn follows_times(&self) -> bool {
        self.takes_times && self.adopted.is_some()
    }

    /// `reported` is the shortest `suspend_after` that a seat has named in an acknowledgement.
    pub(crate) fn adopted(&self, reported: Option<Duration>) -> Option<Adopted> {
        let mut adopted = self.adopted?;
        // That seat's grace is unknown, because it is not linked or runs 0.1.1. The times of `peers` leave the least
        // notice among the presets: a third of `suspend_after`.
        if let Some(time) = reported.filter(|time| *time < self.shortest) {
            adopted.notice = adopted.notice.min(time / 3);
        }
        Some(adopted)
    }

    pub(crate) fn record(&mut self, link: LinkId, limits: &Limits) {
        if let Some(announced) = Announced::read(limits) {
            self.announced.insert(link, announced);
        }
    }

    pub(crate) fn link_lost(&mut self, link: LinkId) {
        self.announced.remove(&link);
    }

    /// Applies what all of these seats allow.
    pub(crate) fn review(&mut self, cx: &mut Context, seats: &[LinkId]) {
        let announced = || seats.iter().filter_map(|link| self.announced.get(link));
        let Some(shortest) = announced().map(|seat| seat.suspend_after).min() else { return };
        let grace = announced().map(|seat| seat.session_grace).min().unwrap_or_default();
        let (own, defaults) = (&self.own, Settings::default());
        let (mut max_key, mut max_value) = (MAX_KEY, MAX_VALUE.min(own.max_frame_value()));
        if own.max_frame == defaults.max_frame {
            max_value = MAX_QUEUED_VALUE;
        }
        for seat in announced() {
            (max_key, max_value) = (max_key.min(seat.max_key), max_value.min(seat.max_value));
            // A stored value stays readable after the seat that has the largest frames is gone.
            if own.max_frame == defaults.max_frame {
                cx.settings.max_frame = cx.settings.max_frame.max(seat.max_frame.min(MAX_FRAME));
            }
        }
        let raised = |own: usize, default, theirs| if own == default { own.max(theirs) } else { own };
        cx.settings.max_key = raised(own.max_key, defaults.max_key, max_key);
        cx.settings.max_value = raised(own.max_value, defaults.max_value, max_value);
        let notice = match self.takes_times && shortest > own.suspend_after {
            true => grace.saturating_sub(shortest),
            false => grace.saturating_sub(shortest.min(own.suspend_after)).min(own.overlap()),
        };
        self.shortest = shortest;
        self.adopted =
            Some(Adopted { max_key: cx.settings.max_key, max_value: cx.settings.max_value, notice });
    }
}
