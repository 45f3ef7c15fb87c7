//! Which records are newer than a listing. It omits those, or a writer could add pages faster than they are read.
//!
//! Change numbers cannot tell, because they also rise when an old key is written.

use crate::replica::runtime::Slot;
use crate::wire::Cutoff;

#[derive(Clone, Default)]
pub(crate) struct Additions {
    /// The number of cutoffs that this process has issued.
    cutoffs: u32,
    /// By slot, that number when the record was added. Zeros at the end are left out.
    added_after: Vec<u32>,
}

impl Additions {
    pub(super) fn record(&mut self, slot: Slot) {
        if self.cutoffs > 0 {
            while self.added_after.len() <= slot.place() {
                self.added_after.push(0);
            }
            self.added_after[slot.place()] = self.cutoffs;
        }
    }

    /// Separates the present records from all later ones, unless the numbers are used up.
    pub(crate) fn cut_off(&mut self) -> Option<Cutoff> {
        self.cutoffs = self.cutoffs.checked_add(1)?;
        Some(Cutoff(self.cutoffs))
    }

    pub(crate) fn is_after(&self, slot: Slot, cutoff: Cutoff) -> bool {
        self.added_after.get(slot.place()).is_some_and(|cutoffs| *cutoffs >= cutoff.0)
    }
}
