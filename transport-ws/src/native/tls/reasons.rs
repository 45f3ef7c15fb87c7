//! Why a certificate is rejected, and what to do. rustls displays most reasons as the names of its variants.

use rustls::CertificateError;

/// The libraries report a short RSA key like a wrong one.
pub(super) const BAD_SIGNATURE: &str = "the certificate is not trusted: neither --ca-file nor the system trusts its \
    issuer's key, or that is RSA below 2048 bits; give the issuer's current certificate with --ca-file";

const UNSUPPORTED_SIGNATURE: &str = "an issuer signs with an algorithm that this build does not support, such as \
    Ed448, SHA-1 or P-521: have the chain signed with P-256, P-384 or RSA and SHA-256 or SHA-384, or with Ed25519";

const UNKNOWN: &str = "the certificate chain is invalid: examine it with `openssl verify -x509_strict`";

pub(super) fn describe(error: &CertificateError) -> &'static str {
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "the certificate or an issuer's has expired: renew it, or check this machine's clock"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => UNSUPPORTED_SIGNATURE,
        CertificateError::BadSignature => BAD_SIGNATURE,
        CertificateError::BadEncoding => "a certificate is damaged: copy or issue it again",
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "the certificate is not valid for a server: add serverAuth to its extendedKeyUsage and its issuers'"
        }
        CertificateError::Other(other) => other.0.downcast_ref().map_or(UNKNOWN, describe_webpki),
        _ => date_problem(error).unwrap_or(UNKNOWN),
    }
}

/// Describes an error about the validity period, without the current time, so that repeats can be recognised.
pub(super) fn date_problem(error: &CertificateError) -> Option<&'static str> {
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            Some("the certificate has expired: renew it")
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            Some("the certificate is not valid yet: check the clocks")
        }
        _ => None,
    }
}

fn describe_webpki(error: &webpki::Error) -> &'static str {
    match error {
        webpki::Error::UnsupportedCertVersion => "expected an X.509 v3 certificate with a subjectAltName",
        webpki::Error::UnsupportedCriticalExtension => {
            "a certificate has an unsupported critical extension: issue it without, or as non-critical"
        }
        webpki::Error::EndEntityUsedAsCa => {
            "an issuer is not an authority: issue its certificate with CA:TRUE"
        }
        webpki::Error::PathLenConstraintViolated => {
            "the chain is longer than an issuer's pathlen allows: use fewer intermediate authorities"
        }
        webpki::Error::NameConstraintViolation => {
            "an issuer's nameConstraints forbid a name in the certificate: remove that name, or use another issuer"
        }
        _ => UNKNOWN,
    }
}
