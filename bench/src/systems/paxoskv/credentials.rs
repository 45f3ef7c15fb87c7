//! What the servers and clients of a cluster with a secret present.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use paxoskv::Secret;
use paxoskv::pass::Pass;

pub(super) struct Credentials {
    pub(super) secret: Secret,
    /// The binary's option that names the secret's file.
    pub(super) option: String,
    /// The access token of HTTP clients.
    pub(super) pass: String,
}

impl Credentials {
    /// Writes a new secret to a file in `directory`.
    pub(super) fn create(directory: &Path) -> Result<Self> {
        let (path, text) = (directory.join("secret"), format!("{:032x}", fastrand::u128(..)));
        File::options()
            .write(true)
            .create(true)
            .mode(0o600)
            .truncate(true)
            .open(&path)?
            .write_all(text.as_bytes())?;
        let secret = Secret::new(text.as_bytes())?;
        Ok(Self {
            option: format!("--secret-file={}", path.display()),
            pass: Pass::full().valid_for(Duration::from_secs(30 * 24 * 3600)).sign(&secret)?,
            secret,
        })
    }
}
