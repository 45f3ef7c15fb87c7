//! Clusters within one browser.

pub(crate) mod basics;
mod crash;
pub(crate) mod hanging;
mod many;
mod queue;
mod room_departures;
mod room_links;
pub(crate) mod rooms;
mod rust_tabs;
mod web_locks;
mod workers;
