//! The check that the cluster [goes quiet](crate::sim::quiet).

use super::{Checked, Run};
use crate::sim::quiet::{Activity, LONG, LONG_CHANCE, Maintenance, SHORT};
use crate::sim::times::SETTLING;

impl Run {
    /// Waits until operations may be timed. Returns whether the cluster is quiet by then.
    pub(super) async fn settle(&self) -> bool {
        self.clock.sleep_micros(SETTLING - SHORT).await;
        self.conditions().activity = Some(self.new_activity());
        self.clock.sleep_micros(SHORT).await;
        self.conditions()
            .activity
            .take()
            .is_some_and(|activity| activity.is_quiet(self.clock.micros(), SHORT))
    }

    pub(super) async fn check_quiet(&self, was_quiet: bool) -> Checked {
        let is_long = self.chance(LONG_CHANCE);
        let window = if is_long { LONG } else { SHORT };
        self.conditions().activity = (is_long || !was_quiet).then(|| self.new_activity());
        let time_left = || match &self.conditions().activity {
            Some(activity) => activity.time_left(self.clock.micros(), window),
            None => Ok(None),
        };
        while let Some(left) = time_left()? {
            self.clock.sleep_micros(left).await;
        }
        self.conditions().activity = None;
        Ok(())
    }

    fn new_activity(&self) -> Activity {
        let maintenance = if self.scenario.has_compaction { Maintenance::Endless } else { Maintenance::Ends };
        Activity::new(self.clock.micros(), maintenance)
    }
}
