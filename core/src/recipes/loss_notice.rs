//! How the holder of a claim learns that it was stolen. A thief must end something that the holder watches.
//!
//! The property is stored in the label of the claim's session, and releases share that encoding: a remote client's
//! label is a map whose first key is `http`.

use crate::codec::{Head, Reader};
use crate::types::Value;

const REMOTE_KEY: &str = "http";

/// What the holder of a claim watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossNotice {
    /// Its node watches the claim's own latch, so a thief can leave the session alone.
    ByClaim,
    /// It only renews its session, so a thief has to end that.
    BySession,
}

impl LossNotice {
    /// Returns the property of the claims in a session with this label.
    pub fn of_label(label: &Value) -> Self {
        let mut label = Reader::new(label.cbor());
        let is_remote =
            matches!(label.head(), Ok(Head::Map(_))) && label.text().is_ok_and(|key| key == REMOTE_KEY);
        if is_remote { Self::BySession } else { Self::ByClaim }
    }
}
