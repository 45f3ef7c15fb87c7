//! PEM files that are reloaded when they change.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use paxoskv_links::runtime::spawn;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use super::TlsError;
use crate::native::capacity::lock;

/// How often the files are read. Comparing contents also notices a swapped symbolic link, as in Kubernetes.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// Forces all files to be reloaded. It is global, like the signal that triggers it.
pub(super) static RELOAD: Notify = Notify::const_new();

/// The size limit of a file, in MiB. A bundle of all public authorities takes a quarter of one.
const MAX_MIB: u64 = 4;

/// A chain that is joined from several files can have one in the middle.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// What surrounds the label in the last line of a PEM section.
const END: &str = "-----END ";
const DASHES: &str = "-----";

/// A file and its contents.
#[derive(PartialEq, Eq)]
pub(super) struct Pem {
    pub(super) path: PathBuf,
    pub(super) bytes: Vec<u8>,
}

impl Pem {
    fn read(path: &Path) -> Result<Self, TlsError> {
        let mut pem = Self { path: path.to_owned(), bytes: Vec::new() };
        match File::open(path).and_then(|file| file.take(MAX_MIB << 20).read_to_end(&mut pem.bytes)) {
            Ok(size) if (size as u64) < MAX_MIB << 20 => Ok(pem),
            Ok(_) => Err(pem.error(format!("expected a PEM file of less than {MAX_MIB} MiB"))),
            Err(error) => Err(pem.error(error)),
        }
    }

    pub(super) fn error(&self, reason: impl std::fmt::Display) -> TlsError {
        TlsError(format!("cannot use {} for TLS: {reason}", self.path.display()))
    }

    /// The contents with each marker at the start of a line. The parser silently skips a section that is indented,
    /// follows a byte order mark, or was appended to a file without a final newline.
    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        for line in encoding_rs::UTF_8.decode(&self.bytes).0.split(['\n', '\r']) {
            let mut line = line.trim_matches(|c: char| c.is_whitespace() || c == BYTE_ORDER_MARK);
            // A marker after any other text, such as `#`, stays a comment.
            if let Some((label, rest)) = line.strip_prefix(END).and_then(|rest| rest.split_once(DASHES)) {
                text.extend([END, label, DASHES, "\n"]);
                line = rest.trim_start().trim_start_matches(BYTE_ORDER_MARK);
            }
            text.extend([line, "\n"]);
        }
        text
    }

    /// Returns at least one certificate.
    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        match CertificateDer::pem_slice_iter(self.text().as_bytes()).collect::<Result<Vec<_>, _>>() {
            Ok(all) if all.is_empty() => {
                Err(self.error("it has no certificate: expected PEM (BEGIN CERTIFICATE)"))
            }
            Ok(all) => Ok(all),
            Err(_) => Err(self.error("its PEM is truncated or damaged")),
        }
    }
}

/// Whether files are read for the first time, or to replace a value that works.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Load {
    First,
    Reload,
}

/// Receives the files in the order of their paths.
type Parse<T> = fn(&[Pem], Load) -> Result<T, TlsError>;

/// The latest valid contents of some files.
#[derive(Debug)]
pub(super) struct Reloaded<T> {
    value: Mutex<Arc<T>>,
    failure: Mutex<Option<TlsError>>,
}

impl<T: Send + Sync + 'static> Reloaded<T> {
    /// Loads the files, and follows their changes until the result is dropped.
    pub(super) async fn load(paths: Vec<PathBuf>, parse: Parse<T>) -> Result<Arc<Self>, TlsError> {
        let files = read(paths.clone()).await?;
        let value = Mutex::new(Arc::new(parse(&files, Load::First)?));
        let loaded = Arc::new(Self { value, failure: Mutex::default() });
        // A pipe can be read only once.
        if paths.iter().all(|path| path.is_file()) {
            spawn(Self::follow(Arc::downgrade(&loaded), paths, files, parse));
        }
        Ok(loaded)
    }

    pub(super) fn get(&self) -> Arc<T> {
        Arc::clone(&lock(&self.value))
    }

    /// Why the files' present contents cannot be used.
    pub(super) fn failure(&self) -> Option<TlsError> {
        lock(&self.failure).clone()
    }

    async fn follow(loaded: Weak<Self>, paths: Vec<PathBuf>, mut in_use: Vec<Pem>, parse: Parse<T>) {
        let (mut logged, mut forced) = (None, RELOAD.notified());
        loop {
            let is_forced = tokio::time::timeout(INTERVAL, forced).await.is_ok();
            forced = RELOAD.notified();
            let Some(loaded) = loaded.upgrade() else { return };
            let reloaded = read(paths.clone()).await.and_then(|files| {
                if is_forced || files != in_use {
                    let value = Arc::new(parse(&files, Load::Reload)?);
                    *lock(&loaded.value) = value;
                    info!("reloaded {}", paths[0].display());
                    in_use = files;
                }
                Ok(())
            });
            let failure = reloaded.err();
            lock(&loaded.failure).clone_from(&failure);
            if let Some(error) = failure.as_ref().filter(|_| is_forced || failure != logged) {
                warn!("keeping the previous certificate: {error}");
            }
            logged = failure;
        }
    }
}

async fn read(paths: Vec<PathBuf>) -> Result<Vec<Pem>, TlsError> {
    let files = spawn_blocking(move || paths.iter().map(|path| Pem::read(path)).collect()).await;
    files.map_err(|error| TlsError(format!("cannot read the TLS files: {error}")))?
}
