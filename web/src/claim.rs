//! Requests for locks, leaderships and names, which JavaScript gives a session before it starts them.

use paxoskv_core::recipes::{Campaign, Lock, Registering};
use wasm_bindgen::prelude::*;

use crate::call::Call;
use crate::owned::{Granted, Session};
use crate::ports::duration;

/// What to do if a lock or a leadership is already held.
#[wasm_bindgen]
#[derive(Clone, Copy)]
pub enum Otherwise {
    /// Wait until it is free.
    Wait,
    /// Resolve to `undefined`.
    GiveUp,
    /// Take it from its holder.
    Steal,
}

pub(crate) enum Wanted {
    Lock(Lock, Otherwise),
    Leadership(Campaign, Otherwise),
    Name(Registering),
}

/// A request that has not started. Each method consumes it.
#[wasm_bindgen]
pub struct Claim(pub(crate) Wanted);

#[wasm_bindgen]
impl Claim {
    /// Starts the request with a new TTL session.
    #[wasm_bindgen(js_name = startWithTtl)]
    pub fn start_with_ttl(self, ttl: f64) -> Call {
        let ttl = duration(ttl);
        let wanted = match self.0 {
            Wanted::Lock(lock, otherwise) => Wanted::Lock(lock.ttl(ttl), otherwise),
            Wanted::Leadership(campaign, otherwise) => Wanted::Leadership(campaign.ttl(ttl), otherwise),
            Wanted::Name(name) => Wanted::Name(name.ttl(ttl)),
        };
        Self(wanted).start()
    }

    /// Starts the request in an existing session.
    #[wasm_bindgen(js_name = startIn)]
    pub fn start_in(self, session: &Session) -> Call {
        let wanted = match self.0 {
            Wanted::Lock(lock, otherwise) => Wanted::Lock(lock.bound_to(&session.0), otherwise),
            Wanted::Leadership(campaign, otherwise) => {
                Wanted::Leadership(campaign.bound_to(&session.0), otherwise)
            }
            Wanted::Name(name) => Wanted::Name(name.bound_to(&session.0)),
        };
        Self(wanted).start()
    }

    /// Resolves to a holding, or to `undefined` if the request does not wait and there is another holder.
    pub fn start(self) -> Call {
        Call::new(async move {
            Ok(Granted(match self.0 {
                Wanted::Lock(lock, Otherwise::Wait) => Some(lock.await?.into()),
                Wanted::Lock(lock, Otherwise::GiveUp) => lock.try_now().await?.map(Into::into),
                Wanted::Lock(lock, Otherwise::Steal) => Some(lock.steal().await?.into()),
                Wanted::Leadership(campaign, Otherwise::Steal) => Some(campaign.steal().await?.into()),
                Wanted::Leadership(campaign, _) => Some(campaign.await?.into()),
                Wanted::Name(name) => name.try_now().await?.map(Into::into),
            }))
        })
    }
}
