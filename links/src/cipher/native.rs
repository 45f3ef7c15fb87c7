//! ChaCha20-Poly1305 from aws-lc-rs or ring, which have the same interface.

use aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
#[cfg(feature = "aws-lc-rs")]
use aws_lc_rs::aead;
#[cfg(not(feature = "aws-lc-rs"))]
use ring::aead;
use snow::Error;
use snow::types::Cipher;

/// `None` until snow sets the key.
#[derive(Default)]
pub(super) struct ChaChaPoly(Option<LessSafeKey>);

/// Four zero bytes, then the counter in little-endian order (Noise §12.3).
fn nonce(counter: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[4..].copy_from_slice(&counter.to_le_bytes());
    Nonce::assume_unique_for_key(bytes)
}

impl Cipher for ChaChaPoly {
    fn name(&self) -> &'static str {
        "ChaChaPoly"
    }

    fn set(&mut self, key: &[u8; 32]) {
        self.0 = UnboundKey::new(&CHACHA20_POLY1305, key).ok().map(LessSafeKey::new);
    }

    #[allow(clippy::expect_used, reason = "the trait has no error, and `out` must not be sent unencrypted")]
    fn encrypt(&self, counter: u64, aad: &[u8], plaintext: &[u8], out: &mut [u8]) -> usize {
        let (text, rest) = out.split_at_mut(plaintext.len());
        text.copy_from_slice(plaintext);
        let seal =
            |key: &LessSafeKey| key.seal_in_place_separate_tag(nonce(counter), Aad::from(aad), text).ok();
        let tag = self.0.as_ref().and_then(seal).expect("snow sets a key first, and limits the length");
        let tag = tag.as_ref();
        rest[..tag.len()].copy_from_slice(tag);
        plaintext.len() + tag.len()
    }

    /// Decrypts in place, so `out` needs space for the tag too.
    fn decrypt(&self, counter: u64, aad: &[u8], ciphertext: &[u8], out: &mut [u8]) -> Result<usize, Error> {
        let (key, out) = self.0.as_ref().zip(out.get_mut(..ciphertext.len())).ok_or(Error::Input)?;
        out.copy_from_slice(ciphertext);
        let plaintext = key.open_in_place(nonce(counter), Aad::from(aad), out).map_err(|_| Error::Decrypt)?;
        Ok(plaintext.len())
    }
}

#[cfg(test)]
mod tests {
    use snow::params::CipherChoice;
    use snow::resolvers::{CryptoResolver, DefaultResolver};

    use super::*;

    #[test]
    fn produces_the_bytes_of_the_pure_rust_cipher() {
        let (mut native, mut pure) =
            (ChaChaPoly::default(), DefaultResolver.resolve_cipher(&CipherChoice::ChaChaPoly).unwrap());
        let key = std::array::from_fn(|n| n as u8);
        native.set(&key);
        pure.set(&key);
        for (counter, aad) in
            [(0, &b""[..]), (1, b"hash"), (0x0102_0304_0506_0708, b""), (u64::MAX - 1, b"hash")]
        {
            for length in (0..600).chain([65_519]) {
                let plaintext: Vec<u8> = (0..length).map(|n| n as u8).collect();
                let [mut ours, mut theirs, mut opened] = [(); 3].map(|()| vec![0; length + 16]);
                assert_eq!(native.encrypt(counter, aad, &plaintext, &mut ours), length + 16);
                pure.encrypt(counter, aad, &plaintext, &mut theirs);
                assert_eq!(ours, theirs);
                assert_eq!(native.decrypt(counter, aad, &theirs, &mut opened), Ok(length));
                assert_eq!(opened[..length], plaintext);
                theirs[length / 2] ^= 1;
                assert_eq!(native.decrypt(counter, aad, &theirs, &mut opened), Err(Error::Decrypt));
            }
        }
    }
}
