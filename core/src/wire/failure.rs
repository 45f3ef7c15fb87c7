//! The wire format of errors.
//!
//! A separate type lets [`Error`] change without changing the format. [`Effect`] is not sent: the requesting node
//! derives it from the operation.

use crate::codec::{Malformed, Reader, Wire, Writer, wire_enum};
use crate::types::{Effect, Error, Subject};

enum Failure {
    NoQuorum { connected: u64, quorum: u64, cluster_size: u64 },
    Timeout {},
    LeaseEnded {},
    TooLarge { what: String, size: u64, limit: u64 },
    Closed {},
    Storage { why: String },
    Refused { why: String },
    InvalidArgument { why: String },
    Overloaded { limit: u64 },
    WriteOnce {},
    Unsupported { why: String },
    StoreFull { size: u64, quota: u64 },
}

wire_enum!(Failure, "a kind of error" {
    0 => NoQuorum { connected, quorum, cluster_size },
    1 => Timeout {},
    2 => LeaseEnded {},
    3 => TooLarge { what, size, limit },
    4 => Closed {},
    5 => Storage { why },
    6 => Refused { why },
    7 => InvalidArgument { why },
    8 => Overloaded { limit },
    9 => WriteOnce {},
    10 => Unsupported { why },
    120 => StoreFull { size, quota },
});

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::NoQuorum { connected, quorum, cluster_size, .. } => {
                Self::NoQuorum { connected, quorum, cluster_size }
            }
            // A seat reports a forgotten result as an outcome of its own.
            Error::Timeout { .. } | Error::Forgotten => Self::Timeout {},
            Error::LeaseEnded => Self::LeaseEnded {},
            Error::TooLarge { what, size, limit } => Self::TooLarge { what, size, limit },
            Error::Closed => Self::Closed {},
            Error::Storage { why } => Self::Storage { why },
            Error::Refused { why } => Self::Refused { why },
            // These describe the local node, so a seat never returns them for another node's request.
            Error::Removed { why } => Self::Refused { why },
            outdated @ Error::Outdated { .. } => Self::Refused { why: outdated.to_string() },
            Error::InvalidArgument { why } | Error::Undecodable { why } => Self::InvalidArgument { why },
            Error::Overloaded { limit } => Self::Overloaded { limit },
            Error::StoreFull { size, quota } => Self::StoreFull { size, quota },
            Error::WriteOnce => Self::WriteOnce {},
            Error::Unsupported { why } => Self::Unsupported { why },
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let effect = Effect::Unknown;
        match failure {
            Failure::NoQuorum { connected, quorum, cluster_size } => {
                Self::NoQuorum { connected, quorum, cluster_size, effect, subject: Subject::default() }
            }
            Failure::Timeout {} => Self::timeout(effect),
            Failure::LeaseEnded {} => Self::LeaseEnded,
            Failure::TooLarge { what, size, limit } => Self::TooLarge { what, size, limit },
            Failure::Closed {} => Self::Closed,
            Failure::Storage { why } => Self::Storage { why },
            Failure::Refused { why } => Self::Refused { why },
            Failure::InvalidArgument { why } => Self::InvalidArgument { why },
            Failure::Overloaded { limit } => Self::Overloaded { limit },
            Failure::StoreFull { size, quota } => Self::StoreFull { size, quota },
            Failure::WriteOnce {} => Self::WriteOnce,
            Failure::Unsupported { why } => Self::Unsupported { why },
        }
    }
}

impl Wire for Error {
    fn write(&self, w: &mut Writer) {
        Failure::from(self.clone()).write(w);
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        Failure::read(r).map(Self::from)
    }
}
