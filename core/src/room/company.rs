//! Which other stores may still return. A closed link does not say whether its device has left or is reloading.

use super::{Millis, seats};
use crate::types::{SeatState, StoreId, StoreStatus};

/// How long a store is remembered after it was last linked.
const REMEMBERED: Millis = 30_000;

#[derive(Default)]
pub(super) struct Company {
    /// The stores that have not announced that they leave.
    staying: Vec<Seen>,
    /// When a store that has announced it was last linked.
    pub(super) left_at: Option<Millis>,
}

struct Seen {
    store: StoreId,
    at: Millis,
    had_seat: bool,
}

impl Company {
    pub(super) fn record(&mut self, own: &StoreStatus, now: Millis) {
        let has_seat = |store| seats::seat_of(&own.status, store).is_some();
        self.staying.retain(|seen| !own.leaving.contains(&seen.store) && now < seen.at + REMEMBERED);
        let linked = own.status.seats.iter().filter(|of| of.is_up() || of.state == SeatState::Waiting);
        let stays = |store: &StoreId| *store != own.store && !own.leaving.contains(store);
        for store in linked.filter_map(|of| of.store).filter(stays) {
            // A removed store is emptied, so its device returns with a new one. A visitor can be mistaken for it.
            let emptied = || self.staying.iter().position(|seen| seen.had_seat && !has_seat(seen.store));
            if let Some(index) = self.staying.iter().position(|seen| seen.store == store).or_else(emptied) {
                self.staying.swap_remove(index);
            }
            self.staying.push(Seen { store, at: now, had_seat: has_seat(store) });
        }
        if !own.leaving.is_empty() {
            self.left_at = Some(now);
        }
    }

    /// Nobody could return while this device was asleep.
    pub(super) fn discount_sleep(&mut self, slept: Millis) {
        self.staying.iter_mut().for_each(|seen| seen.at += slept);
    }

    /// Whether there have been other stores, and all recent ones have announced that they leave.
    pub(super) fn has_left(&self) -> bool {
        self.left_at.is_some() && self.staying.is_empty()
    }
}
