//! Files that only their owner can read, and that appear under their name only when complete and synced.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A file being written as `NAME.RANDOM.part`. Dropping it deletes the partial file and leaves `NAME` unchanged.
pub(crate) struct AtomicFile {
    file: File,
    part: PathBuf,
    name: PathBuf,
}

impl AtomicFile {
    /// Creates the partial file. If `name` is a symbolic link, its target will be replaced.
    pub(crate) fn create(name: &Path) -> io::Result<Self> {
        let name = fs::canonicalize(name).or_else(|_| std::path::absolute(name))?;
        let mut part = name.clone().into_os_string();
        part.push(format!(".{:08x}.part", fastrand::u32(..)));
        let mut options = File::options();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        Ok(Self { file: options.open(&part)?, part: part.into(), name })
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    /// Syncs the file and renames it durably. Returns its length in bytes.
    pub(crate) fn commit(self) -> io::Result<u64> {
        self.file.sync_all()?;
        fs::rename(&self.part, &self.name)?;
        // Opening the directory fails on Windows, and if the directory is write-only.
        if let Some(Ok(dir)) = self.name.parent().map(File::open) {
            dir.sync_all()?;
        }
        Ok(self.file.metadata()?.len())
    }
}

impl Drop for AtomicFile {
    fn drop(&mut self) {
        fs::remove_file(&self.part).ok();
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
