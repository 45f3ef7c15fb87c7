//! Durability, catching up, quotas and copied stores.

mod catch_up;
mod copies;
mod copy_schedules;
mod health;
mod learning;
mod quota;
