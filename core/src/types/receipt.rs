//! The IDs of swaps, and their receipts.
// See `docs/internals/protocol.md#receipts`.

use std::fmt;
use std::str::FromStr;

use super::ended::ENDED;
use super::{Bucket, Error, Key, KeyId, KeyVersion, RequestId, Value};
use crate::codec::{Hex, Quoted, Reader, Wire, decode, encode, wire_struct};

/// The highest number in a lane, and the mask of the number in an ID.
const LAST: u128 = (1 << 48) - 1;

/// The CBOR head of a lane's 10 bytes.
const LANE_HEAD: u8 = 0x4a;

/// Identifies a swap, so that it can be [retried](crate::Swap::retry) at any node.
///
/// An ID consists of a *lane*, which is 80 random bits, and a number below 2⁴⁸. A client waits for one swap per lane at
/// a time, and gives each a higher number. Seats keep one small record per lane until it has been idle for
/// [`keep_names_for`](crate::Settings::keep_names_for). Start a new lane if the last number is lost: a swap whose number
/// is too low can report a wrong result.
///
/// ```
/// use paxoskv_core::SwapId;
/// let id: SwapId = "00112233445566778899.7".parse()?;
/// assert_eq!(id.next().to_string(), "00112233445566778899.8");
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SwapId(u128);

impl SwapId {
    /// Returns the first ID of a new lane. `entropy` must come from a real random source.
    pub fn first(entropy: [u8; 16]) -> Self {
        Self(u128::from_be_bytes(entropy) & !LAST).next()
    }

    /// Returns the ID for the next swap. After a lane's last number comes another lane.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0.wrapping_add(1))
    }

    /// Returns whether both IDs are in one lane, and this one is not before `other`.
    pub fn has_reached(self, other: Self) -> bool {
        self.shares_lane(other) && self >= other
    }

    pub(crate) fn shares_lane(self, other: Self) -> bool {
        self.0 ^ other.0 <= LAST
    }

    pub(crate) fn first_of_lane(self) -> Self {
        Self::first(self.lane())
    }

    pub(crate) fn lane(self) -> [u8; 16] {
        (self.0 & !LAST).to_be_bytes()
    }

    pub(crate) fn number(self) -> u64 {
        (self.0 & LAST) as u64
    }

    /// The key of the row that holds the lane's receipt.
    pub(crate) fn row(self) -> KeyId {
        let mut key = [LANE_HEAD; 11];
        key[1..].copy_from_slice(&self.lane()[..10]);
        KeyId::join(ENDED, &key)
    }

    /// The key of the lane's row in record format 6, whose value is only the swap's number. Stores keep and copy such
    /// rows, but create none. It names no key, so it can only expire with the other row.
    pub(crate) fn plain_row(self) -> KeyId {
        KeyId::new(Bucket::system(ENDED), Key::from_canonical(encode(&self.lane())))
    }

    /// The swap whose receipt a row holds, or `None` for any other row.
    pub(crate) fn of_row(row: &KeyId, receipt: &Value) -> Option<Self> {
        if let Some(receipt) = Receipt::of_row(row, receipt) {
            return Some(receipt.writer.into());
        }
        Self::new(decode(row.is_in(ENDED).then(|| row.key())?).ok()?, decode(receipt.cbor()).ok()?)
    }

    pub(crate) fn new(lane: [u8; 16], number: u64) -> Option<Self> {
        let (lane, number) = (u128::from_be_bytes(lane), u128::from(number));
        (lane & LAST == 0 && number <= LAST).then_some(Self(lane | number))
    }
}

/// The record that a swap has written one version of a key.
pub(crate) struct Receipt {
    pub(crate) writer: RequestId,
    pub(crate) id: KeyId,
    pub(crate) version: KeyVersion,
}

wire_struct!(Receipt { writer, id, version });

impl Receipt {
    /// The swap in a stored receipt, without the cost of decoding its key.
    pub(crate) fn writer_of(value: &Value) -> Option<SwapId> {
        let mut fields = Reader::new(value.cbor());
        fields.array_of(3).and_then(|()| RequestId::read(&mut fields)).ok().map(SwapId::from)
    }

    /// The receipt in a lane's [row](SwapId::row), or `None` for any other row.
    pub(crate) fn of_row(row: &KeyId, value: &Value) -> Option<Self> {
        decode(row.is_in(ENDED).then(|| value.cbor())?).ok()
    }
}

impl From<RequestId> for SwapId {
    fn from(request: RequestId) -> Self {
        Self(u128::from_be_bytes(request.0))
    }
}

impl From<SwapId> for RequestId {
    fn from(id: SwapId) -> Self {
        Self(id.0.to_be_bytes())
    }
}

impl fmt::Display for SwapId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", Hex(&self.lane()[..10]), self.number())
    }
}

impl FromStr for SwapId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let read = || {
            let (lane, number) = text.split_once('.').filter(|_| !text.contains('+'))?;
            let lane = [Hex::decode(lane)?, vec![0; 6]].concat();
            Self::new(lane.try_into().ok()?, number.parse().ok()?)
        };
        read().ok_or_else(|| {
            Error::invalid(format!(
                "invalid swap ID {}: expected <20 random hexadecimal digits>.<number below 2^48>",
                Quoted(text)
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Lease, NodeId, Span, page_of};

    #[test]
    fn rejects_malformed_swap_id() {
        let lane = "00112233445566778899";
        for rest in ["", ".", ".-1", ".+1", "00.1", ".1.1", ".281474976710656"] {
            assert!(format!("{lane}{rest}").parse::<SwapId>().is_err(), "{rest}");
        }
        assert!(format!("{lane}.281474976710655").parse::<SwapId>().is_ok());
    }

    #[test]
    fn a_receipt_is_never_taken_for_a_page_of_ended_leases() {
        let id = SwapId::first([7; 16]);
        assert_eq!(SwapId::of_row(&id.plain_row(), &Value::from_wire(&id.number())), Some(id));
        assert_eq!(Span::of(&id.row()), None);
        assert_eq!(Span::of(&id.plain_row()), None);
        let namesake = Lease::Session { node: NodeId(id.lane()), boot: u64::MAX, n: id.number() };
        assert_eq!(SwapId::of_row(&page_of(&namesake).0, &Value::from_wire(&id.number())), None);
    }
}
