//! Authentication and encryption with the cluster secret.
//!
//! The protocol is `Noise_NNpsk0_25519_ChaChaPoly_BLAKE2s` (<https://noiseprotocol.org>). It needs no static keys,
//! because all nodes share one secret. Each connection has ephemeral keys, so a secret that leaks later does not
//! decrypt recorded traffic.
//!
//! ```text
//! dialer → listener   psk, e      proves knowledge of the secret
//! listener → dialer   e, ee       likewise
//! dialer → listener   (empty)     first message under the new keys: rules out a replay
//! ```
//!
//! A Noise message holds at most 65535 bytes, so longer frames are split into pieces. The first byte of each piece
//! marks whether it is the last. The encrypted pieces are concatenated into one message. All but the last
//! have the maximum length, so no length prefixes are needed.

use std::sync::Arc;

use snow::params::{
    BaseChoice, CipherChoice, DHChoice, HandshakeChoice, HandshakeModifier, HandshakeModifierList,
    HandshakePattern, HashChoice, NoiseParams,
};
use snow::resolvers::{CryptoResolver, DefaultResolver};
use snow::types::{Cipher, Dh, Hash, Random};
use snow::{Builder, HandshakeState, StatelessTransportState};

use crate::cipher;
use crate::goodbye::Goodbye;
use crate::secret::Secret;

const PATTERN: &str = "Noise_NNpsk0_25519_ChaChaPoly_BLAKE2s";
const PROLOGUE: &[u8] = b"paxoskv transport-ws";
/// The key derivation label for the pre-shared key.
const KEY: &[u8] = b"paxoskv transport-ws pre-shared key v1\0";

/// The maximum length of a Noise message, in bytes.
const MAX_MESSAGE: usize = 65535;
/// The length of an authentication tag, in bytes.
const TAG: usize = 16;
/// The frame bytes that fit in one Noise message, excluding the tag and the marker byte.
const MAX_PIECE: usize = MAX_MESSAGE - TAG - 1;

const MORE: u8 = 0;
const LAST: u8 = 1;

/// Returns the encrypted length of a frame of `frame` bytes.
#[must_use]
pub fn sealed_len(frame: usize) -> usize {
    frame + frame.div_ceil(MAX_PIECE).max(1) * (TAG + 1)
}

/// An encryption or decryption error. The connection must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Broken {
    /// The message failed authentication: it was forged, modified, replayed or reordered.
    #[error("a message could not be decrypted: it was modified in transit or belongs to another connection")]
    Forged,
    /// The frame's pieces are incomplete or wrongly marked.
    #[error("an encrypted frame was split incorrectly")]
    Pieces,
    /// The nonces for the connection's keys are exhausted.
    #[error("the connection's encryption keys are exhausted; reconnecting creates new ones")]
    UsedUp,
}

/// Builds the parameters for [`PATTERN`] without linking in the name parser.
fn params() -> NoiseParams {
    let modifiers = HandshakeModifierList { list: vec![HandshakeModifier::Psk(0)] };
    NoiseParams::new(
        PATTERN.into(),
        BaseChoice::Noise,
        HandshakeChoice { pattern: HandshakePattern::NN, modifiers },
        DHChoice::Curve25519,
        CipherChoice::ChaChaPoly,
        HashChoice::Blake2s,
    )
}

/// Resolves only the algorithms in [`PATTERN`], to keep the others out of the WebAssembly module.
#[derive(Default)]
struct Algorithms;

impl CryptoResolver for Algorithms {
    fn resolve_rng(&self) -> Option<Box<dyn Random>> {
        DefaultResolver.resolve_rng()
    }

    fn resolve_dh(&self, _: &DHChoice) -> Option<Box<dyn Dh>> {
        DefaultResolver.resolve_dh(&DHChoice::Curve25519)
    }

    fn resolve_hash(&self, _: &HashChoice) -> Option<Box<dyn Hash>> {
        DefaultResolver.resolve_hash(&HashChoice::Blake2s)
    }

    fn resolve_cipher(&self, _: &CipherChoice) -> Option<Box<dyn Cipher>> {
        cipher::chacha20_poly1305()
    }
}

/// One side of a Noise handshake.
#[derive(Debug)]
pub struct Handshake {
    state: Box<HandshakeState>,
    /// The listener's fallback state for its second accepted secret.
    other: Option<Box<HandshakeState>>,
}

/// Avoids formatting `error`, which would add the text of impossible errors to the WebAssembly module.
fn failed(error: &snow::Error) -> Goodbye {
    let why = match error {
        snow::Error::Rng => "cannot generate random numbers",
        snow::Error::State(_) => "message out of order",
        _ => "the other side sent an invalid message",
    };
    Goodbye::faulty(format!("the encrypted handshake failed: {why}"))
}

impl Handshake {
    /// Starts a handshake that authenticates the dialer's and the listener's encoded prefaces.
    ///
    /// `dialer` is whether this side opened the connection.
    ///
    /// # Errors
    ///
    /// Returns a goodbye if the Noise state cannot be initialised.
    pub fn new(secret: &Secret, dialer: bool, dialers: &[u8], listeners: &[u8]) -> Result<Self, Goodbye> {
        Self::with::<Algorithms>(secret, dialer, [dialers, listeners])
    }

    fn with<R>(secret: &Secret, dialer: bool, prefaces: [&[u8]; 2]) -> Result<Self, Goodbye>
    where
        R: CryptoResolver + Default + Send + 'static,
    {
        let mut prologue = PROLOGUE.to_vec();
        for preface in prefaces {
            prologue.extend_from_slice(&(preface.len() as u32).to_be_bytes());
            prologue.extend_from_slice(preface);
        }
        let start = |secret: Secret| {
            let key = secret.key(KEY);
            let builder =
                Builder::with_resolver(params(), Box::<R>::default()).prologue(&prologue)?.psk(0, &key)?;
            if dialer { builder.build_initiator() } else { builder.build_responder() }.map(Box::new)
        };
        let mut secrets = secret.accepted();
        let mut next = || secrets.next().map(start).transpose().map_err(|error: snow::Error| failed(&error));
        let state = next()?.ok_or_else(Goodbye::wrong_secret)?;
        Ok(Self { state, other: if dialer { None } else { next()? } })
    }

    /// Returns the next handshake message to send.
    ///
    /// # Errors
    ///
    /// Returns a goodbye if it is not this side's turn or the random number generator fails.
    pub fn write(&mut self) -> Result<Vec<u8>, Goodbye> {
        let mut message = vec![0; 128];
        let length = self.state.write_message(&[], &mut message).map_err(|error| failed(&error))?;
        message.truncate(length);
        Ok(message)
    }

    /// Processes the peer's next handshake message.
    ///
    /// # Errors
    ///
    /// Returns a goodbye if the message is malformed or out of turn. Its code is
    /// [`CloseCode::WrongSecret`](crate::CloseCode::WrongSecret) if authentication fails.
    pub fn read(&mut self, message: &[u8]) -> Result<(), Goodbye> {
        let mut payload = vec![0; message.len()];
        let mut read = self.state.read_message(message, &mut payload);
        if let (Err(snow::Error::Decrypt), Some(other)) = (&read, self.other.take()) {
            self.state = other;
            read = self.state.read_message(message, &mut payload);
        }
        read.map(drop).map_err(|error| match error {
            snow::Error::Decrypt => Goodbye::wrong_secret(),
            other => failed(&other),
        })
    }

    /// Completes the handshake and returns the state for each direction.
    ///
    /// # Errors
    ///
    /// Returns a goodbye if handshake messages are still outstanding.
    pub fn finish(self) -> Result<(Sealer, Opener), Goodbye> {
        let state = self.state.into_stateless_transport_mode().map_err(|error| failed(&error))?;
        let state = Arc::new(state);
        Ok((Sealer { state: Arc::clone(&state), nonce: 0 }, Opener { state, nonce: 0 }))
    }
}

/// Encrypts outgoing frames.
#[derive(Debug)]
pub struct Sealer {
    state: Arc<StatelessTransportState>,
    nonce: u64,
}

/// Decrypts incoming frames.
#[derive(Debug)]
pub struct Opener {
    state: Arc<StatelessTransportState>,
    nonce: u64,
}

/// The highest nonce is reserved (Noise §5.1). It is unreachable in practice, but the counter must never wrap.
fn advance(nonce: &mut u64) -> Result<u64, Broken> {
    let now = *nonce;
    *nonce = now.checked_add(1).ok_or(Broken::UsedUp)?;
    Ok(now)
}

impl Sealer {
    /// Returns the nonce of the next message, for [`Opener::open_at`].
    #[must_use]
    pub fn nonce(&self) -> u64 {
        self.nonce
    }

    /// Encrypts a frame.
    ///
    /// # Errors
    ///
    /// Returns [`Broken::UsedUp`] if the nonces are exhausted.
    pub fn seal(&mut self, frame: &[u8]) -> Result<Vec<u8>, Broken> {
        let mut out = vec![0; sealed_len(frame.len())];
        let mut filled = 0;
        let mut piece = Vec::with_capacity(1 + frame.len().min(MAX_PIECE));
        let mut rest = frame;
        loop {
            let (now, later) = rest.split_at(rest.len().min(MAX_PIECE));
            piece.clear();
            piece.push(if later.is_empty() { LAST } else { MORE });
            piece.extend_from_slice(now);
            let nonce = advance(&mut self.nonce)?;
            filled +=
                self.state.write_message(nonce, &piece, &mut out[filled..]).map_err(|_| Broken::UsedUp)?;
            if later.is_empty() {
                out.truncate(filled);
                return Ok(out);
            }
            rest = later;
        }
    }
}

impl Opener {
    /// Decrypts a message that may be out of sequence (Noise §11.4). The caller must detect replays.
    ///
    /// # Errors
    ///
    /// Returns [`Broken`] unless the message is intact and was encrypted with `nonce`.
    pub fn open_at(&self, nonce: u64, message: &[u8]) -> Result<Vec<u8>, Broken> {
        Self { state: Arc::clone(&self.state), nonce }.open(message)
    }

    /// Decrypts a message and returns its frame.
    ///
    /// # Errors
    ///
    /// Returns [`Broken`] unless the message is intact and the next in the peer's sequence.
    pub fn open(&mut self, message: &[u8]) -> Result<Vec<u8>, Broken> {
        let mut frame = Vec::with_capacity(message.len());
        let mut piece = vec![0; message.len().min(MAX_MESSAGE)];
        let mut pieces = message.chunks(MAX_MESSAGE).peekable();
        while let Some(sealed) = pieces.next() {
            let nonce = advance(&mut self.nonce)?;
            let length = self.state.read_message(nonce, sealed, &mut piece).map_err(|_| Broken::Forged)?;
            let expected = if pieces.peek().is_none() { LAST } else { MORE };
            match piece[..length].split_first() {
                Some((mark, content)) if *mark == expected => frame.extend_from_slice(content),
                _ => return Err(Broken::Pieces),
            }
        }
        if message.is_empty() { Err(Broken::Pieces) } else { Ok(frame) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::goodbye::CloseCode;

    #[test]
    fn what_the_name_says_is_what_is_done() {
        assert_eq!(PATTERN.parse(), Ok(params()));
    }

    fn sides(theirs: &[u8], dialers_preface: &[u8]) -> Result<[(Sealer, Opener); 2], Goodbye> {
        link(&Secret::new(b"ours").unwrap(), &Secret::new(theirs).unwrap(), dialers_preface)
    }

    fn link(
        ours: &Secret,
        theirs: &Secret,
        dialers_preface: &[u8],
    ) -> Result<[(Sealer, Opener); 2], Goodbye> {
        let mut dialer = Handshake::new(ours, true, b"preface", b"other")?;
        let mut listener = Handshake::new(theirs, false, dialers_preface, b"other")?;
        listener.read(&dialer.write()?)?;
        dialer.read(&listener.write()?)?;
        Ok([dialer.finish()?, listener.finish()?])
    }

    #[test]
    fn frames_of_all_lengths_come_through_both_ways() {
        let [mut dialer, mut listener] = sides(b"ours", b"preface").unwrap();
        for length in [0, 1, MAX_PIECE - 1, MAX_PIECE, MAX_PIECE + 1, 2 * MAX_PIECE, 3 << 20] {
            let frame: Vec<u8> = (0..length).map(|n| n as u8).collect();
            let sealed = dialer.0.seal(&frame).unwrap();
            assert_eq!(sealed.len(), sealed_len(length));
            assert_eq!(listener.1.open(&sealed).unwrap(), frame);
            assert_eq!(dialer.1.open(&listener.0.seal(&frame).unwrap()).unwrap(), frame);
        }
    }

    #[test]
    fn interoperates_with_the_pure_rust_cipher() {
        let (secret, prefaces) = (Secret::new(b"ours").unwrap(), [&b"preface"[..], b"other"]);
        for dials in [true, false] {
            let ours = Handshake::with::<Algorithms>(&secret, dials, prefaces).unwrap();
            let pure = Handshake::with::<DefaultResolver>(&secret, !dials, prefaces).unwrap();
            let (mut dialer, mut listener) = if dials { (ours, pure) } else { (pure, ours) };
            listener.read(&dialer.write().unwrap()).unwrap();
            dialer.read(&listener.write().unwrap()).unwrap();
            let [mut dialer, mut listener] = [dialer, listener].map(|side| side.finish().unwrap());
            for length in [0, 1, 300, MAX_PIECE, 2 * MAX_PIECE + 1] {
                let frame: Vec<u8> = (0..length).map(|n| n as u8).collect();
                assert_eq!(listener.1.open(&dialer.0.seal(&frame).unwrap()).unwrap(), frame);
                assert_eq!(dialer.1.open(&listener.0.seal(&frame).unwrap()).unwrap(), frame);
            }
        }
    }

    #[test]
    fn another_secret_or_a_changed_preface_is_a_wrong_secret() {
        assert_eq!(sides(b"theirs", b"preface").unwrap_err().code, CloseCode::WrongSecret);
        assert_eq!(sides(b"ours", b"changed").unwrap_err().code, CloseCode::WrongSecret);
    }

    #[test]
    fn a_listener_that_accepts_two_secrets_takes_either_and_a_dialer_shows_one() {
        let [old, new, third] = [b"old", b"new", b"3rd"].map(|text| Secret::new(text).unwrap());
        let both = old.clone().accepting(&new);
        for shown in [&old, &new, &both] {
            let [mut dialer, mut listener] = link(shown, &both, b"preface").unwrap();
            assert_eq!(listener.1.open(&dialer.0.seal(b"word").unwrap()).unwrap(), b"word");
        }
        for (dialer, listener) in [(&third, &both), (&both, &new)] {
            assert_eq!(link(dialer, listener, b"preface").unwrap_err().code, CloseCode::WrongSecret);
        }
    }

    #[test]
    fn what_was_changed_cut_repeated_or_reordered_is_noticed() {
        let [mut dialer, mut listener] = sides(b"ours", b"preface").unwrap();
        let long = dialer.0.seal(&vec![1; 2 * MAX_PIECE]).unwrap();
        let mut changed = long.clone();
        changed[MAX_MESSAGE + 5] ^= 1;
        let fresh = |nonce| Opener { state: Arc::clone(&listener.1.state), nonce };
        assert_eq!(fresh(0).open(&changed), Err(Broken::Forged));
        assert_eq!(fresh(0).open(&long[..MAX_MESSAGE]), Err(Broken::Pieces), "the end is missing");
        assert_eq!(fresh(1).open(&long), Err(Broken::Forged));
        assert_eq!(fresh(0).open(b""), Err(Broken::Pieces));
        assert_eq!(fresh(0).open(&long[..5]), Err(Broken::Forged));
        listener.1.open(&long).unwrap();
        assert_eq!(listener.1.open(&long), Err(Broken::Forged), "the same again");
    }

    #[test]
    fn keys_that_are_used_up_are_an_error() {
        let [mut dialer, mut listener] = sides(b"ours", b"preface").unwrap();
        dialer.0.nonce = u64::MAX;
        listener.1.nonce = u64::MAX;
        assert_eq!(dialer.0.seal(b"x"), Err(Broken::UsedUp));
        assert_eq!(listener.1.open(&[0; 40]), Err(Broken::UsedUp));
    }
}
