//! Warnings about keys that look equal in Rust, JSON and JavaScript but are encoded differently.
//!
//! The npm package has the same rules for JavaScript values. Only Rust writes UUIDs and addresses in binary.
// `core/tests/keys.tsv` tests both this and `web/js/common/ambiguous_keys.js`.
// See `docs/reference/surfaces.md`.

use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;

use tracing::warn;

use super::Cluster;
use crate::codec::{Head, Malformed, Reader};

/// The tags that JavaScript writes for a `Set`, and for a `Map` whose keys are all strings.
const SET: u64 = 258;
const MAP: u64 = 259;

/// The simple value `undefined`.
const UNDEFINED: u8 = 23;

const UUID_LEN: usize = 16;

/// What makes a key ambiguous.
#[derive(Clone, Copy)]
enum Ambiguity {
    WholeFloat,
    LargeInteger,
    JavaScriptOnly,
    Uuid,
    Address,
}

impl Ambiguity {
    fn explanation(self) -> &'static str {
        match self {
            Self::WholeFloat => "a whole float or -0, which is a different key from the equal integer",
            Self::LargeInteger => {
                "an integer of magnitude 2^53 or more, which is a different key from the equal JavaScript number"
            }
            Self::JavaScriptOnly => {
                "a JavaScript Set, Map or undefined, which is a different key from the equal array, object or null"
            }
            Self::Uuid => "16 bytes, such as a Uuid, which is a different key from its text",
            Self::Address => "an IpAddr or SocketAddr, which is a different key from its text",
        }
    }

    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// The ambiguities that a node has warned about, one bit each.
#[derive(Default)]
pub(super) struct KeyWarnings(AtomicU8);

impl KeyWarnings {
    /// Warns once about each kind of ambiguity. The key is not logged, since it may be confidential.
    pub(super) fn check(&self, key: &[u8], cluster: &Cluster) {
        if let [0x60..0x80, ..] = key {
            return; // A string is never ambiguous.
        }
        let mut report = |ambiguity: Ambiguity| {
            if self.0.fetch_or(ambiguity.bit(), Relaxed) & ambiguity.bit() == 0 {
                let explanation = ambiguity.explanation();
                cluster.log(|| {
                    warn!(target: "paxoskv::keys", "ambiguous key: it contains {explanation}; use a string instead");
                });
            }
        };
        // Keys are well-formed.
        scan(&mut Reader::new(key), &mut report).ok();
    }
}

/// Reports the ambiguities in the next data item.
fn scan(r: &mut Reader<'_>, report: &mut dyn FnMut(Ambiguity)) -> Result<(), Malformed> {
    match r.head()? {
        Head::Float(x) if x.fract() == 0.0 => report(Ambiguity::WholeFloat),
        Head::Positive(n) if is_float_in_javascript(n.into()) => report(Ambiguity::LargeInteger),
        Head::Negative(n) if is_float_in_javascript(u128::from(n) + 1) => report(Ambiguity::LargeInteger),
        Head::Simple(UNDEFINED) => report(Ambiguity::JavaScriptOnly),
        Head::Tag(tag @ (2 | 3)) if matches!(r.peek()?, Head::Bytes(_)) => {
            // A bignum; tag 3 stands for -1 - n.
            let n = r.bignum()?;
            if n.and_then(|n| n.checked_add(u128::from(tag == 3))).is_none_or(is_float_in_javascript) {
                report(Ambiguity::LargeInteger);
            }
        }
        Head::Tag(tag) => {
            if matches!(tag, SET | MAP) {
                report(Ambiguity::JavaScriptOnly);
            }
            r.nested(|r| scan(r, report))?;
        }
        Head::Array(len) => r.members(len, |r| scan(r, report))?,
        Head::Map(Some(1)) if r.peek()? == Head::Text(Some(2)) => {
            if matches!((r.text()?, r.peek()?), ("V4" | "V6", Head::Array(_))) {
                report(Ambiguity::Address);
            }
            r.nested(|r| scan(r, report))?;
        }
        Head::Map(len) => r.members(len, |r| scan(r, report).and_then(|()| scan(r, report)))?,
        Head::Bytes(len @ Some(UUID_LEN)) => r.bytes_of(len).map(|_| report(Ambiguity::Uuid))?,
        Head::Bytes(len) => drop(r.bytes_of(len)?),
        Head::Text(len) => drop(r.text_of(len)?),
        _ => {}
    }
    Ok(())
}

/// Whether a JavaScript number has exactly this magnitude and is encoded as a float.
fn is_float_in_javascript(magnitude: u128) -> bool {
    magnitude >> f64::MANTISSA_DIGITS != 0
        && (magnitude >> magnitude.trailing_zeros()) >> f64::MANTISSA_DIGITS == 0
}
