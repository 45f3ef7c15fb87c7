//! The two uses of [`Message::Heartbeat`](super::Message::Heartbeat), which its number tells apart.

/// The numbers from this one up are those of echoes.
const FIRST_ECHO: u64 = 1 << 62;

/// The count of an echo: a heartbeat that belongs to no session, and only measures how long a quorum takes to reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct EchoId(u64);

impl EchoId {
    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    pub(crate) fn to_wire(self) -> u64 {
        FIRST_ECHO + self.0
    }
}

/// What an acknowledgement refers to.
pub(crate) enum Beat {
    /// The heartbeat of sessions with this number.
    Sessions(u64),
    Echo(EchoId),
}

impl Beat {
    pub(crate) fn from_wire(number: u64) -> Self {
        number.checked_sub(FIRST_ECHO).map_or(Self::Sessions(number), |count| Self::Echo(EchoId(count)))
    }
}
