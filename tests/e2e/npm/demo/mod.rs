//! The demo page, with each of its back ends.

pub(crate) mod buzzer;
mod node_health;
mod node_page;
pub(crate) mod page;
