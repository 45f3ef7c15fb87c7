//! Elections, barriers, names and messages. Locks have their own module.

mod drain;
mod messages;
mod recipes;
mod ttl_leaders;
