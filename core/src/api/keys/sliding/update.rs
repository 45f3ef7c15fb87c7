//! An update with a TTL.

use std::pin::pin;

use super::refresh::Refresh;
use super::write::SlidingWrite;
use crate::api::found::{Chosen, Found};
use crate::types::{Error, Value};

type Change<'a> = dyn FnMut(Option<&Found>) -> Result<Value, Error> + Send + 'a;

impl SlidingWrite<'_> {
    pub(in crate::api::keys) async fn update(&mut self, change: &mut Change<'_>) -> Result<Chosen, Error> {
        let mut current = self.read().await?;
        loop {
            if let Some(found) = current {
                let mut refresh = Refresh::new(self.call, &found, self.sliding)?;
                // A function that fails must not renew the key.
                let value = change(Some(&found))?;
                refresh.before_write(&found, &value).await?;
                if let Some(chosen) = refresh.write(pin!(self.update_from(&found, value, change))).await? {
                    return Ok(chosen);
                }
            }
            match self.create(change(None)?).await? {
                chosen if chosen.won() => return Ok(chosen),
                lost => current = Some(lost.found().clone()),
            }
        }
    }

    /// Replaces `base`, from which `value` was computed, or a later revision. Returns `None` if the entry has ended.
    async fn update_from(
        &self,
        base: &Found,
        value: Value,
        change: &mut Change<'_>,
    ) -> Result<Option<Chosen>, Error> {
        let mut computed = Some(value);
        let mut change = |old: &Found| match computed.take() {
            Some(value) if old.cbor() == base.cbor() => Ok(value),
            _ => change(Some(old)),
        };
        if let Some(result) = self.call.combine_update(self.id, base, |old| change(old).ok()).await {
            return result;
        }
        let mut lane = self.call.cluster.lane_for_call(self.id);
        // The entry that a lost try got, which can be outdated.
        let mut hint = None;
        loop {
            let is_read = hint.is_none();
            let current = if is_read { self.read().await? } else { hint };
            let Some(found) = current.filter(|found| found.generation() == base.generation()) else {
                return Ok(None);
            };
            hint = match change(&found) {
                Ok(value) => match self.call.revise(&mut lane, self.id, &found, value).await? {
                    Some(lost) if !lost.won() => Some(lost.found().clone()),
                    written => return Ok(written),
                },
                Err(error) if is_read => return Err(error),
                Err(_) => None,
            };
        }
    }
}
