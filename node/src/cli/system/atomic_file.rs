//! A file that only its owner can read, and that gets its name once all of it is on the disk.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A file that is being written, as `NAME.RANDOM.part`. Dropping it removes the part, and leaves an earlier file of the name as it was.
pub(crate) struct WholeFile {
    file: File,
    part: PathBuf,
    name: PathBuf,
}

impl WholeFile {
    /// Begins a file. If the name is a link to a file, the link stays and its target is replaced.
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

    /// Gives the file its name, durably. Returns its length in bytes.
    pub(crate) fn keep(self) -> io::Result<u64> {
        self.file.sync_all()?;
        fs::rename(&self.part, &self.name)?;
        // Windows opens no folders, and a folder for backups may be one that can only be written.
        if let Some(Ok(folder)) = self.name.parent().map(File::open) {
            folder.sync_all()?;
        }
        Ok(self.file.metadata()?.len())
    }
}

impl Drop for WholeFile {
    fn drop(&mut self) {
        fs::remove_file(&self.part).ok();
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn two_writers_of_one_name_do_not_mix() {
        let folder = tempfile::tempdir().unwrap();
        let name = folder.path().join("monday");
        let first = WholeFile::create(&name).unwrap();
        first.file().write_all(b"first").unwrap();
        let second = WholeFile::create(&name).unwrap();
        second.file().write_all(b"sec").unwrap();
        first.keep().unwrap();
        assert_eq!(fs::read(&name).unwrap(), b"first");
    }

    #[test]
    fn a_file_that_is_not_finished_leaves_the_earlier_one() {
        let folder = tempfile::tempdir().unwrap();
        let name = folder.path().join("monday");
        fs::write(&name, "earlier").unwrap();
        WholeFile::create(&name).unwrap().file().write_all(b"half").unwrap();
        assert_eq!(fs::read(&name).unwrap(), b"earlier");
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    }
}
