//! Files that only their owner can read, and that appear under their name only when complete and synced.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// A file being written as `NAME.RANDOM.part`. Dropping it deletes the partial file and leaves `NAME` unchanged.
pub(crate) struct AtomicFile {
    part: NamedTempFile,
    name: PathBuf,
}

impl AtomicFile {
    /// Creates the partial file. If `name` is a symbolic link, its target will be replaced.
    pub(crate) fn create(name: &Path) -> io::Result<Self> {
        let name = fs::canonicalize(name).or_else(|_| std::path::absolute(name))?;
        let (dir, file_name) = name.parent().zip(name.file_name()).ok_or(io::ErrorKind::IsADirectory)?;
        let mut prefix = file_name.to_owned();
        prefix.push(".");
        let part = tempfile::Builder::new().prefix(&prefix).suffix(".part").tempfile_in(dir)?;
        Ok(Self { part, name })
    }

    pub(crate) fn file(&self) -> &File {
        self.part.as_file()
    }

    /// Syncs the file and renames it durably. Returns its length in bytes.
    pub(crate) fn commit(self) -> io::Result<u64> {
        self.file().sync_all()?;
        let file = self.part.persist(&self.name)?;
        // Opening the directory fails on Windows, and if the directory is write-only.
        if let Some(Ok(dir)) = self.name.parent().map(File::open) {
            dir.sync_all()?;
        }
        Ok(file.metadata()?.len())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn concurrent_writers_do_not_interleave() {
        let dir = tempfile::tempdir().unwrap();
        let name = dir.path().join("monday");
        let first = AtomicFile::create(&name).unwrap();
        first.file().write_all(b"first").unwrap();
        let second = AtomicFile::create(&name).unwrap();
        second.file().write_all(b"sec").unwrap();
        first.commit().unwrap();
        assert_eq!(fs::read(&name).unwrap(), b"first");
    }

    #[test]
    fn uncommitted_file_keeps_previous_contents() {
        let dir = tempfile::tempdir().unwrap();
        let name = dir.path().join("monday");
        fs::write(&name, "earlier").unwrap();
        AtomicFile::create(&name).unwrap().file().write_all(b"half").unwrap();
        assert_eq!(fs::read(&name).unwrap(), b"earlier");
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
    }
}
