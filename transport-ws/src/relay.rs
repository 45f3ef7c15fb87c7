//! Relaying to nodes that cannot listen, such as browser tabs and processes behind a NAT.
//!
//! Such a node *waits* at a reachable node, the relay, on a WebSocket separate from its link. It advertises the relay's
//! address combined with its own name. When a peer dials that address, the relay forwards messages between the two
//! WebSockets. The two nodes run the full handshake end to end, so with a secret a passive relay cannot read the
//! traffic, even though it has the secret too.
//!
//! | Request | Sent by |
//! |---|---|
//! | `GET …/ws/relay/NAME/wait` | The waiting node; an empty message notifies it that a peer has connected |
//! | `GET …/ws/relay/NAME` | A node that dials it |
//!
//! A name is 16 random bytes and a 16-byte proof that a member created it, in hexadecimal. Dialers retry, so the target
//! need not be waiting at the first attempt.

use std::fmt;
use std::str::FromStr;

use paxoskv_core::codec::Hex;
use paxoskv_links::Secret;
use paxoskv_links::secret::Proof;
use sha2::{Digest, Sha256};

use crate::address::Address;

/// The key derivation label for name proofs.
const KEY: &[u8] = b"paxoskv transport-ws relay v1\0";

/// The length of a name's ID and of its proof, in bytes.
const HALF: usize = 16;

/// The name under which a node waits at a relay.
///
/// To compare names, authenticate them with [`is_of`](Self::is_of) and then compare their IDs.
#[derive(Clone, Copy, Debug)]
pub struct Name {
    id: [u8; HALF],
    proof: Proof<HALF>,
}

impl Name {
    /// Creates a name from a random `id` and the cluster secret, if there is one.
    #[must_use]
    pub fn new(id: [u8; HALF], secret: Option<&Secret>) -> Self {
        let proof = secret.map_or([0; HALF], |secret| prove(&id, secret));
        Self { id, proof: Proof::new(proof) }
    }

    /// Returns `true` if the name was created with one of the accepted secrets, or without a secret if `secret` is
    /// `None`.
    #[must_use]
    pub fn is_of(&self, secret: Option<&Secret>) -> bool {
        let made = |secret: Option<&Secret>| Self::new(self.id, secret).proof.matches(self.proof.as_bytes());
        secret.map_or_else(|| made(None), |secret| secret.accepted().any(|secret| made(Some(&secret))))
    }

    /// Returns the random ID, which is unique to the node.
    #[must_use]
    pub fn id(&self) -> [u8; HALF] {
        self.id
    }

    /// Returns the address that peers dial to reach this name through the relay `node`.
    #[must_use]
    pub fn at(&self, node: &Address) -> Address {
        Address { path: format!("{}/relay/{self}", path_of(node)), ..node.clone() }
    }

    /// Returns the address at which this name's owner waits at the relay `node`.
    #[must_use]
    pub fn waits_at(&self, node: &Address) -> Address {
        let Address { path, .. } = self.at(node);
        Address { path: path + "/wait", ..node.clone() }
    }
}

/// Computes a name's proof. Both inputs have a fixed length and the hash is truncated, which rules out length
/// extension.
fn prove(id: &[u8; HALF], secret: &Secret) -> [u8; HALF] {
    let hash: [u8; 2 * HALF] = Sha256::new().chain_update(secret.key(KEY)).chain_update(id).finalize().into();
    let mut proof = [0; HALF];
    proof.copy_from_slice(&hash[..HALF]);
    proof
}

/// The path of a node's route, without a query.
fn path_of(node: &Address) -> &str {
    node.path.split('?').next().unwrap_or_default().trim_end_matches('/')
}

/// Returns the name in a relay address, or `None` for any other address.
#[must_use]
pub fn name_in(address: &Address) -> Option<Name> {
    let (route, name) = address.path.rsplit_once('/')?;
    if route.ends_with("/relay") { name.parse().ok() } else { None }
}

/// Returns `true` if the address leads to a node behind a relay.
#[must_use]
pub fn is_relayed(address: &Address) -> bool {
    name_in(address).is_some()
}

/// Whether the address may lead to a different node next time. A host name can resolve to several machines; an IP
/// address or a relay name cannot.
#[cfg(target_family = "wasm")]
pub(crate) fn may_vary(address: &Address) -> bool {
    !address.is_ip() && !is_relayed(address)
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", Hex(&self.id), Hex(self.proof.as_bytes()))
    }
}

/// The error returned when a string is not a relay name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid relay name")]
pub struct NoName;

impl FromStr for Name {
    type Err = NoName;

    fn from_str(text: &str) -> Result<Self, NoName> {
        let bytes = Hex::decode(text).ok_or(NoName)?;
        let (id, proof) = bytes.split_first_chunk().ok_or(NoName)?;
        Ok(Self { id: *id, proof: Proof::new(proof.try_into().map_err(|_| NoName)?) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_of_one_cluster() {
        let (ours, theirs) = (Secret::new(b"ours").unwrap(), Secret::new(b"theirs").unwrap());
        let name = Name::new([7; 16], Some(&ours));
        assert!(name.is_of(Some(&ours)) && !name.is_of(Some(&theirs)) && !name.is_of(None));
        assert!(Name::new([7; 16], None).is_of(None) && !Name::new([7; 16], None).is_of(Some(&ours)));
    }

    #[test]
    fn a_name_that_is_wrong_in_any_bit_is_of_no_member() {
        let secret = Secret::new(b"ours").unwrap();
        let text = Name::new([7; 16], Some(&secret)).to_string();
        let name = Hex::decode(&text).unwrap();
        for bit in 0..8 * name.len() {
            let mut wrong = name.clone();
            wrong[bit / 8] ^= 1 << (bit % 8);
            let wrong: Name = Hex(&wrong).to_string().parse().unwrap();
            assert!(!wrong.is_of(Some(&secret)), "bit {bit}");
        }
    }

    #[test]
    fn addresses_hold_the_name_and_read_back() {
        let name = Name::new([7; 16], None);
        let node: Address = "ws://10.0.0.1:7401".parse().unwrap();
        let at = name.at(&node);
        assert!(at.url().starts_with("ws://10.0.0.1:7401/ws/relay/0707"), "{at}");
        assert_eq!(at.to_string().parse::<Address>(), Ok(at.clone()));
        assert_eq!(name_in(&at).map(|name| name.id()), Some([7; 16]));
        assert!(is_relayed(&at) && !is_relayed(&node) && !is_relayed(&name.waits_at(&node)));
        let queried: Address = "wss://example.org/x/ws?y".parse().unwrap();
        assert!(name.at(&queried).url().starts_with("wss://example.org:443/x/ws/relay/0707"));
        for text in ["", "07", &"g".repeat(64), &"é".repeat(32), &"0".repeat(66)] {
            assert!(text.parse::<Name>().is_err(), "{text}");
        }
    }
}
