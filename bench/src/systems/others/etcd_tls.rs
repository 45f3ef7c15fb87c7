//! Mutual TLS for etcd's clients and peers. All present one self-signed certificate, and trust only that.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use anyhow::Result;
use etcd_client::{Certificate, ConnectOptions, Identity, TlsOptions};

/// The certificate and its key, as PEM.
fn pair() -> Result<&'static [String; 2]> {
    static PAIR: LazyLock<Result<[String; 2], rcgen::Error>> = LazyLock::new(|| {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
        Ok([made.cert.pem(), made.signing_key.serialize_pem()])
    });
    Ok(PAIR.as_ref()?)
}

/// Writes the certificate and its key to `directory`, and returns a member's options.
pub(super) fn server_options(directory: &Path) -> Result<Vec<String>> {
    let paths = ["cert.pem", "key.pem"].map(|name| directory.join(name));
    paths.iter().zip(pair()?).try_for_each(|(path, pem)| fs::write(path, pem))?;
    let [certificate, key] = paths.each_ref().map(|path| path.display());
    let options = |side| {
        [
            format!("--{side}cert-file={certificate}"),
            format!("--{side}key-file={key}"),
            format!("--{side}trusted-ca-file={certificate}"),
            format!("--{side}client-cert-auth"),
        ]
    };
    Ok(["", "peer-"].map(options).concat())
}

pub(super) fn client_options() -> Result<ConnectOptions> {
    let [certificate, key] = pair()?;
    let tls = TlsOptions::new().ca_certificate(Certificate::from_pem(certificate));
    Ok(ConnectOptions::new().with_tls(tls.identity(Identity::from_pem(certificate, key))))
}
