//! The listener's certificate and key.

use std::path::PathBuf;
use std::sync::Arc;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{Error, RootCertStore, ServerConfig};

use super::files::{Load, Pem};
use super::{TlsError, provider, reasons};

#[derive(Debug)]
pub(super) struct Identity {
    pub(super) path: PathBuf,
    /// Starts with the node's own certificate.
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) config: Arc<ServerConfig>,
}

impl Identity {
    pub(super) fn parse(certificate: &Pem, key: &Pem, load: Load) -> Result<Self, TlsError> {
        let chain = certificate.certificates()?;
        let text = key.text();
        let private = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| {
            key.error(match error {
                _ if text.contains("ENCRYPTED") => "the key has a passphrase: remove it with `openssl pkey`",
                pem::Error::NoItemsFound => "it has no private key: expected PEM (BEGIN PRIVATE KEY)",
                _ => "its PEM is truncated or damaged",
            })
        })?;
        let config = ServerConfig::builder_with_provider(provider().map_err(|why| key.error(why))?)
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain.clone(), private));
        let mut config = config.map_err(|error| match error {
            Error::InconsistentKeys(_) => key.error(format!(
                "the key does not match the first certificate in {}, which must be the node's own",
                certificate.path.display()
            )),
            Error::InvalidCertificate(why) => certificate.error(reasons::describe(&why)),
            _ => key.error("unsupported key: use ECDSA P-256 or P-384, Ed25519, or RSA of 2048 to 4096 bits"),
        })?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec(), b"http/1.0".to_vec()];
        // At the start there is no better one, and the seat can still dial its peers and vote.
        if load == Load::Reload {
            check_dates(&chain[0]).map_err(|why| certificate.error(why))?;
        }
        Ok(Self { path: certificate.path.clone(), chain, config: Arc::new(config) })
    }

    pub(super) fn covers(&self, host: &str) -> bool {
        match (ParsedCertificate::try_from(&self.chain[0]), ServerName::try_from(host)) {
            (Ok(certificate), Ok(name)) => verify_server_name(&certificate, &name).is_ok(),
            _ => false,
        }
    }
}

/// Verification checks the dates before it looks for an issuer, so this needs no roots.
fn check_dates(certificate: &CertificateDer<'_>) -> Result<(), &'static str> {
    let verified = ParsedCertificate::try_from(certificate).and_then(|parsed| {
        verify_server_cert_signed_by_trust_anchor(&parsed, &RootCertStore::empty(), &[], UnixTime::now(), &[])
    });
    match verified {
        Err(Error::InvalidCertificate(error)) => reasons::date_problem(&error).map_or(Ok(()), Err),
        _ => Ok(()),
    }
}
