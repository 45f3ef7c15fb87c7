//! Elections, barriers, names and messages. Locks have their own module.

mod messages;
mod recipes;
