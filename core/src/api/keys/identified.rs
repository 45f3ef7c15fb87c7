//! Swaps and erases whose ID the caller chooses, so that it can repeat them at any node.

use super::erase::latch_of;
use super::replace::swapped;
use crate::api::call::{BoxFuture, Try};
use crate::api::{Chosen, Erase, Swap};
use crate::types::{Effect, Error, KeyVersion, SwapId};
use crate::wire::{Op, Outcome};

impl Swap {
    /// Gives the swap an ID, so that it can be [retried](Self::retry) after a timeout or the loss of this node.
    pub fn id(self, id: SwapId) -> Self {
        Self { identified: Some(Try { id, is_retry: false, run: swap }), ..self }
    }

    /// Repeats the swap that had this [ID](Self::id), at any node. It takes effect at most once, and has won if any of
    /// its tries has.
    ///
    /// The key, the version and the value must be the same, and the lane must not have been used since. A cluster that was
    /// restored meanwhile has no record of the first try. After [`keep_names_for`](crate::Settings::keep_names_for),
    /// the retry can fail with [`Error::Forgotten`], which is final.
    pub fn retry(self, id: SwapId) -> Self {
        Self { identified: Some(Try { id, is_retry: true, run: swap }), ..self }
    }
}

impl Erase {
    /// Gives an erase [of one version](Self::if_version) an ID, like [`Swap::id`].
    pub fn id(self, id: SwapId) -> Self {
        Self { identified: Some(Try { id, is_retry: false, run: erase }), ..self }
    }

    /// Repeats the erase that had this [ID](Self::id), like [`Swap::retry`].
    pub fn retry(self, id: SwapId) -> Self {
        Self { identified: Some(Try { id, is_retry: true, run: erase }), ..self }
    }
}

fn swap(swap: Swap, attempt: Try<Swap, Option<Chosen>>) -> BoxFuture<Option<Chosen>> {
    Box::pin(async move {
        let call = swap.caller.begin();
        let (id, expected, value, request) =
            (call.key_id(swap.target)?, swap.version, swap.value?, attempt.id.into());
        call.check_value("value", &value).await?;
        let send = |is_retry| {
            call.run(Op::Swap { id: id.clone(), expected, value: Some(value.clone()), request, is_retry })
        };
        let is_overtaken = |chosen: &Chosen| {
            !chosen.won() && chosen.generation() == expected.generation && chosen.version() > expected.next()
        };
        let outcome = send(attempt.is_retry).await?;
        if attempt.is_retry && matches!(outcome, Outcome::Forgotten {}) {
            return Err(Error::Forgotten);
        }
        match swapped(id.to_key(), outcome)? {
            // A proxy may have repeated the request without marking it. Only the receipt can tell.
            Some(chosen) if !attempt.is_retry && is_overtaken(&chosen) => match send(true).await? {
                // The version was replaced long before this first try.
                Outcome::Forgotten {} => Ok(Some(chosen)),
                outcome => swapped(id.to_key(), outcome),
            },
            chosen => Ok(chosen),
        }
    })
}

fn erase(erase: Erase, attempt: Try<Erase, bool>) -> BoxFuture<bool> {
    Box::pin(async move {
        let Some((generation, revision)) = erase.generation.zip(erase.revision) else {
            return Err(Error::invalid("an erase with an ID needs a version"));
        };
        let (call, expected) = (erase.caller.begin(), KeyVersion { generation, revision });
        let id = call.key_id(erase.target)?;
        let state = call.state(Op::Get { id: id.clone() }).await?;
        match &state.found {
            _ if state.generation > generation => {}
            Some(found) if found.version() == expected => _ = latch_of(found)?,
            Some(found) if found.version() > expected => return Ok(false),
            // The first try could still win, once the key reaches that version.
            _ if attempt.is_retry => return Err(Error::timeout(Effect::Unknown)),
            _ => return Ok(false),
        }
        let request = attempt.id.into();
        let send = |is_retry| call.run(Op::Swap { id: id.clone(), expected, value: None, request, is_retry });
        let is_over = state.generation > generation;
        let outcome = match send(attempt.is_retry || is_over).await {
            Ok(Outcome::Forgotten {}) if attempt.is_retry => Err(Error::Forgotten),
            Ok(Outcome::Forgotten {}) if !is_over => Err(Error::timeout(Effect::Unknown)),
            // A proxy may have repeated the request without marking it. Only the receipt can tell.
            Ok(Outcome::Value { .. } | Outcome::Absent { .. }) if !attempt.is_retry && !is_over => {
                send(true).await
            }
            outcome => outcome,
        };
        Ok(matches!(outcome?, Outcome::Ended {}))
    })
}
