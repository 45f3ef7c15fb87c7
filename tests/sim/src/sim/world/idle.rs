//! The check that the cluster [goes quiet](crate::sim::quiet).

use paxoskv_core::wire::Message;

use super::{Micros, World};
use crate::sim::quiet::{Activity, LONG, LONG_CHANCE, Maintenance, SHORT, is_sync};
use crate::sim::times::SETTLING;
use paxoskv_support::dice::Stream;

impl World {
    /// Runs until operations may be timed. Returns whether the cluster is quiet by then.
    pub(super) fn settle(&mut self, idle_since: Micros) -> Result<bool, String> {
        self.activity = Some(self.new_activity());
        self.run_until(idle_since + SETTLING)?;
        Ok(self.activity.take().is_some_and(|activity| activity.is_quiet(self.now, SHORT)))
    }

    pub(super) fn check_quiet(&mut self, was_quiet: bool) -> Result<(), String> {
        let is_long = self.dice.of(Stream::Other("quiet time", 0)).chance(LONG_CHANCE);
        let window = if is_long { LONG } else { SHORT };
        self.activity = (is_long || !was_quiet).then(|| self.new_activity());
        while let Some(activity) = &self.activity
            && let Some(left) = activity.time_left(self.now, window)?
        {
            self.run_until(self.now + left)?;
        }
        Ok(())
    }

    /// The retention here is shorter than a heartbeat, so seats can keep relearning the receipts that they drop.
    fn new_activity(&self) -> Activity {
        Activity::new(self.now, Maintenance::Endless)
    }

    pub(super) fn record_activity(&mut self, from: usize, messages: &[Message]) {
        let Some(activity) = &mut self.activity else { return };
        for message in messages.iter().filter(|message| self.watchers.is_empty() || !is_sync(message)) {
            activity.record_message(self.now, from, message);
        }
    }
}
