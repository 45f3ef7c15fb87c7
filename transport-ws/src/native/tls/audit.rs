//! Checks the listener's certificate as a client would, because its operator does not see the clients' errors.

use std::io;
use std::time::Duration;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{AlertDescription, CertificateError, Error, RootCertStore};
use webpki::EndEntityCert;

use super::identity::Identity;
use super::{provider, reasons};

type Certificate = CertificateDer<'static>;

fn verify(
    certificate: &Certificate,
    intermediates: &[Certificate],
    roots: &RootCertStore,
    at: UnixTime,
) -> Option<CertificateError> {
    let algorithms: &[&dyn SignatureVerificationAlgorithm] =
        provider().ok()?.signature_verification_algorithms.all;
    let verified = ParsedCertificate::try_from(certificate).and_then(|parsed| {
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, at, algorithms)
    });
    if let Err(Error::InvalidCertificate(error)) = verified { Some(error) } else { None }
}

/// The end of the validity period, in Unix seconds. webpki reveals it only in this error, and a second X.509 parser
/// would add a dozen crates.
fn not_after(certificate: &Certificate) -> Option<u64> {
    let never = UnixTime::since_unix_epoch(Duration::from_secs(u64::MAX));
    match verify(certificate, &[], &RootCertStore::empty(), never)? {
        CertificateError::ExpiredContext { not_after, .. } => Some(not_after.as_secs()),
        _ => None,
    }
}

/// The chain without the certificates at its end that a client with these roots ignores, such as a cross-signed root.
pub(super) fn needed<'a>(chain: &'a [Certificate], roots: &RootCertStore) -> &'a [Certificate] {
    let suffices = |end: &usize| verify(&chain[0], &chain[1..*end], roots, UnixTime::now()).is_none();
    (1..chain.len()).find(suffices).map_or(chain, |end| &chain[..end])
}

/// When the certificate or the first of its known issuers expires, in Unix seconds.
pub(super) fn expiry(chain: &[Certificate], authorities: &[Certificate]) -> Option<u64> {
    let (mut current, mut earliest) = (&chain[0], not_after(&chain[0])?);
    for _ in chain {
        let Ok(parsed) = EndEntityCert::try_from(current) else { break };
        let is_issuer = |other: &&Certificate| {
            EndEntityCert::try_from(*other).is_ok_and(|other| other.subject() == parsed.issuer())
        };
        // An authority may be listed both before and after its renewal.
        let issuers = chain.iter().chain(authorities).filter(is_issuer);
        let Some(issuer) = issuers.max_by_key(|issuer| not_after(issuer)) else { break };
        (current, earliest) = (issuer, earliest.min(not_after(issuer).unwrap_or(u64::MAX)));
    }
    Some(earliest)
}

/// Why clients reject a chain under any name. Without `roots`, they may trust an issuer that this node does not know.
pub(super) fn chain_problem(
    chain: &[Certificate],
    authorities: &[Certificate],
    roots: Option<&RootCertStore>,
) -> Option<&'static str> {
    let (now, certificate) = (UnixTime::now(), &chain[0]);
    let error = verify(certificate, &chain[1..], roots.unwrap_or(&RootCertStore::empty()), now);
    if let Some(why) =
        verify(certificate, &[], &RootCertStore::empty(), now).as_ref().and_then(reasons::date_problem)
    {
        return Some(why);
    }
    if expiry(chain, authorities).is_some_and(|at| at < now.as_secs()) {
        return Some("an issuer's certificate has expired: renew the chain");
    }
    if has_no_name(certificate) {
        return Some("the certificate has no subjectAltName: add the names by which clients connect");
    }
    let untrusted = "neither --ca-file nor the system trusts its issuer: add the intermediate certificates to \
                     --tls-cert, or the issuer to --ca-file";
    match error? {
        CertificateError::UnknownIssuer => roots.map(|_| untrusted),
        CertificateError::BadSignature => roots.map(|_| reasons::BAD_SIGNATURE),
        CertificateError::Other(other)
            if matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity)) =>
        {
            let is_self_signed =
                EndEntityCert::try_from(certificate).is_ok_and(|own| own.issuer() == own.subject());
            let is_trusted = authorities.contains(certificate) || roots.is_none() && is_self_signed;
            (!is_trusted).then_some(
                "the certificate is an authority's: issue it with CA:FALSE, or add it to --ca-file",
            )
        }
        error => Some(reasons::describe(&error)),
    }
}

fn has_no_name(certificate: &Certificate) -> bool {
    let (Ok(parsed), Ok(name)) =
        (ParsedCertificate::try_from(certificate), ServerName::try_from("name.invalid"))
    else {
        return false;
    };
    matches!(
        verify_server_name(&parsed, &name),
        Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })) if presented.is_empty()
    )
}

/// The names, and those of `hosts`, for which only the old certificate is valid.
pub(super) fn lost_names(old: &Identity, new: &Identity, hosts: &[String]) -> Vec<String> {
    let mut names = hosts.to_vec();
    if let Ok(parsed) = EndEntityCert::try_from(&old.chain[0]) {
        names.extend(parsed.valid_dns_names().map(str::to_owned).filter(|name| !hosts.contains(name)));
    }
    names.retain(|name| {
        let host = name.replace('*', "any");
        old.covers(&host) && !new.covers(&host)
    });
    names
}

/// Whether a chain leads to none of the roots, and lacks an intermediate certificate that an earlier one had. This
/// shows an incomplete renewal even if only the clients know the root.
pub(super) fn has_lost_intermediate(old: &[Certificate], new: &[Certificate], roots: &RootCertStore) -> bool {
    let [before, now] = [old, new]
        .map(|chain| chain.iter().filter_map(|one| EndEntityCert::try_from(one).ok()).collect::<Vec<_>>());
    let is_lost = |issuer: &EndEntityCert<'_>| {
        issuer.subject() != issuer.issuer()
            && now.iter().any(|one| one.issuer() == issuer.subject())
            && now.iter().all(|one| one.subject() != issuer.subject())
    };
    before.iter().any(is_lost) && verify(&new[0], &new[1..], roots, UnixTime::now()).is_some()
}

/// The reason that a client gave for ending a handshake, if it concerns the certificate.
pub(super) fn rejection(error: &io::Error) -> Option<&'static str> {
    let Error::AlertReceived(alert) = error.get_ref()?.downcast_ref::<Error>()? else { return None };
    match *alert {
        AlertDescription::UnknownCA => Some("it does not trust the issuer"),
        AlertDescription::DecryptError => {
            Some("it does not trust the issuer's key, or does not support its algorithm")
        }
        AlertDescription::CertificateExpired => {
            Some("by its clock, the certificate is outside its validity period")
        }
        AlertDescription::CertificateRevoked => Some("the certificate is revoked"),
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateUnknown => {
            Some("check its issuer, and the name by which the client connects")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;

    fn authority(name: &str, until: i32) -> CertificateParams {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.not_after = date_time_ymd(until, 1, 1);
        params
    }

    #[test]
    fn an_expired_cross_signed_root_counts_only_if_it_is_needed() {
        let [old_key, new_key, key] = [(); 3].map(|()| KeyPair::generate().unwrap());
        let (old, new) = (authority("old", 4000), authority("new", 4000));
        let crossed = authority("new", 2001).signed_by(&new_key, &Issuer::from_params(&old, &old_key));
        let leaf = CertificateParams::new(["localhost".to_owned()]).unwrap();
        let leaf = leaf.signed_by(&key, &Issuer::from_params(&new, &new_key));
        let chain = [leaf, crossed].map(|signed| signed.unwrap().der().clone());
        for (root, is_valid) in [(new.self_signed(&new_key), true), (old.self_signed(&old_key), false)] {
            let mut roots = RootCertStore::empty();
            roots.add(root.unwrap().der().clone()).unwrap();
            let chain = needed(&chain, &roots);
            assert_eq!(chain_problem(chain, &[], Some(&roots)).is_none(), is_valid);
            assert_eq!(expiry(chain, &[]).unwrap() > UnixTime::now().as_secs(), is_valid);
        }
    }
}
