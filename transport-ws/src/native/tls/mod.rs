//! TLS for the listener and for dialling `wss://`.

mod audit;
#[cfg(not(any(feature = "ring", feature = "aws-lc-rs")))]
mod fallback;
mod files;
mod identity;
mod monitor;
mod reasons;
pub(super) mod trust;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use tokio_rustls::TlsAcceptor;

use files::{Pem, Reloaded};
use identity::Identity;
pub use monitor::CertificateStatus;
use monitor::Monitor;

use super::capacity::lock;

/// The body of a TLS listener's response to a plain request. Dialers recognise it.
pub(super) const TLS_ONLY: &str = "this node uses TLS: connect with https:// or wss://\n";

/// The error returned when a certificate or key cannot be used. Its message names the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TlsError(String);

/// A node's certificate and the certificates that it trusts. The default has none, and trusts the system's roots.
///
/// The files are checked every second, and changes apply to new connections. An invalid change is logged and ignored.
/// Pass clones to [`WsTransport::with_tls`](super::WsTransport::with_tls) and to the [`Server`](super::Server).
#[derive(Clone, Debug, Default)]
pub struct Tls {
    identity: Option<Arc<Reloaded<Identity>>>,
    authorities: Option<Arc<Reloaded<Vec<CertificateDer<'static>>>>>,
    monitor: Arc<Monitor>,
    /// The DNS name that stands for all nodes, if there is one.
    shared_name: Option<String>,
}

impl Tls {
    /// How the reason in an `Unreachable` event starts if the TLS configuration of either side is at fault.
    pub const FAILURE: &str = "TLS with ";

    /// Sets the listener's certificate chain and private key, from PEM files.
    ///
    /// # Errors
    ///
    /// Returns an error if a file is unreadable or invalid, or if the key does not match the first certificate.
    pub async fn with_certificate(self, chain: PathBuf, key: PathBuf) -> Result<Self, TlsError> {
        let loaded =
            Reloaded::load(vec![chain, key], |files, load| Identity::parse(&files[0], &files[1], load));
        Ok(Self { identity: Some(loaded.await?), monitor: Arc::default(), ..self })
    }

    /// Trusts the certificates in a PEM file besides the system's. Without this, a node trusts its own chain instead.
    ///
    /// # Errors
    ///
    /// Returns an error if the file is unreadable or invalid.
    pub async fn with_ca_file(self, file: PathBuf) -> Result<Self, TlsError> {
        let loaded = Reloaded::load(vec![file], |files, _| parse_authorities(&files[0]));
        Ok(Self { authorities: Some(loaded.await?), ..self })
    }

    /// Accepts a certificate for `name`, which stands for all nodes, at any IP address. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn with_shared_name(self, name: &str) -> Self {
        Self { shared_name: Some(name.to_owned()), ..self }
    }

    pub(super) fn shared_name(&self) -> Option<&str> {
        self.shared_name.as_deref()
    }

    /// Returns `true` if the listener has a certificate.
    #[must_use]
    pub fn has_certificate(&self) -> bool {
        self.identity.is_some()
    }

    /// Reloads all TLS files of this process at once, and logs each result. This is not a stable API.
    #[doc(hidden)]
    pub fn reload_all() {
        files::RELOAD.notify_waiters();
    }

    /// Returns the result of the server's latest check of its certificate. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn certificate_status(&self) -> Option<CertificateStatus> {
        *lock(&self.monitor.status)
    }

    /// Returns why the certificate's status is not valid. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn problems(&self) -> Vec<String> {
        lock(&self.monitor.problems).clone()
    }

    /// Keeps checking the listener's certificate, if there is one.
    pub(super) async fn monitor(self) {
        if let Some(identity) = &self.identity {
            self.monitor.run(identity, self.authorities.as_deref()).await;
        }
    }

    /// Sets the names and IP addresses by which clients can reach the listener.
    pub(super) fn set_hosts(&self, hosts: Vec<String>) {
        *lock(&self.monitor.hosts) = hosts;
    }

    /// Logs a handshake that failed because of the listener's certificate.
    pub(super) fn log_rejection(&self, peer: SocketAddr, error: &io::Error) {
        self.monitor.log_rejection(peer, error);
    }

    /// Whether the listener's certificate is valid for a host name or IP address.
    pub(super) fn covers(&self, host: &str) -> bool {
        self.identity.as_ref().is_some_and(|identity| identity.get().covers(host))
    }

    pub(super) fn acceptor(&self) -> Option<TlsAcceptor> {
        self.identity.as_ref().map(|identity| Arc::clone(&identity.get().config).into())
    }

    pub(super) fn trusted(&self) -> Vec<CertificateDer<'static>> {
        match (&self.authorities, &self.identity) {
            (Some(authorities), _) => authorities.get().to_vec(),
            (None, Some(identity)) => identity.get().chain.clone(),
            (None, None) => Vec::new(),
        }
    }
}

fn parse_authorities(file: &Pem) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let all = file.certificates()?;
    match all.iter().position(|certificate| RootCertStore::empty().add(certificate.clone()).is_err()) {
        Some(index) => Err(file.error(format!("certificate {} in it is malformed", index + 1))),
        None => Ok(all),
    }
}

/// Chosen explicitly, because rustls panics if a process has several providers and no default.
#[allow(deprecated, reason = "newer versions of rustls deprecate ring, and would warn in applications")]
fn provider() -> Result<Arc<CryptoProvider>, &'static str> {
    cfg_select! {
        feature = "aws-lc-rs" => Ok(Arc::new(rustls::crypto::aws_lc_rs::default_provider())),
        feature = "ring" => Ok(Arc::new(rustls::crypto::ring::default_provider())),
        _ => fallback::provider(),
    }
}
