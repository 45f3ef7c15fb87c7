//! The implementation of ChaCha20-Poly1305 that Noise uses: that of the TLS library if there is one, or else snow's.

use snow::types::Cipher;

#[cfg(all(not(target_family = "wasm"), any(feature = "ring", feature = "aws-lc-rs")))]
mod native;

pub(crate) fn chacha20_poly1305() -> Option<Box<dyn Cipher>> {
    cfg_select! {
        all(not(target_family = "wasm"), any(feature = "ring", feature = "aws-lc-rs")) => {
            Some(Box::<native::ChaChaPoly>::default())
        }
        _ => {
            use snow::resolvers::{CryptoResolver, DefaultResolver};
            DefaultResolver.resolve_cipher(&snow::params::CipherChoice::ChaChaPoly)
        }
    }
}
