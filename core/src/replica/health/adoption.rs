//! The settings that an observer takes from the seats, where its own are the defaults.
//!
//! A seat announces its settings to an observer once per link. Sizes only grow beyond the observer's own, because a
//! seat enforces lower ones itself. The session times come with each heartbeat acknowledgement instead.

use super::findings::settings::Announced;
use crate::replica::runtime::{Adopted, Context};
use crate::settings::{MAX_FRAME, MAX_KEY, MAX_VALUE, Settings};
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::Limits;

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
    pub(crate) adopted: Option<Adopted>,
}

impl Adoption {
    pub(crate) fn new(own: &Settings) -> Self {
        Self { takes_times: own.has_default_times(), own: own.clone(), announced: Map::new(), adopted: None }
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
        let Some(notice) =
            announced().map(|seat| seat.session_grace.saturating_sub(seat.suspend_after)).min()
        else {
            return;
        };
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
        let is_longer = self.takes_times && announced().all(|seat| seat.suspend_after > own.suspend_after);
        let notice = if is_longer { notice } else { own.overlap() };
        self.adopted =
            Some(Adopted { max_key: cx.settings.max_key, max_value: cx.settings.max_value, notice });
    }
}
