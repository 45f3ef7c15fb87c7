//! Reports the problems of the certificate in use. They can arise from a reload, or just from the passing of time.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use rustls::pki_types::{CertificateDer, UnixTime};
use tokio::time::sleep;
use tracing::{error, info, warn};

use super::files::{INTERVAL, Reloaded};
use super::identity::Identity;
use super::{audit, trust};
use crate::native::capacity::{ThrottledLog, lock};

const DAY: u64 = 24 * 60 * 60;

/// A certificate with fewer days left is logged daily.
const WARN_DAYS: u64 = 7;

const INCOMPLETE: &str = "it lacks an intermediate certificate that the previous file had: append that";

/// What is known about the listener's certificate. This is not a stable API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CertificateStatus {
    /// When the certificate or one of its issuers expires, in seconds since the Unix epoch.
    pub expiry: u64,
    /// Whether clients should accept it, and the files can be loaded again.
    pub is_valid: bool,
}

#[derive(Debug, Default)]
pub(super) struct Monitor {
    /// The certificate must be valid for one of these, if there are any.
    pub(super) hosts: Mutex<Vec<String>>,
    pub(super) status: Mutex<Option<CertificateStatus>>,
    /// Why the status is not valid.
    pub(super) problems: Mutex<Vec<String>>,
    rejections: ThrottledLog,
}

impl Monitor {
    /// Runs until it is dropped.
    pub(super) async fn run(
        &self,
        files: &Reloaded<Identity>,
        ca_file: Option<&Reloaded<Vec<CertificateDer<'static>>>>,
    ) {
        let (mut previous, mut logged, mut logged_days) = (files.get(), None, None);
        let (mut authorities, mut roots, mut system) = (Arc::default(), None, None);
        let mut complete = files.get();
        loop {
            if let Some(new) = ca_file.map(Reloaded::get).filter(|new| !Arc::ptr_eq(new, &authorities)) {
                roots.insert(trust::system_roots().await).add_parsable_certificates(new.iter().cloned());
                authorities = new;
            }
            let (identity, hosts) = (files.get(), lock(&self.hosts).clone());
            let path = identity.path.display();
            if !Arc::ptr_eq(&previous, &identity) {
                for name in audit::lost_names(&previous, &identity, &hosts) {
                    warn!(
                        "clients that connect to {name} will reject {path}: the new certificate lacks that name"
                    );
                }
                previous = Arc::clone(&identity);
            }
            if roots.is_none() && system.is_none() && identity.chain.len() > 1 {
                system = Some(trust::system_roots().await);
            }
            let trusted = roots.as_ref().or(system.as_ref());
            let chain = trusted.map_or(&identity.chain[..], |roots| audit::needed(&identity.chain, roots));
            let problem = audit::chain_problem(chain, &authorities, roots.as_ref());
            let is_incomplete = trusted
                .is_some_and(|roots| audit::has_lost_intermediate(&complete.chain, &identity.chain, roots));
            if !is_incomplete {
                complete = Arc::clone(&identity);
            }
            let problem = is_incomplete.then_some(INCOMPLETE).or(problem);
            let problem = problem.map(str::to_owned).or_else(|| name_problem(&identity, &hosts));
            let expiry = audit::expiry(chain, &authorities).unwrap_or(0);
            let failures = files.failure().into_iter().chain(ca_file.and_then(Reloaded::failure));
            let mut problems: Vec<_> =
                failures.map(|error| format!("keeping the previous certificate: {error}")).collect();
            problems.extend(problem.iter().map(|why| format!("clients will reject {path}: {why}")));
            *lock(&self.status) = Some(CertificateStatus { expiry, is_valid: problems.is_empty() });
            *lock(&self.problems) = problems;
            match &problem {
                _ if problem == logged => {}
                Some(why) => error!("clients will reject {path}: {why}"),
                None => info!("{path} is valid now"),
            }
            let days = expiry.checked_sub(UnixTime::now().as_secs()).map(|left| left / DAY + 1);
            if let Some(days) = days.filter(|left| *left <= WARN_DAYS && days != logged_days) {
                warn!("{path} or its issuer expires within {} hours: renew it", days * 24);
            }
            (logged, logged_days) = (problem, days);
            sleep(INTERVAL).await;
        }
    }

    /// Anyone can send an alert, so it does not affect the status.
    pub(super) fn log_rejection(&self, peer: SocketAddr, error: &io::Error) {
        if let Some(why) = audit::rejection(error) {
            self.rejections.warn(format_args!("the client at {} rejected the certificate: {why}", peer.ip()));
        }
    }
}

fn name_problem(identity: &Identity, hosts: &[String]) -> Option<String> {
    let first = hosts.first().filter(|_| !hosts.iter().any(|host| identity.covers(host)))?;
    Some(format!(
        "the certificate is not valid for {first}: add that to its subjectAltName, or give one of its names with \
         --allow-host"
    ))
}
