//! Appending to one log file.

use paxoskv_core::storage::StorageError;

use super::disk::{Disk, Output, publish, unfinished};
use super::frame::{Body, Header, SECTOR, frame, frame_len, frame_start};
use super::names::{Kind, Name, Place};
use super::read::failed;

/// The preallocation step in bytes. Each step is synced, so a concurrent batch waits for at most one step.
const PIECE: usize = 256 << 10;

/// A segment that batches can be written to.
pub(super) struct Segment {
    file: Box<dyn Output>,
    header: Header,
    place: String,
    /// The end of the last frame.
    end: u64,
}

impl Segment {
    /// Durably creates a zero-filled segment under a temporary name, then renames it. `next` is the current next batch
    /// number.
    pub(super) fn create(disk: &dyn Disk, at: Place, length: u64, next: u64) -> Result<Self, StorageError> {
        let header = Header::salted(Name(Kind::Segment, at), length, next).map_err(StorageError::Failed)?;
        let name = header.name.to_string();
        let place = disk.place(&name);
        let made = Self::reserve(disk, &header, &unfinished(&name)).and_then(|file| {
            publish(disk, &name)?;
            Ok(file)
        });
        let file = made.map_err(|error| {
            // Free the space of the partial file, because the disk may be full.
            let _ = disk.remove(&unfinished(&name));
            failed("create", &place, &error)
        })?;
        Ok(Self { file, header, place, end: SECTOR as u64 })
    }

    fn reserve(disk: &dyn Disk, header: &Header, name: &str) -> std::io::Result<Box<dyn Output>> {
        let mut file = disk.create(name)?;
        let zeros = vec![0; PIECE];
        let mut reserved = 0;
        while reserved < header.length {
            let piece = (header.length - reserved).min(PIECE as u64);
            file.write_at(reserved, zeros.get(..piece as usize).unwrap_or(&zeros))?;
            file.sync()?;
            reserved += piece;
        }
        file.write_at(0, &header.encode())?;
        file.sync()?;
        Ok(file)
    }

    pub(super) fn place(&self) -> Place {
        self.header.name.1
    }

    /// The written length in bytes.
    pub(super) fn used(&self) -> u64 {
        self.end
    }

    /// The preallocated length in bytes.
    pub(super) fn length(&self) -> u64 {
        self.header.length
    }

    pub(super) fn has_room(&self, body: &Body) -> bool {
        frame_start(self.end) + frame_len(body.len()) as u64 <= self.header.length
    }

    /// Appends a frame and syncs it.
    pub(super) fn append(&mut self, body: &Body) -> Result<(), StorageError> {
        if !body.fits() {
            return Err(StorageError::Failed("a batch is larger than 4 GiB".into()));
        }
        let start = frame_start(self.end);
        let bytes = frame(&self.header, start, body);
        let disk_failed = |error: std::io::Error| failed("write", &self.place, &error);
        self.file.write_at(start, &bytes).map_err(disk_failed)?;
        self.file.sync().map_err(disk_failed)?;
        self.end = start + bytes.len() as u64;
        Ok(())
    }
}
