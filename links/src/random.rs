//! Secure random bytes from the operating system or the browser.

/// The length of a nonce, in bytes.
pub const NONCE_LEN: usize = 32;

/// A random number that is used once.
pub type Nonce = [u8; NONCE_LEN];

/// The error returned when the system's random number generator fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot generate random numbers: check the system's random number source")]
pub struct NoRandomness;

/// Returns `N` cryptographically secure random bytes.
///
/// # Errors
///
/// Returns [`NoRandomness`] if the system's random number generator fails.
pub fn random<const N: usize>() -> Result<[u8; N], NoRandomness> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| NoRandomness)?;
    Ok(bytes)
}
