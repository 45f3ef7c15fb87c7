//! Unique identifiers of nodes, stores, requests and clusters.

use std::fmt;

use crate::codec::{Hex, Malformed, Reader, Wire, Writer, wire_struct};
use crate::random::Random;

macro_rules! identity {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub [u8; 16]);

        impl fmt::Display for $name {
            /// Prints the first four bytes in hexadecimal, which is enough to tell IDs apart in a log.
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                Hex(&self.0[..4]).fmt(f)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({self})", stringify!($name))
            }
        }

        impl Wire for $name {
            fn write(&self, w: &mut Writer) {
                self.0.write(w);
            }
            fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
                Wire::read(r).map(Self)
            }
        }
    };
}

identity! {
    /// Identifies a node: a process or a browser tab. A native node keeps its ID in its data directory.
    NodeId
}
identity! {
    /// Identifies a seat's storage, and therefore the acceptor, whichever process opens it.
    StoreId
}
identity! {
    /// Identifies a request. It stays the same across retries, so that a put can recognise its own entry.
    RequestId
}
identity! {
    /// Identifies a cluster: the hash of its name, its initial size and the stores that bootstrapped it.
    ClusterId
}

impl RequestId {
    /// Creates an ID whose first six bytes are `unix_ms`, the Unix time in milliseconds.
    pub(crate) fn at(unix_ms: u64, random: [u8; 16]) -> Self {
        let time = unix_ms.to_be_bytes();
        let mut name = random;
        name[..6].copy_from_slice(&time[2..]);
        Self(name)
    }

    /// The creation time of an ID that was made by [`at`](Self::at).
    pub(crate) fn unix_ms(self) -> u64 {
        self.0[..6].iter().fold(0, |time, byte| time << 8 | u64::from(*byte))
    }
}

/// One run of a node, from start to exit. Its sessions end with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation {
    /// The node's ID.
    pub node: NodeId,
    /// The node's boot number, which increases with each start.
    pub boot: u64,
}

wire_struct!(Incarnation { node, boot });

impl Incarnation {
    /// Returns the incarnation of an observer that is built with this [entropy](crate::Builder::entropy).
    ///
    /// A transport that detects the exit of a node can use this to report it in
    /// [`Event::Left`](crate::transport::Event::Left).
    pub fn of_observer(entropy: [u8; 32]) -> Self {
        Self { node: NodeId(Random::new(entropy, 0).name()), boot: 1 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_tells_when_it_was_made() {
        let request = RequestId::at(1_766_000_000_123, [0xff; 16]);
        assert_eq!(request.unix_ms(), 1_766_000_000_123);
        assert_eq!(request.0[6..], [0xff; 10]);
    }
}
