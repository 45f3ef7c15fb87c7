//! The cluster secret, key derivation and constant-time proofs.

use std::fmt;
use std::sync::Arc;

use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

/// The length in bytes of the shortest secret that a new cluster accepts.
const MIN_LEN: usize = 16;

/// The secret shared by all members of a cluster. Its `Debug` output is redacted.
///
/// No key stretching is applied, so use random data, such as 32 bytes from the operating system, and not a password.
///
/// ```
/// use paxoskv_links::Secret;
/// let secret = Secret::new(b"0123456789abcdef\n")?;
/// assert_eq!(secret, Secret::new(b"0123456789abcdef")?);
/// assert_eq!(format!("{secret:?}"), "Secret(…)");
/// assert!(Secret::new(b"\n").is_err());
/// # Ok::<(), paxoskv_links::BadSecret>(())
/// ```
#[derive(Clone)]
pub struct Secret {
    own: Arc<[u8]>,
    /// A second accepted secret, used during rotation.
    other: Option<Arc<[u8]>>,
}

/// The error returned for an empty secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the cluster secret is empty: put 32 random bytes in the secret file, or omit the secret")]
pub struct BadSecret;

impl Secret {
    /// Creates a secret from the contents of a file, ignoring the trailing line endings that editors add.
    ///
    /// # Errors
    ///
    /// Returns [`BadSecret`] if the remainder is empty.
    pub fn new(contents: &[u8]) -> Result<Self, BadSecret> {
        let end = contents.iter().rposition(|byte| !matches!(byte, b'\n' | b'\r')).ok_or(BadSecret)?;
        Ok(Self { own: contents[..=end].into(), other: None })
    }

    /// Returns a secret that still presents `self`, but also accepts `other` from peers.
    ///
    /// This allows rotation without downtime: first make every node accept the new secret, then make every node present
    /// it, and finally stop accepting the old one.
    ///
    /// ```
    /// # use paxoskv_links::Secret;
    /// let (old, new) = (Secret::new(b"0123456789abcdef")?, Secret::new(b"fedcba9876543210")?);
    /// let both = old.clone().accepting(&new);
    /// assert_eq!(both, old);
    /// assert!(both.accepted().eq([old, new]));
    /// # Ok::<(), paxoskv_links::BadSecret>(())
    /// ```
    #[must_use]
    pub fn accepting(self, other: &Self) -> Self {
        Self { own: self.own, other: Some(Arc::clone(&other.own)) }
    }

    /// Returns the secrets accepted from peers: this one, then the second one if set.
    pub fn accepted(&self) -> impl Iterator<Item = Self> {
        let all = [Some(&self.own), self.other.as_ref()].into_iter().flatten();
        all.map(|own| Self { own: Arc::clone(own), other: None })
    }

    /// Returns whether any accepted secret has fewer than 16 bytes. A node then refuses to create a cluster.
    #[must_use]
    pub fn is_weak(&self) -> bool {
        self.accepted().any(|secret| secret.own.len() < MIN_LEN)
    }

    /// Returns the raw secret, for use in a ticket. Any process that has these bytes can join the cluster.
    #[must_use]
    pub fn reveal(&self) -> &[u8] {
        &self.own
    }

    /// Derives a key for `purpose`. Keys for different purposes are independent.
    ///
    /// No purpose may be a prefix of another, so each must end with a zero byte.
    #[must_use]
    pub fn key(&self, purpose: &'static [u8]) -> [u8; 32] {
        debug_assert!(purpose.ends_with(b"\0"), "a purpose must end with a zero byte");
        let mut hash = Sha256::new();
        hash.update(purpose);
        hash.update(&self.own);
        hash.finalize().into()
    }
}

/// Compares the presented secrets only, in constant time for a given length.
impl PartialEq for Secret {
    fn eq(&self, other: &Self) -> bool {
        self.own.ct_eq(&other.own).into()
    }
}

impl Eq for Secret {}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// An authentication tag that only a holder of the secret can compute.
///
/// Proofs are compared in constant time. A comparison that stops at the first wrong byte leaks how much of a guess is
/// correct, which lets an attacker guess byte by byte. This type therefore does not implement `PartialEq`, `Ord` or
/// `Hash`, and cannot be a map key:
///
/// ```
/// # use paxoskv_links::secret::Proof;
/// let (proof, other) = (Proof::new([7; 16]), Proof::new([8; 16]));
/// assert!(proof.matches(&[7; 16]) && !proof.matches(other.as_bytes()));
/// ```
///
/// ```compile_fail,E0369
/// # use paxoskv_links::secret::Proof;
/// let (proof, other) = (Proof::new([7; 16]), Proof::new([8; 16]));
/// assert!(proof != other);
/// ```
#[derive(Clone, Copy)]
pub struct Proof<const N: usize>([u8; N]);

impl<const N: usize> Proof<N> {
    /// Wraps `bytes` as a proof.
    #[must_use]
    pub fn new(bytes: [u8; N]) -> Self {
        Self(bytes)
    }

    /// Returns `true` if `shown` equals this proof. The running time depends only on the length of `shown`.
    #[must_use]
    pub fn matches(&self, shown: &[u8]) -> bool {
        self.0.as_slice().ct_eq(shown).into()
    }

    /// Returns the bytes to send to the peer.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8; N] {
        &self.0
    }
}

impl<const N: usize> fmt::Debug for Proof<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Proof(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(bytes: &[u8]) -> Secret {
        Secret::new(bytes).unwrap()
    }

    #[test]
    fn line_ends_at_the_end_do_not_count_and_all_else_does() {
        assert_eq!(secret(b"abc"), secret(b"abc\r\n\n"));
        assert_ne!(secret(b"abc"), secret(b"abc "));
        assert_ne!(secret(b"abc"), secret(b"\nabc"));
        assert_ne!(secret(b"abc"), secret(b"abd"));
        assert_eq!(secret(b"abc\n").reveal(), b"abc");
    }

    #[test]
    fn an_empty_secret_is_rejected() {
        assert_eq!(Secret::new(b""), Err(BadSecret));
        assert_eq!(Secret::new(b"\r\n\n"), Err(BadSecret));
    }

    #[test]
    fn a_short_first_or_second_secret_is_weak() {
        let (short, long) = (secret(b"123456789012345\n"), secret(&[7; 16]));
        assert!(short.is_weak() && !long.is_weak());
        assert!(long.accepting(&short).is_weak());
    }

    #[test]
    fn neither_a_secret_nor_a_proof_is_shown() {
        assert_eq!(format!("{:?} {:?}", secret(b"hunter2"), Proof::new([7; 2])), "Secret(…) Proof(…)");
    }

    #[test]
    fn each_purpose_and_each_secret_has_a_key_of_its_own() {
        let key = secret(b"a").key(b"one\0");
        assert_eq!(key, secret(b"a\n").key(b"one\0"));
        assert_ne!(key, secret(b"a").key(b"two\0"));
        assert_ne!(key, secret(b"b").key(b"one\0"));
    }

    /// Checks that every bit matters. Timing is not tested.
    #[test]
    fn a_proof_that_is_wrong_in_any_bit_or_of_another_length_does_not_match() {
        let bytes: [u8; 16] = *b"0123456789abcdef";
        let proof = Proof::new(bytes);
        assert!(proof.matches(&bytes));
        for bit in 0..8 * bytes.len() {
            let mut wrong = bytes;
            wrong[bit / 8] ^= 1 << (bit % 8);
            assert!(!proof.matches(&wrong), "bit {bit}");
        }
        for length in 0..bytes.len() {
            assert!(!proof.matches(&bytes[..length]), "{length} bytes");
        }
        assert!(!proof.matches(&[bytes.as_slice(), b"g"].concat()));
    }
}
