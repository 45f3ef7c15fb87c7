//! Client TLS for `wss://`. Server TLS needs a proxy; links with a secret are encrypted even without TLS.

use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::TlsConnector;

use super::config::WsConfig;

/// Creates a connector that trusts the configured roots and the system's, or those in `SSL_CERT_FILE` if it is set.
///
/// # Errors
///
/// Returns a human-readable message if there are no root certificates or TLS cannot be set up.
pub(super) async fn connector(config: &WsConfig) -> Result<TlsConnector, String> {
    let extra = config.extra_roots.clone();
    // Loading certificates does blocking file I/O.
    let found = tokio::task::spawn_blocking(move || {
        let native = rustls_native_certs::load_native_certs();
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(native.certs);
        roots.add_parsable_certificates(extra.into_iter().map(CertificateDer::from));
        (roots, native.errors)
    });
    let (roots, errors) = found.await.map_err(|error| format!("cannot read the certificates: {error}"))?;
    if roots.is_empty() {
        let why = errors.first().map(|error| format!(" ({error})")).unwrap_or_default();
        return Err(format!("no root certificates found{why}: install ca-certificates or set SSL_CERT_FILE"));
    }
    // Choose the provider explicitly: rustls panics if a process has several and no default.
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| format!("cannot set up TLS: {error}"))?
        .with_root_certificates(roots)
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}
