//! The kinds of swap, and how operations encode them.

use crate::types::KeyVersion;

/// A swap of this revision is a keepalive. No entry reaches it, and JavaScript can represent it.
const KEEPALIVE_REVISION: u64 = (1 << 53) - 2;

/// What a swap's client does after a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SwapKind {
    /// It may or may not try again.
    Plain,
    /// It computes another value, and tries until it wins.
    Update,
    /// It tries the same value until it wins. `offered` of the revisions that it skips are for other sets.
    Set { offered: u16 },
    /// It swaps nothing, and only gets or keeps the turn of a slow update that consists of plain swaps.
    Keepalive,
}

impl SwapKind {
    /// The kind of an [`Op::Swap`](super::Op::Swap).
    pub(crate) fn of_swap(expected: KeyVersion) -> Self {
        if expected.revision == KEEPALIVE_REVISION { Self::Keepalive } else { Self::Plain }
    }
}

impl super::Outcome {
    /// The answer "yes" to [`Op::Combine`](super::Op::Combine).
    pub(crate) const MAY_COMBINE: Self = Self::Ended {};
}
