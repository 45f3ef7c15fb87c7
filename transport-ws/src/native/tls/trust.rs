//! Verification of other nodes' certificates.

use std::io;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio_rustls::TlsConnector;

use super::{provider, reasons};

/// Loads the system's root certificates, or those in `SSL_CERT_FILE` if it is set.
pub(in crate::native) async fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    if let Ok(found) = tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await {
        found.errors.iter().for_each(|error| tracing::warn!("cannot load root certificates: {error}"));
        roots.add_parsable_certificates(found.certs);
    }
    roots
}

/// Creates a connector that trusts `roots` and the `configured` certificates. It also accepts a certificate for
/// `shared_name`.
pub(in crate::native) fn connector(
    mut roots: RootCertStore,
    configured: Vec<CertificateDer<'static>>,
    shared_name: Option<&str>,
) -> Result<TlsConnector, String> {
    roots.add_parsable_certificates(configured.iter().cloned());
    let standard =
        WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider()?).build().map_err(
            |_| "no root certificates found: use --ca-file, install ca-certificates or set SSL_CERT_FILE",
        )?;
    let shared_name = shared_name.and_then(|name| ServerName::try_from(name.to_owned()).ok());
    let config = ClientConfig::builder_with_provider(provider()?)
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier { standard, configured, shared_name }))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Says what to do about a failed handshake. Returns `None` for a network failure.
pub(in crate::native) fn explain(error: &io::Error) -> Option<String> {
    Some(match error.get_ref()?.downcast_ref::<Error>()? {
        Error::InvalidMessage(_) => {
            "the node does not use TLS: connect with ws://, or start it with --tls-cert and --tls-key".into()
        }
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "the certificate is not trusted: give its issuer's certificate with --ca-file".into()
        }
        Error::InvalidCertificate(why @ CertificateError::NotValidForNameContext { .. }) => {
            format!("{why}: connect by a name in its subjectAltName")
        }
        Error::InvalidCertificate(why) => {
            tracing::debug!(%why, "rejected a certificate");
            reasons::describe(why).into()
        }
        Error::AlertReceived(alert) => format!(
            "the node ended the TLS handshake with alert {}: check its log, and any proxy in front of it",
            u8::from(*alert)
        ),
        Error::PeerIncompatible(_) => {
            "the node supports no common TLS version or cipher: enable TLS 1.3".into()
        }
        error => {
            tracing::debug!(%error, "a TLS handshake failed");
            "the TLS handshake failed: check any proxy in front of the node, or enable debug logs for the cause".into()
        }
    })
}

/// The standard verifier, except that a server may present a configured certificate that is marked as an authority.
/// `openssl req -x509` marks self-signed certificates so, and curl and browsers accept them.
#[derive(Debug)]
struct Verifier {
    standard: Arc<WebPkiServerVerifier>,
    configured: Vec<CertificateDer<'static>>,
    shared_name: Option<ServerName<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate);
        let has = |name: &&ServerName<'_>| {
            parsed.as_ref().is_ok_and(|parsed| verify_server_name(parsed, name).is_ok())
        };
        let name = self.shared_name.as_ref().filter(has).unwrap_or(name);
        match self.standard.verify_server_cert(certificate, intermediates, name, ocsp, now) {
            // The dates have been checked by this point, but the name has not.
            Err(Error::InvalidCertificate(CertificateError::Other(other)))
                if matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity)) =>
            {
                if !self.configured.iter().any(|trusted| trusted.as_ref() == certificate.as_ref()) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verify_server_name(&parsed?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rustls::{AlertDescription, PeerIncompatible, PeerMisbehaved};

    use super::*;

    #[test]
    fn explanations_name_no_enum_variants() {
        for (error, variant) in [
            (Error::AlertReceived(AlertDescription::HandshakeFailure), "HandshakeFailure"),
            (CertificateError::BadEncoding.into(), "BadEncoding"),
            (PeerIncompatible::Tls12NotOffered.into(), "Tls12NotOffered"),
            (PeerMisbehaved::MissingKeyShare.into(), "MissingKeyShare"),
        ] {
            let text = explain(&io::Error::other(error)).unwrap();
            assert!(!text.contains(variant), "{text}");
        }
    }
}
