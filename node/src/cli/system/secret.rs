//! The cluster's secret, from a file.

use std::path::Path;

use paxoskv::Secret;
use tracing::warn;

use crate::cli::failure::Failure;

/// How many bytes a secret should have.
const LEAST: usize = 16;

/// Reads the secret, if a file is named, and warns if it is weak.
pub(crate) async fn read(file: Option<&Path>) -> Result<Option<Secret>, Failure> {
    let Some(file) = file else { return Ok(None) };
    let (secret, weakness) = inspect(file).await?;
    if let Some(weakness) = weakness {
        warn!("the secret in {} {weakness}", file.display());
    }
    Ok(Some(secret))
}

/// Reads a secret, and says what is wrong with it, if it is easier to learn than it should be. The file can be a pipe that
/// somebody has yet to write to, so it is read on a thread of its own.
pub(crate) async fn inspect(file: &Path) -> Result<(Secret, Option<String>), Failure> {
    let (file, shown) = (file.to_path_buf(), file.display().to_string());
    let failed = |e: String| Failure::error(format!("cannot read the secret in {shown}: {e}"));
    let reading = tokio::task::spawn_blocking(move || Ok((std::fs::read(&file)?, others_can_read(&file))));
    let read: std::io::Result<_> = reading.await.map_err(|e| failed(e.to_string()))?;
    let (contents, others_can_read) = read.map_err(|e| failed(e.to_string()))?;
    let secret = Secret::new(&contents).map_err(|e| failed(e.to_string()))?;
    let weakness = weakness(&secret, others_can_read);
    Ok((secret, weakness))
}

/// What makes a secret easier to learn than it should be, and what to do.
fn weakness(secret: &Secret, others_can_read: bool) -> Option<String> {
    let short = secret.reveal().len() < LEAST;
    let short = short.then_some("is shorter than 16 bytes, and can be guessed: make one of 32 random bytes");
    let open = others_can_read.then_some("can be read by other users: chmod 600 prevents that");
    let all: Vec<&str> = short.into_iter().chain(open).collect();
    (!all.is_empty()).then(|| all.join("; it "))
}

/// Whether other users than the owner can read a file.
#[cfg(unix)]
pub(crate) fn others_can_read(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    // systemd gives a service its files by a list of users, which shows as rights of the group.
    let from_systemd =
        std::env::var_os("CREDENTIALS_DIRECTORY").is_some_and(|folder| file.starts_with(folder));
    let others = if from_systemd { 0o004 } else { 0o044 };
    std::fs::metadata(file).is_ok_and(|about| about.is_file() && about.permissions().mode() & others != 0)
}

#[cfg(not(unix))]
pub(crate) fn others_can_read(_: &Path) -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_that_is_short_or_not_private_is_warned_of() {
        let weakness = |bytes: &[u8], others| weakness(&Secret::new(bytes).expect("a secret"), others);
        assert_eq!(weakness(&[7; 16], false), None);
        let short = weakness(b"123456789012345\n", false).expect("it is short");
        assert!(short.contains("guessed") && !short.contains("chmod"), "{short}");
        let both = weakness(b"password", true).expect("it is weak");
        assert!(both.contains("guessed") && both.contains("chmod"), "{both}");
    }

    #[cfg(unix)]
    #[test]
    fn a_file_is_private_if_only_its_owner_can_read_it() {
        use std::os::unix::fs::PermissionsExt;
        let file = tempfile::NamedTempFile::new().expect("a file");
        for (mode, others) in [(0o600, false), (0o400, false), (0o640, true), (0o604, true)] {
            std::fs::set_permissions(file.path(), PermissionsExt::from_mode(mode)).expect("permissions");
            assert_eq!(others_can_read(file.path()), others, "{mode:o}");
        }
    }
}
