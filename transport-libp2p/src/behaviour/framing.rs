//! The protocols of a link's streams.

/// What a stream carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// A whole link.
    Plain,
    /// A part of a link that moves from circuit to circuit.
    Spliced,
}

/// Its protocol ID.
impl AsRef<str> for Framing {
    fn as_ref(&self) -> &str {
        match self {
            Self::Plain => "/paxoskv/1",
            Self::Spliced => "/paxoskv/spliced/2",
        }
    }
}
