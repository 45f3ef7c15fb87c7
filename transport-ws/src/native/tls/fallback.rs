//! The cryptography for TLS if no Cargo feature selects any.
//!
//! Cargo features only add. If this crate always enabled the ring provider of rustls, an application with aws-lc-rs
//! would have both, and rustls's default builders would panic there. Graviola needs no feature of rustls.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// The process's default provider, or else Graviola.
pub(super) fn provider() -> Result<Arc<CryptoProvider>, &'static str> {
    let provider = CryptoProvider::get_default().cloned().or_else(|| graviola().map(Arc::new));
    provider.ok_or(
        "no TLS provider for this CPU: enable the feature `ring` or `aws-lc-rs` of paxoskv-transport-ws",
    )
}

/// Checks the CPU first, because Graviola panics if an extension is missing.
fn graviola() -> Option<CryptoProvider> {
    cfg_select! {
        target_arch = "x86_64" => {
            use std::arch::is_x86_feature_detected as has;
            let has_arithmetic = has!("adx") && has!("bmi1") && has!("bmi2") && has!("avx") && has!("avx2");
            (has_arithmetic && has!("aes") && has!("pclmulqdq")).then(rustls_graviola::default_provider)
        }
        target_arch = "aarch64" => {
            use std::arch::is_aarch64_feature_detected as has;
            (has!("neon") && has!("aes") && has!("pmull") && has!("sha2")).then(rustls_graviola::default_provider)
        }
        _ => None,
    }
}
