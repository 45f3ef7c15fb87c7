//! The store's file system interface, and its implementation for a local directory.

use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use paxoskv_core::storage::StorageError;

use super::names::UNFINISHED;
use super::shortage::Shortage;
use super::space::Space;

const LOCK: &str = "store.lock";

/// The alignment that direct I/O needs for offsets, lengths and buffers, in bytes.
pub(super) const BLOCK: usize = 4096;

/// A directory that holds a store's files.
pub(super) trait Disk: Send + Sync + 'static {
    /// A file's path, for error messages.
    fn place(&self, name: &str) -> String;

    /// The names of all files.
    fn names(&self) -> io::Result<Vec<String>>;

    fn space(&self) -> Space {
        Space::UNLIMITED
    }

    /// Blocks until this many bytes are free. Returns false if a write that needs them should fail instead.
    fn wait_for_space(&self, _bytes: u64) -> bool {
        false
    }

    /// Creates an empty file, replacing any file of that name.
    fn create(&self, name: &str) -> io::Result<Box<dyn Output>>;

    /// Like `create`, for a file that is written in whole [`BLOCK`]s and need not be cached.
    fn create_direct(&self, name: &str) -> io::Result<Box<dyn Output>> {
        self.create(name)
    }

    /// Opens an existing file for overwriting.
    fn open(&self, name: &str) -> io::Result<Box<dyn Output>>;

    /// Opens a file for reading.
    fn read(&self, name: &str) -> io::Result<Box<dyn Read + Send>>;

    /// Evicts a file from the page cache. All records are in memory anyway, and a cached log would double that.
    fn evict(&self, _name: &str) {}

    /// Renames a file, replacing any file named `to`. Not durable until `sync_names`.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Frees the last few megabytes of an obsolete file. Returns false if it should be removed whole instead.
    fn shorten(&self, _name: &str) -> io::Result<bool> {
        Ok(false)
    }

    /// Removes a file. Not durable until `sync_names`.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Makes all earlier creations, renames and removals durable.
    fn sync_names(&self) -> io::Result<()>;
}

/// What a write does if the disk is full.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WhenFull {
    Fail,
    /// It fails only if the disk [does not wait](Disk::wait_for_space).
    Wait,
}

impl WhenFull {
    /// Runs a write that needs `bytes` of space, and that is safe to repeat.
    pub(super) fn write<T>(
        self,
        disk: &dyn Disk,
        bytes: u64,
        mut write: impl FnMut() -> io::Result<T>,
    ) -> io::Result<T> {
        let is_full = |error: &io::Error| {
            matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        };
        loop {
            match write() {
                Err(error) if self == Self::Wait && is_full(&error) && disk.wait_for_space(bytes) => {}
                result => return result,
            }
        }
    }
}

/// A file open for writing.
pub(super) trait Output: Send {
    /// Writes `bytes` at offset `at`.
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<()>;

    /// Makes all earlier writes durable.
    fn sync(&mut self) -> io::Result<()>;
}

impl Output for File {
    #[cfg(unix)]
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        std::os::unix::fs::FileExt::write_all_at(self, bytes, at)
    }

    #[cfg(not(unix))]
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        io::Seek::seek(self, io::SeekFrom::Start(at))?;
        io::Write::write_all(self, bytes)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}

#[cfg(target_os = "linux")]
impl Output for super::direct::Direct {
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, at)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}

/// Durably renames a completed file from its temporary name to `name`.
pub(super) fn publish(disk: &dyn Disk, name: &str) -> io::Result<()> {
    disk.rename(&unfinished(name), name)?;
    disk.sync_names()
}

/// A file's temporary name while it is being written.
pub(super) fn unfinished(name: &str) -> String {
    format!("{name}{UNFINISHED}")
}

/// A local directory, locked against use by other processes.
pub(super) struct Folder {
    path: PathBuf,
    pub(super) shortage: Arc<Shortage>,
    _lock: Option<Lock>,
}

/// The lock on a store's directory.
struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing the file is not enough: a child process forked at this moment briefly shares the descriptor.
        let _ = self.0.unlock();
    }
}

impl Folder {
    /// Locks a directory, creating it if necessary.
    pub(super) fn open(path: &Path) -> Result<Self, StorageError> {
        let place = path.display();
        let failed = |doing: &'static str| {
            move |error: io::Error| {
                StorageError::Failed(format!("cannot {doing} {}: {error}", path.display()))
            }
        };
        make_folder(path).map_err(failed("create the directory"))?;
        let file = private().create(true).truncate(false).open(path.join(LOCK));
        let file = file.map_err(failed("open the lock file in"))?;
        match file.try_lock() {
            Ok(()) => {
                Ok(Self { path: path.to_path_buf(), shortage: Arc::default(), _lock: Some(Lock(file)) })
            }
            Err(TryLockError::WouldBlock) => Err(in_use(path)),
            Err(TryLockError::Error(error)) if error.kind() == io::ErrorKind::Unsupported => {
                Err(StorageError::Failed(format!(
                    "the file system of {place} does not support locks, so two processes could write to the store: \
                     use a different file system"
                )))
            }
            Err(TryLockError::Error(error)) => Err(failed("lock")(error)),
        }
    }
}

/// Another process has the store open.
fn in_use(path: &Path) -> StorageError {
    StorageError::InUse(format!(
        "the store {} is in use by another process: stop that process, or give this node its own data directory",
        path.display()
    ))
}

impl Folder {
    /// Opens a directory for reading, even on a read-only file system. Fails if a process has the store open.
    pub(super) fn open_to_read(path: &Path) -> Result<Self, StorageError> {
        let file = File::open(path.join(LOCK)).ok();
        if file.as_ref().is_some_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock))) {
            return Err(in_use(path));
        }
        Ok(Self { path: path.to_path_buf(), shortage: Arc::default(), _lock: file.map(Lock) })
    }
}

impl Disk for Folder {
    fn space(&self) -> Space {
        Space::of(&self.path)
    }

    fn wait_for_space(&self, bytes: u64) -> bool {
        self.shortage.wait(&self.path, bytes)
    }

    fn place(&self, name: &str) -> String {
        self.path.join(name).display().to_string()
    }

    fn names(&self) -> io::Result<Vec<String>> {
        std::fs::read_dir(&self.path)?
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn create(&self, name: &str) -> io::Result<Box<dyn Output>> {
        Ok(Box::new(private().create(true).truncate(true).open(self.path.join(name))?))
    }

    #[cfg(target_os = "linux")]
    fn create_direct(&self, name: &str) -> io::Result<Box<dyn Output>> {
        let file = private().create(true).truncate(true).open(self.path.join(name))?;
        Ok(Box::new(super::direct::Direct::new(file)))
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn Output>> {
        Ok(Box::new(private().open(self.path.join(name))?))
    }

    fn read(&self, name: &str) -> io::Result<Box<dyn Read + Send>> {
        Ok(Box::new(File::open(self.path.join(name))?))
    }

    #[cfg(target_os = "linux")]
    fn evict(&self, name: &str) {
        use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
        if let Ok(file) = File::open(self.path.join(name)) {
            let _ = posix_fadvise(&file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
        }
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        std::fs::rename(self.path.join(from), self.path.join(to))
    }

    #[cfg(unix)]
    fn shorten(&self, name: &str) -> io::Result<bool> {
        use std::os::unix::fs::MetadataExt;
        const STEP: u64 = 4 << 20;
        let path = self.path.join(name);
        let found = path.symlink_metadata()?;
        // A file with another link belongs to somebody's copy of the store.
        if found.len() <= STEP || found.nlink() > 1 {
            return Ok(false);
        }
        let file = private().open(path)?;
        file.set_len(found.len() - STEP)?;
        file.sync_data().map(|()| true)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        std::fs::remove_file(self.path.join(name))
    }

    fn sync_names(&self) -> io::Result<()> {
        sync_folder(&self.path)
    }
}

pub(super) fn make_folder(path: &Path) -> io::Result<()> {
    let made =
        path.ancestors().take_while(|folder| !folder.as_os_str().is_empty() && !folder.is_dir()).count();
    let mut builder = DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    {
        use std::os::unix::fs::DirBuilderExt;
        builder.mode(0o700);
    }
    builder.create(path)?;
    // The directory entries must survive a crash too. An earlier run may have created them and stopped before syncing,
    // so sync every ancestor. Ignore errors for those that already existed, because they may be unreadable.
    for (n, parent) in path.ancestors().skip(1).enumerate() {
        let synced = sync_folder(parent);
        if n < made {
            synced?;
        }
    }
    Ok(())
}

/// Options for files that only their owner can access.
pub(super) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).write(true);
    #[cfg(unix)]
    {
        use std::os::unix::fs::OpenOptionsExt;
        options.mode(0o600);
    }
    options
}

pub(super) fn sync_folder(path: &Path) -> io::Result<()> {
    // The parent of a single-component relative path is empty.
    let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
    if cfg!(windows) {
        return Ok(()); // Windows cannot open directories, and journals renames.
    }
    File::open(path)?.sync_all()
}
