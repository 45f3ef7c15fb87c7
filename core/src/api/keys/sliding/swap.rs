//! A swap with a TTL.

use super::refresh::Refresh;
use super::{Mismatch, Sliding};
use crate::api::call::{BoxFuture, Call};
use crate::api::found::{Chosen, State};
use crate::types::{Effect, Error, KeyId, KeyVersion, Value};
use crate::wire::Op;

/// See the [module](self).
pub(in crate::api::keys) struct SlidingSwap {
    pub(in crate::api::keys) call: Call,
    pub(in crate::api::keys) id: KeyId,
    pub(in crate::api::keys) expected: KeyVersion,
    pub(in crate::api::keys) value: Value,
    pub(in crate::api::keys) sliding: Sliding,
    /// Whether an earlier try may still be under way.
    pub(in crate::api::keys) is_retry: bool,
}

impl SlidingSwap {
    /// `swap` is the same swap without the TTL. It runs even if it is outdated, to get its turn or find its receipt.
    pub(in crate::api::keys) async fn run(
        self,
        mut swap: BoxFuture<Option<Chosen>>,
    ) -> Result<Option<Chosen>, Error> {
        let Self { call, id, expected, value, mut sliding, is_retry } = self;
        sliding.check(true)?;
        call.check_value("value", &value).await?;
        let State { found, generation, .. } = call.state(Op::Get { id: id.clone() }).await?;
        // The TTL of an entry that does not exist yet cannot be checked, so the swap loses as of the read.
        if generation < expected.generation || generation == expected.generation && found.is_none() {
            if is_retry {
                return Err(Error::timeout(Effect::Unknown));
            }
            return Ok(found.map(|found| Chosen::new(id.to_key(), found.entry().clone(), generation, false)));
        }
        match found {
            Some(found) if found.version() == expected => {
                let mut refresh = Refresh::new(&call, &found, sliding)?;
                refresh.before_write(&found, &value).await?;
                return refresh.write(swap.as_mut()).await;
            }
            // A late retry must not cut the time of the writes that have followed its first try.
            Some(found) if found.version() > expected.next() && sliding.on_mismatch == Mismatch::Replace => {
                sliding.on_mismatch = Mismatch::Extend;
            }
            // The key may yet reach the version, and a refusal must precede the write.
            Some(found) if found.version() < expected => {
                Box::pin(Refresh::new(&call, &found, sliding)?.check_ttl(false)).await?
            }
            _ => {}
        }
        match swap.await? {
            // An earlier try has won, and may have stopped there.
            Some(chosen) if chosen.won() => {
                Refresh::new(&call, chosen.found(), sliding)?.after_write(Ok(Some(chosen))).await
            }
            lost => Ok(lost),
        }
    }
}
