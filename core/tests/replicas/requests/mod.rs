//! Routing, hedging and the latency of requests.

mod asking;
mod distance;
mod hedging;
mod late_events;
mod late_replies;
mod traces;
