//! Routes inputs, messages, timers and events to the components.

mod calls;
mod events;
mod inspect;
mod router;
mod stopping;
