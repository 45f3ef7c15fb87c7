//! Reads the cluster's secret from a file.

use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use paxoskv::Secret;

use super::text_file;
use super::warnings::warn;
use crate::failure::Failure;

/// Reads the secret, if a file is named, and warns if it is weak or has stray bytes.
pub(crate) async fn read(file: Option<&Path>) -> Result<Option<Secret>, Failure> {
    let Some(file) = file else { return Ok(None) };
    let (secret, weakness) = inspect(file).await?;
    if let Some(weakness) = weakness {
        warn(format!("the secret in {} {weakness}", file.display()));
    }
    Ok(Some(secret))
}

/// Returns the secret and a description of its problems, if any. Reads on a blocking thread, because the file may be a
/// pipe with no writer yet.
pub(crate) async fn inspect(file: &Path) -> Result<(Secret, Option<String>), Failure> {
    let (file, shown) = (file.to_path_buf(), file.display().to_string());
    let failed = |e: String| Failure::error(format!("cannot read the secret in {shown}: {e}"));
    let reading =
        tokio::task::spawn_blocking(move || Ok((text_file::read_bytes(&file)?, others_can_read(&file))));
    let read: std::io::Result<_> = reading.await.map_err(|e| failed(e.to_string()))?;
    let (contents, others_can_read) = read.map_err(|e| failed(e.to_string()))?;
    let secret = Secret::new(&contents).map_err(|e| failed(e.to_string()))?;
    let problems = [stray_bytes(&contents, &secret), weakness(&secret, others_can_read)];
    Ok((secret, problems.into_iter().flatten().reduce(|first, second| format!("{first}; it {second}"))))
}

/// Describes what an editor or a shell probably added. Removing it would lock out the peers that have the same file.
fn stray_bytes(contents: &[u8], secret: &Secret) -> Option<String> {
    let is_invisible = |c: char| c.is_whitespace() || ['\u{1a}', '\u{200b}'].contains(&c);
    let marked = Encoding::for_bom(contents).filter(|_| text_file::decode(contents).is_ok());
    let what = match str::from_utf8(secret.reveal()) {
        _ if marked.is_some_and(|(encoding, _)| encoding != UTF_8) => "is saved as UTF-16",
        _ if marked.is_some() => "starts with a byte order mark (BOM)",
        Ok(text) if text.contains('\0') => "has NUL bytes, like UTF-16",
        Ok(text) if text.starts_with("PAXOSKV:") => {
            return Some("looks like a ticket: use --ticket @FILE".into());
        }
        Ok(text) if text.trim_matches(is_invisible) != text => {
            "starts or ends with a space or an invisible character"
        }
        Ok(text) if text.contains('\r') => "has several lines with Windows line endings",
        // Random bytes can start or end with anything.
        _ => return None,
    };
    Some(format!("{what}, which makes it a different secret: all nodes and clients need the same bytes"))
}

/// Describes why a secret is weak, and how to fix it.
pub(crate) fn weakness(secret: &Secret, others_can_read: bool) -> Option<String> {
    let short =
        secret.is_weak().then_some("is shorter than 16 bytes and could be guessed: use 32 random bytes");
    let exposed = others_can_read.then_some("is readable by other users: run chmod 600 on the file");
    let all: Vec<&str> = short.into_iter().chain(exposed).collect();
    (!all.is_empty()).then(|| all.join("; it "))
}

/// Whether users other than the owner can read a file.
#[cfg(unix)]
pub(crate) fn others_can_read(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    // systemd grants access to credentials with an ACL, which shows up as group permissions.
    let from_systemd = std::env::var_os("CREDENTIALS_DIRECTORY").is_some_and(|dir| file.starts_with(dir));
    let others = if from_systemd { 0o004 } else { 0o044 };
    std::fs::metadata(file)
        .is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & others != 0)
}

#[cfg(not(unix))]
pub(crate) fn others_can_read(_: &Path) -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warns_about_short_or_readable_secrets() {
        let weakness = |bytes: &[u8], others| weakness(&Secret::new(bytes).expect("a secret"), others);
        assert_eq!(weakness(&[7; 16], false), None);
        let short = weakness(b"123456789012345\n", false).expect("it is short");
        assert!(short.contains("guessed") && !short.contains("chmod"), "{short}");
        let both = weakness(b"password", true).expect("it is weak");
        assert!(both.contains("guessed") && both.contains("chmod"), "{both}");
    }

    #[cfg(unix)]
    #[test]
    fn detects_group_and_world_readable_files() {
        use std::os::unix::fs::PermissionsExt;
        let file = tempfile::NamedTempFile::new().expect("a file");
        for (mode, others) in [(0o600, false), (0o400, false), (0o640, true), (0o604, true)] {
            std::fs::set_permissions(file.path(), PermissionsExt::from_mode(mode)).expect("permissions");
            assert_eq!(others_can_read(file.path()), others, "{mode:o}");
        }
    }
}
