//! Direct I/O on Linux.
//!
//! Segments are rarely read, so caching them would only make the kernel allocate, fill and write back pages. Durability
//! still comes from `fdatasync`.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use nix::fcntl::{FcntlArg, OFlag, fcntl};

/// A file whose writes bypass the page cache for as long as the file system accepts them.
pub(super) struct Direct(File);

impl Direct {
    pub(super) fn new(file: File) -> Self {
        if let Err(error) = fcntl(&file, FcntlArg::F_SETFL(OFlag::O_DIRECT)) {
            tracing::debug!(%error, "the file system does not support direct I/O");
        }
        Self(file)
    }

    pub(super) fn write_all_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        match self.0.write_all_at(bytes, at) {
            // The file system requires a coarser alignment.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                fcntl(&self.0, FcntlArg::F_SETFL(OFlag::empty()))?;
                self.0.write_all_at(bytes, at)
            }
            written => written,
        }
    }

    pub(super) fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misaligned_write_falls_back_to_the_page_cache() {
        let file = tempfile::NamedTempFile::new().unwrap();
        Direct::new(file.reopen().unwrap()).write_all_at(b"odd", 1).unwrap();
        assert_eq!(std::fs::read(file.path()).unwrap(), b"\0odd");
    }
}
