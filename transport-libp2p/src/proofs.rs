//! Mutual proof of the cluster secret, without revealing it.
//!
//! A proof is an HMAC-SHA256 of both prefaces and both peer IDs, with a key derived from the secret:
//!
//! * It covers a nonce from *each* side, which prevents replay.
//! * It covers the sender's role, which prevents reflection.
//! * It covers both peer IDs, which the connection's encryption authenticates, so a man in the middle cannot forward
//!   proofs between two of its connections.
//! * The listener sends its proof only after verifying the dialer's, and gives the same refusal for any wrong secret.
//!
//! Each side sends two 32-byte proofs, of the secret and of the cluster name. The handshake ends when both have sent an
//! empty item.
//!
//! The HMAC uses the key for `paxoskv transport-libp2p key v1`, and covers these length-prefixed parts: `dialer` or
//! `listener`; the dialler's peer ID and preface; the listener's peer ID and preface; and `secret`, or `cluster` and
//! the name (empty if either side has none).
//!
//! A behaviour cannot read its swarm's peer ID, so the application may have given it a wrong one. It therefore extends
//! its preface with the byte 1 and that ID, and the other side reports a mismatch instead of a wrong secret.
// See `docs/internals/formats.md#handshake`.

use hmac::{Hmac, KeyInit, Mac};
use libp2p::PeerId;
use paxoskv_links::handshake::{Prefaces, Proofs, Step};
use paxoskv_links::secret::Proof;
use paxoskv_links::{CloseCode, Goodbye, Preface, Secret};
use sha2::Sha256;

/// The key derivation label for proofs.
const KEY: &[u8] = b"paxoskv transport-libp2p key v1\0";

/// The length of a proof, in bytes.
const PROOF_LEN: usize = 32;

/// Each side's final message, which signals that it now serves the member-only protocols.
const READY: &[u8] = &[];

/// The first byte of a preface's extension that names the sender's peer ID.
const OWN_ID: u8 = 1;

/// The extension with which a preface names its sender.
pub(crate) fn naming(me: PeerId) -> Vec<u8> {
    [vec![OWN_ID], me.to_bytes()].concat()
}

/// Checks that a preface does not name another sender than the connection has authenticated.
fn check_sender(preface: &Preface, sender: PeerId) -> Result<(), Goodbye> {
    match preface.extension() {
        [OWN_ID, named @ ..] if !named.starts_with(&sender.to_bytes()) => {
            let reason = format!("wrong peer ID: give the behaviour its swarm's own, which is {sender}");
            Err(Goodbye::new(CloseCode::Refused, reason))
        }
        _ => Ok(()),
    }
}

/// One side's inputs to the handshake. `proven` is called once the peer has authenticated, before the peer is notified.
pub(crate) struct Side<'a, F> {
    pub(crate) secret: Option<&'a Secret>,
    /// The cluster name, or `None` to accept any.
    pub(crate) cluster: Option<&'a str>,
    /// The local peer ID, and the remote one as authenticated by the connection's encryption.
    pub(crate) peers: (PeerId, PeerId),
    pub(crate) proven: F,
}

/// The state of authentication on one side.
pub(crate) enum Proving<'a, F> {
    /// Waiting for the prefaces.
    Prefaces(Side<'a, F>),
    /// Waiting for the peer's proofs.
    Proofs {
        side: Side<'a, F>,
        /// For each accepted secret, the expected proofs and, on the listener, the reply.
        expected: Vec<(Shown, Option<Shown>)>,
    },
    /// Waiting for the peer's `READY`.
    Ready,
}

/// One side's proofs of the secret and of the cluster name.
type Shown = [Proof<PROOF_LEN>; 2];

fn message(shown: &Shown) -> Vec<u8> {
    shown.map(|proof| *proof.as_bytes()).concat()
}

impl<F: FnOnce()> Side<'_, F> {
    /// Verifies the peer's proofs and returns this side's reply, if any.
    fn check(&self, expected: Vec<(Shown, Option<Shown>)>, shown: &[u8]) -> Result<Option<Shown>, Goodbye> {
        let (of_secret, of_cluster) = shown.split_at(PROOF_LEN.min(shown.len()));
        let found = expected.into_iter().find(|(expected, _)| expected[0].matches(of_secret));
        let (expected, answer) = found.ok_or_else(Goodbye::wrong_secret)?;
        if !expected[1].matches(of_cluster) {
            // Only a node that has the secret learns this.
            let name = self.cluster.unwrap_or_default();
            let reason = format!("cluster names differ: the other side's cluster is not {name:?}");
            return Err(Goodbye::new(CloseCode::Cluster, reason));
        }
        Ok(answer)
    }
}

impl<F: FnOnce()> Proofs for Proving<'_, F> {
    type Outcome = ();

    fn begin(self, prefaces: &Prefaces) -> Result<Step<Self, ()>, Goodbye> {
        let Self::Prefaces(side) = self else { return Err(Goodbye::faulty("received a second preface")) };
        let Prefaces { dialer, listener, dialed } = prefaces;
        let Some(secret) = side.secret else {
            (side.proven)();
            return Ok(Step::wait(vec![READY.to_vec()], Self::Ready));
        };
        let (me, other) = side.peers;
        check_sender(if *dialed { listener } else { dialer }, other)?;
        let (dialer_id, listener_id) = if *dialed { (me, other) } else { (other, me) };
        let transcript = Transcript { dialer: (dialer_id, dialer), listener: (listener_id, listener) };
        let shown = |secret: &Secret, role| {
            [Claim::Secret, Claim::Cluster].map(|claim| transcript.prove(secret, role, claim, side.cluster))
        };
        // The listener replies using the secret that the dialer proved.
        let (send, expected) = if *dialed {
            (vec![message(&shown(secret, Role::Dialer))], vec![(shown(secret, Role::Listener), None)])
        } else {
            let of = |secret: Secret| (shown(&secret, Role::Dialer), Some(shown(&secret, Role::Listener)));
            (vec![], secret.accepted().map(of).collect())
        };
        Ok(Step::wait(send, Self::Proofs { side, expected }))
    }

    fn handle(self, shown: &[u8]) -> Result<Step<Self, ()>, Goodbye> {
        match self {
            Self::Proofs { side, expected } => {
                let answer = side.check(expected, shown)?;
                (side.proven)();
                let mut send: Vec<Vec<u8>> = answer.iter().map(message).collect();
                send.push(READY.to_vec());
                Ok(Step::wait(send, Self::Ready))
            }
            Self::Ready if shown == READY => Ok(Step::done(vec![], ())),
            Self::Ready | Self::Prefaces(_) => Err(Goodbye::faulty("expected the end of the handshake")),
        }
    }
}

/// What a proof is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Claim {
    /// The sender has the secret.
    Secret,
    /// The sender belongs to the named cluster. The name is omitted unless both sides have one.
    Cluster,
}

/// Which side makes a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Dialer,
    Listener,
}

/// The handshake data that proofs cover.
struct Transcript<'a> {
    dialer: (PeerId, &'a Preface),
    listener: (PeerId, &'a Preface),
}

impl Transcript<'_> {
    /// Computes the proof that `role` sends for `claim`.
    fn prove(&self, secret: &Secret, role: Role, claim: Claim, cluster: Option<&str>) -> Proof<PROOF_LEN> {
        // HMAC pads short keys with zeros (RFC 2104).
        let mut key = [0; 64];
        key[..32].copy_from_slice(&secret.key(KEY));
        let mut mac = <Hmac<Sha256> as KeyInit>::new(&key.into());
        let mut add = |part: &[u8]| {
            mac.update(&u32::try_from(part.len()).unwrap_or(u32::MAX).to_be_bytes());
            mac.update(part);
        };
        add(match role {
            Role::Dialer => b"dialer",
            Role::Listener => b"listener",
        });
        for (peer, preface) in [self.dialer, self.listener] {
            add(&peer.to_bytes());
            add(preface.encode());
        }
        match claim {
            Claim::Secret => add(b"secret"),
            Claim::Cluster => {
                add(b"cluster");
                // The prefaces record which sides have a name.
                let both = self.dialer.1.named && self.listener.1.named;
                add(cluster.filter(|_| both).unwrap_or_default().as_bytes());
            }
        }
        Proof::new(mac.finalize().into_bytes().into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(bytes: &[u8]) -> Secret {
        Secret::new(bytes).unwrap()
    }

    #[test]
    fn a_proof_holds_for_one_link_one_role_and_one_claim() {
        let (anna, bert) = (PeerId::random(), PeerId::random());
        let (a, b) = (Preface::new(true, true, [1; 32]), Preface::new(true, true, [2; 32]));
        let (c, nameless) = (Preface::new(true, true, [3; 32]), Preface::new(true, false, [2; 32]));
        let here = Transcript { dialer: (anna, &a), listener: (bert, &b) };
        let key = secret(b"k");
        let proof = here.prove(&key, Role::Dialer, Claim::Cluster, Some("demo"));
        let holds = |at: &Transcript<'_>, key: &Secret, role, claim, name| {
            at.prove(key, role, claim, name).matches(proof.as_bytes())
        };
        let (dialer, listener, cluster) = (Role::Dialer, Role::Listener, Claim::Cluster);
        assert!(holds(&here, &key, dialer, cluster, Some("demo")));
        assert!(!holds(&here, &key, dialer, cluster, Some("other")));
        assert!(!holds(&here, &key, listener, cluster, Some("demo")), "sent back to where it came from");
        assert!(!holds(&here, &key, dialer, Claim::Secret, Some("demo")));
        assert!(!holds(&here, &secret(b"l"), dialer, cluster, Some("demo")));
        let elsewhere = [
            Transcript { dialer: (bert, &a), listener: (anna, &b) },
            Transcript { dialer: (anna, &b), listener: (bert, &a) },
            Transcript { dialer: (anna, &a), listener: (bert, &c) },
            Transcript { dialer: (anna, &c), listener: (bert, &b) },
            Transcript { dialer: (anna, &a), listener: (PeerId::random(), &b) },
            Transcript { dialer: (anna, &a), listener: (bert, &nameless) },
        ];
        for other in &elsewhere {
            assert!(!holds(other, &key, dialer, cluster, Some("demo")));
        }
    }

    #[test]
    fn a_node_that_leaves_the_name_open_is_of_any_cluster() {
        let (a, b) = (Preface::new(true, false, [1; 32]), Preface::new(true, true, [2; 32]));
        let here = Transcript { dialer: (PeerId::random(), &a), listener: (PeerId::random(), &b) };
        let key = secret(b"k");
        let proof = here.prove(&key, Role::Dialer, Claim::Cluster, None);
        let expected = here.prove(&key, Role::Dialer, Claim::Cluster, Some("demo"));
        assert!(expected.matches(proof.as_bytes()));
    }
}
