//! Certificates made with `openssl`, as in `docs/operations/network.md`.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::process::Command;

use tempfile::TempDir;

/// A certificate authority in a temporary directory.
pub struct Authority(TempDir);

/// The paths of a certificate and its private key.
pub struct Issued {
    /// The certificate.
    pub cert: String,
    /// The private key.
    pub key: String,
}

impl Default for Authority {
    fn default() -> Self {
        Self::new()
    }
}

impl Authority {
    /// Creates an authority with a new key.
    pub fn new() -> Self {
        let authority = Self(TempDir::new().unwrap());
        authority.request("ca", "");
        authority
    }

    /// The path of the certificate that clients trust.
    pub fn ca_file(&self) -> String {
        self.path("ca.pem")
    }

    /// Issues a certificate for `hosts`, such as `IP:127.0.0.1,DNS:localhost`. Reusing a name overwrites its files.
    pub fn issue(&self, name: &str, hosts: &str) -> Issued {
        let signed = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE";
        self.request(name, &format!("{signed} -addext subjectAltName={hosts}"))
    }

    /// Like [`issue`](Self::issue), but the certificate is its own authority.
    pub fn self_signed(&self, name: &str, hosts: &str) -> Issued {
        self.request(name, &format!("-addext subjectAltName={hosts}"))
    }

    /// Runs `openssl` in the authority's directory.
    pub fn openssl(&self, arguments: &str) {
        let output = Command::new("openssl").args(arguments.split_whitespace()).current_dir(&self.0).output();
        let output = output.expect("openssl is installed");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    fn request(&self, name: &str, options: &str) -> Issued {
        let new = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc";
        self.openssl(&format!("{new} -subj /CN={name} -out {name}.pem -keyout {name}.key {options}"));
        Issued { cert: self.path(&format!("{name}.pem")), key: self.path(&format!("{name}.key")) }
    }

    fn path(&self, file: &str) -> String {
        self.0.path().join(file).display().to_string()
    }
}
