//! One type for the three operations that replace a version of a key.

use super::Op;
use crate::types::{KeyId, KeyVersion, RequestId, Value};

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

/// An [`Op::Swap`], an [`Op::Update`] or an [`Op::Set`], which explain the fields.
#[derive(Clone, Copy)]
pub(crate) struct SwapRequest<'a> {
    pub(crate) kind: SwapKind,
    pub(crate) id: &'a KeyId,
    pub(crate) expected: KeyVersion,
    pub(crate) value: Option<&'a Value>,
    pub(crate) request: RequestId,
    pub(crate) is_retry: bool,
    pub(crate) skipped: u16,
}

impl Op {
    #[inline]
    pub(crate) fn as_swap(&self) -> Option<SwapRequest<'_>> {
        let (kind, value, skipped) = match *self {
            Self::Swap { expected, value: Some(ref value), .. }
                if expected.revision == KEEPALIVE_REVISION =>
            {
                (SwapKind::Keepalive, Some(value), 0)
            }
            Self::Swap { ref value, .. } => (SwapKind::Plain, value.as_ref(), 0),
            Self::Update { ref value, skipped, .. } => (SwapKind::Update, Some(value), skipped),
            Self::Set { ref value, skipped, spare, .. } => {
                (SwapKind::Set { offered: spare.min(skipped) }, Some(value), skipped)
            }
            _ => return None,
        };
        let (Self::Swap { ref id, expected, request, is_retry, .. }
        | Self::Update { ref id, expected, request, is_retry, .. }
        | Self::Set { ref id, expected, request, is_retry, .. }) = *self
        else {
            return None;
        };
        Some(SwapRequest { kind, id, expected, value, request, is_retry, skipped })
    }

    /// Records that a swap was sent to a seat before.
    pub(crate) fn mark_retry(&mut self) {
        if let Self::Swap { is_retry, .. } | Self::Update { is_retry, .. } | Self::Set { is_retry, .. } = self
        {
            *is_retry = true;
        }
    }
}
