//! Persists a node's libp2p key pair and system-assigned port next to its store, so that the addresses that peers
//! remember stay valid across restarts.

use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write};
use std::path::Path;

use paxoskv_transport_libp2p::Identity;

use super::start_error::StartError;

/// File names within the data directory.
const FILE: &str = "libp2p.key";
const PORT: &str = "libp2p.port";

/// Loads the identity from `folder`. If there is none, generates one and saves it, readable only by its owner.
pub(crate) fn kept_in(folder: &Path) -> Result<Identity, StartError> {
    let path = folder.join(FILE);
    let failed = |reason: String| StartError::Identity { path: path.clone(), reason };
    match fs::read(&path) {
        Ok(bytes) => Identity::from_bytes(&bytes).map_err(|error| failed(error.to_string())),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let identity = Identity::generate();
            write(&path, &identity.to_bytes()).map_err(|error| failed(error.to_string()))?;
            Ok(identity)
        }
        Err(error) => Err(failed(error.to_string())),
    }
}

/// Reads the port saved by the previous run, if any.
pub(crate) fn port_kept_in(folder: &Path) -> Option<u16> {
    fs::read_to_string(folder.join(PORT)).ok()?.trim().parse().ok()
}

/// Saves the TCP port for the next start. A failure is only logged.
pub(crate) fn keep_port(folder: &Path, port: u16) {
    if port_kept_in(folder) != Some(port)
        && let Err(error) = write(&folder.join(PORT), format!("{port}\n").as_bytes())
    {
        tracing::warn!(%error, "cannot save the libp2p port for the next start");
    }
}

/// Writes a file atomically, through a temporary file and a rename. The store's lock excludes other processes.
fn write(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let unfinished = path.with_extension("new");
    match fs::remove_file(&unfinished) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(&unfinished)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&unfinished, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_stays_the_same_and_only_its_owner_can_read_it() {
        let folder = tempfile::tempdir().unwrap();
        let first = kept_in(folder.path()).unwrap();
        assert_eq!(kept_in(folder.path()).unwrap().peer_id(), first.peer_id());
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = fs::metadata(folder.path().join(FILE)).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_saved_port_is_read_again() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(port_kept_in(folder.path()), None);
        keep_port(folder.path(), 8);
        assert_eq!(port_kept_in(folder.path()), Some(8));
        fs::write(folder.path().join(PORT), "garbage").unwrap();
        assert_eq!(port_kept_in(folder.path()), None);
    }

    #[test]
    fn a_file_without_a_key_pair_is_an_error_and_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(FILE), b"garbage").unwrap();
        let error = kept_in(folder.path()).unwrap_err().to_string();
        assert!(error.contains("libp2p.key") && error.contains("no key pair"), "{error}");
        assert_eq!(fs::read(folder.path().join(FILE)).unwrap(), b"garbage");
    }
}
