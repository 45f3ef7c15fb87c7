//! The handshake that turns a connection into a link, as a state machine without I/O.
//!
//! Both sides send a [`Preface`]. If the prefaces are compatible, the sides authenticate with the transport's own
//! [`Proofs`]. A peer that fails either step is sent a [`Goodbye`] and disconnected.

use crate::goodbye::{CloseCode, Goodbye};
use crate::preface::Preface;
use crate::random::{NoRandomness, Nonce, random};

/// The maximum length of a handshake message, in bytes.
pub const MAX_MESSAGE: usize = 1024;

/// A transport's mutual authentication protocol, which runs after the prefaces.
pub trait Proofs: Sized {
    /// The result of authentication, such as session keys.
    type Outcome;

    /// Starts authentication once both prefaces are known to be compatible.
    ///
    /// # Errors
    ///
    /// Returns the goodbye to send if the connection must be closed.
    fn begin(self, prefaces: &Prefaces) -> Result<Step<Self, Self::Outcome>, Goodbye>;

    /// Handles the peer's next message.
    ///
    /// # Errors
    ///
    /// Returns the goodbye to send if the message is invalid or authentication fails.
    fn handle(self, message: &[u8]) -> Result<Step<Self, Self::Outcome>, Goodbye>;
}

/// The prefaces of both sides.
#[derive(Debug)]
pub struct Prefaces {
    /// The preface of the side that opened the connection.
    pub dialer: Preface,
    /// The preface of the side that accepted it.
    pub listener: Preface,
    /// Whether this side is the dialer.
    pub dialed: bool,
}

/// The output of one handshake step.
#[derive(Debug)]
pub struct Step<H, O> {
    /// Messages to send, in order.
    pub send: Vec<Vec<u8>>,
    /// The state after the messages are sent.
    pub next: Next<H, O>,
}

/// The state after a handshake step.
#[derive(Debug)]
pub enum Next<H, O> {
    /// The handshake needs another message from the peer.
    Wait(H),
    /// The handshake has succeeded.
    Done(O),
}

impl<H, O> Step<H, O> {
    /// Creates a step that sends `send` and waits for the peer's next message.
    pub fn wait(send: Vec<Vec<u8>>, next: H) -> Self {
        Self { send, next: Next::Wait(next) }
    }

    /// Creates a step that sends `send` and completes the handshake.
    pub fn done(send: Vec<Vec<u8>>, outcome: O) -> Self {
        Self { send, next: Next::Done(outcome) }
    }
}

/// The result of a successful handshake.
#[derive(Debug)]
pub struct Established<O> {
    /// The connection's ID, which is the same on both sides.
    pub connection: Nonce,
    /// Whether this side opened the connection.
    pub dialed: bool,
    /// The outcome of the [`Proofs`].
    pub outcome: O,
}

/// Why a link could not be established.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// One side refused the other.
    Refused(String),
    /// The peer was unreachable, disconnected or violated the protocol.
    Broken(String),
}

impl Failure {
    /// Returns a human-readable reason.
    #[must_use]
    pub fn reason(&self) -> &str {
        match self {
            Self::Refused(reason) | Self::Broken(reason) => reason,
        }
    }

    /// Returns `true` if one side refused the other.
    #[must_use]
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused(_))
    }

    /// Creates the failure for a goodbye received during the handshake.
    #[must_use]
    pub fn closed_there(code: Option<CloseCode>, reason: &str) -> Self {
        match code {
            Some(code) if code.is_refusal() => Self::Refused(format!("refused by the other side: {reason}")),
            _ => Self::Broken(format!("the other side ended the handshake: {reason}")),
        }
    }
}

/// Converts a goodbye that this side sent during the handshake.
impl From<Goodbye> for Failure {
    fn from(Goodbye { code, reason }: Goodbye) -> Self {
        if code.is_refusal() { Self::Refused(reason) } else { Self::Broken(reason) }
    }
}

/// One side of a handshake.
#[derive(Debug)]
pub struct Handshake<P> {
    dialed: bool,
    mine: Preface,
    connection: Nonce,
    proofs: P,
    /// Whether the peer's preface has been accepted.
    agreed: bool,
}

impl<P: Proofs> Handshake<P> {
    /// Starts a handshake with a fresh nonce.
    ///
    /// `dialed` is whether this side opened the connection, `secret` whether it has a cluster secret, and `named`
    /// whether it has a cluster name to prove.
    ///
    /// # Errors
    ///
    /// Returns [`NoRandomness`] if the nonce cannot be generated.
    pub fn new(dialed: bool, secret: bool, named: bool, proofs: P) -> Result<Self, NoRandomness> {
        let nonce = random()?;
        let mine = Preface::new(secret, named, nonce);
        Ok(Self { dialed, mine, connection: nonce, proofs, agreed: false })
    }

    /// Adds an [extension](Preface::extension) to this side's preface, unless it would then be too long.
    #[must_use]
    pub fn extended(mut self, extension: &[u8]) -> Self {
        self.mine.extend(extension);
        self
    }

    /// Returns the first message to send: this side's encoded preface.
    #[must_use]
    pub fn first(&self) -> &[u8] {
        self.mine.encode()
    }

    /// Handles the peer's next message.
    ///
    /// # Errors
    ///
    /// Returns the goodbye to send if the message is invalid, the prefaces are incompatible or authentication fails.
    pub fn handle(mut self, message: &[u8]) -> Result<Step<Self, Established<P::Outcome>>, Goodbye> {
        if message.len() > MAX_MESSAGE {
            return Err(Goodbye::faulty("too much data received during the handshake"));
        }
        if self.agreed {
            let Self { dialed, mine, connection, proofs, agreed } = self;
            let step = proofs.handle(message)?;
            let rest = |proofs| Self { dialed, mine, connection, proofs, agreed };
            return Ok(step.map(rest, |outcome| Established { connection, dialed, outcome }));
        }
        let theirs = Preface::decode(message)?;
        self.mine.agree(&theirs)?;
        if self.mine.secret && self.mine.nonce == theirs.nonce {
            // The peer reflected our preface, and could reflect our proofs too.
            return Err(Goodbye::wrong_secret());
        }
        if !self.dialed {
            self.connection = theirs.nonce;
        }
        let Self { dialed, mine, connection, proofs, .. } = self;
        let (dialer, listener) = if dialed { (mine.clone(), theirs) } else { (theirs, mine.clone()) };
        let step = proofs.begin(&Prefaces { dialer, listener, dialed })?;
        let rest = |proofs| Self { dialed, mine, connection, proofs, agreed: true };
        Ok(step.map(rest, |outcome| Established { connection, dialed, outcome }))
    }
}

impl<H, O> Step<H, O> {
    fn map<I, R>(self, wait: impl FnOnce(H) -> I, done: impl FnOnce(O) -> R) -> Step<I, R> {
        let Self { send, next } = self;
        let next = match next {
            Next::Wait(handshake) => Next::Wait(wait(handshake)),
            Next::Done(outcome) => Next::Done(done(outcome)),
        };
        Step { send, next }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stub protocol: the dialer sends one word, which the listener accepts.
    #[derive(Debug)]
    struct Word;

    impl Proofs for Word {
        type Outcome = Vec<u8>;

        fn begin(self, prefaces: &Prefaces) -> Result<Step<Self, Vec<u8>>, Goodbye> {
            let word = b"word".to_vec();
            Ok(if prefaces.dialed { Step::done(vec![word.clone()], word) } else { Step::wait(vec![], self) })
        }

        fn handle(self, message: &[u8]) -> Result<Step<Self, Vec<u8>>, Goodbye> {
            Ok(Step::done(vec![], message.to_vec()))
        }
    }

    fn sides(secret: bool) -> [Handshake<Word>; 2] {
        [true, false].map(|dialed| Handshake::new(dialed, secret, false, Word).unwrap())
    }

    fn done<H: std::fmt::Debug, O: std::fmt::Debug>(step: Step<H, O>) -> O {
        match step.next {
            Next::Done(outcome) => outcome,
            Next::Wait(_) => panic!("{step:?}"),
        }
    }

    #[test]
    fn both_sides_know_the_connection_by_one_name() {
        let [dialer, listener] = sides(true);
        let (to_listener, to_dialer) = (dialer.first().to_vec(), listener.first().to_vec());
        let Step { next: Next::Wait(listener), .. } = listener.handle(&to_listener).unwrap() else {
            panic!("the listener waits for the word")
        };
        let mut step = dialer.handle(&to_dialer).unwrap();
        let word = step.send.remove(0);
        let (dialer, listener) = (done(step), done(listener.handle(&word).unwrap()));
        assert_eq!((dialer.connection, &dialer.outcome), (listener.connection, &listener.outcome));
        assert!(dialer.dialed && !listener.dialed);
    }

    #[test]
    fn what_is_no_preface_or_too_long_or_sent_back_is_turned_away() {
        let code = |secret: bool, message: &dyn Fn(&[u8]) -> Vec<u8>| {
            let [dialer, _] = sides(secret);
            let message = message(dialer.first());
            dialer.handle(&message).err().map(|goodbye| goodbye.code)
        };
        assert_eq!(code(false, &|_| b"hello there".to_vec()), Some(CloseCode::Faulty));
        assert_eq!(code(false, &|first| [first, &[0; MAX_MESSAGE]].concat()), Some(CloseCode::Faulty));
        assert_eq!(code(true, &<[u8]>::to_vec), Some(CloseCode::WrongSecret));
        assert_eq!(code(false, &<[u8]>::to_vec), None);
        let [_, other] = sides(true);
        assert_eq!(code(false, &|_| other.first().to_vec()), Some(CloseCode::SecretMissing));
    }

    #[test]
    fn only_a_refusal_is_a_refusal() {
        let refused = Failure::closed_there(Some(CloseCode::WrongSecret), "no");
        assert_eq!(refused, Failure::Refused("refused by the other side: no".into()));
        assert!(matches!(Failure::closed_there(Some(CloseCode::Leaving), "no"), Failure::Broken(_)));
        assert!(matches!(Failure::closed_there(None, "no"), Failure::Broken(_)));
        assert!(matches!(Failure::from(Goodbye::faulty("no")), Failure::Broken(_)));
    }
}
