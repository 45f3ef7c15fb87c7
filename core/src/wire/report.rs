//! Reports, guesses and the leave notice, which travel as Peeks at reserved keys.
//!
//! Nothing is ever decided there, so a seat whose release lacks a report answers that its key is absent.
// See `docs/internals/formats.md`.

use crate::codec::{decode, encode};
use crate::types::KeyId;

const USAGE: &str = "$usage";
const VACANT_KEYS: &str = "$vacant";
const FINDINGS: &str = "$findings";
const HEALTH: &str = "$health";
const CLAIMS: &str = "$claims";
const RELEASES: &str = "$releases";
const GUESS: &str = "$guess";
const LEAVE_NOTICE: &str = "$standing";

/// What one seat reports about itself, without consulting a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Report {
    /// Its store's size and quota.
    Usage,
    /// The number of vacant keys that await compaction.
    VacantKeys,
    /// What it concludes from the limits and settings of all seats.
    Findings,
    /// The state of its disk, and of its comparisons with the other stores.
    Health {
        /// Whether to start a new comparison of all entries.
        compare: bool,
    },
    /// Some keys of claims whose accepted or learned entry names a latch.
    Claims {
        /// The latch's nonce.
        latch: [u8; 16],
    },
    /// Its own release, and those of its peers.
    Releases,
}

impl Report {
    pub(super) fn key(self) -> KeyId {
        let (bucket, key) = match self {
            Self::Usage => (USAGE, encode(&0u64)),
            Self::VacantKeys => (VACANT_KEYS, encode(&0u64)),
            Self::Findings => (FINDINGS, encode(&0u64)),
            Self::Health { compare } => (HEALTH, encode(&compare)),
            Self::Claims { latch } => (CLAIMS, encode(&latch)),
            Self::Releases => (RELEASES, encode(&0u64)),
        };
        KeyId::join(bucket, &key)
    }

    pub(super) fn of_key(id: &KeyId) -> Option<Self> {
        if id.is_in(CLAIMS) {
            return decode(id.key()).ok().map(|latch| Self::Claims { latch });
        }
        let [report, compare] = [false, true].map(|compare| Self::Health { compare });
        [Self::Usage, Self::VacantKeys, Self::Findings, Self::Releases, report, compare]
            .into_iter()
            .find(|report| report.key() == *id)
    }
}

pub(super) fn guess_key(of: &KeyId) -> KeyId {
    KeyId::join(GUESS, &encode(of))
}

pub(super) fn guessed_by(id: &KeyId) -> Option<KeyId> {
    id.is_in(GUESS).then(|| decode(id.key()).ok())?
}

/// The key is `[0, false]`.
pub(super) fn leave_notice_key() -> KeyId {
    KeyId::join(LEAVE_NOTICE, &[0x82, 0x00, 0xf4])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Op;

    #[test]
    fn reports_and_notices_travel_as_peeks() {
        let report = |report| Op::Report { report };
        let cases: [(Op, &str, &[u8]); 7] = [
            (report(Report::Usage), "$usage", &[0]),
            (report(Report::VacantKeys), "$vacant", &[0]),
            (report(Report::Findings), "$findings", &[0]),
            (report(Report::Health { compare: false }), "$health", &[0xf4]),
            (report(Report::Health { compare: true }), "$health", &[0xf5]),
            (Op::Guess { id: KeyId::join("b", &[7]) }, "$guess", &[0x82, 0x61, b'b', 0x41, 7]),
            (Op::LeaveNotice {}, "$standing", &[0x82, 0, 0xf4]),
        ];
        for (op, bucket, key) in cases {
            let peek = encode(&Op::Peek { id: KeyId::join(bucket, key) });
            assert_eq!(encode(&op), peek);
            assert_eq!(decode::<Op>(&peek).unwrap(), op);
        }
    }

    #[test]
    fn other_peeks_stay_peeks() {
        for bucket in ["", "usage", "$session"] {
            let op = Op::Peek { id: KeyId::join(bucket, &[0]) };
            assert_eq!(decode::<Op>(&encode(&op)).unwrap(), op);
        }
    }
}
