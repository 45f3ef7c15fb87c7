//! Appending to one log file.

use paxoskv_core::storage::StorageError;

use super::disk::{BLOCK, Disk, Output, WhenFull, publish, unfinished};
use super::frame::{Body, Header, SECTOR, frame_len, frame_start, write_frame};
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
    /// The bytes from the last block boundary to `end`. The next write repeats them, as the page cache would.
    partial: Vec<u8>,
    /// Reused for each write.
    buffer: Vec<u8>,
}

impl Segment {
    /// Durably creates a zero-filled segment under a temporary name, then renames it. `next` is the current next batch
    /// number.
    pub(super) fn create(
        disk: &dyn Disk,
        at: Place,
        length: u64,
        next: u64,
        when_full: WhenFull,
    ) -> Result<Self, StorageError> {
        let header = Header::salted(Name(Kind::Segment, at), length, next).map_err(StorageError::Failed)?;
        let name = header.name.to_string();
        let place = disk.place(&name);
        // Free the space of the partial file, because the disk may be full.
        let discard = |_: &std::io::Error| drop(disk.remove(&unfinished(&name)));
        let file = when_full
            .write(disk, length, || Self::reserve(disk, &header, &unfinished(&name)).inspect_err(discard))
            .and_then(|file| publish(disk, &name).inspect_err(discard).map(|()| file))
            .map_err(|error| failed("create", &place, &error))?;
        let partial = header.encode().to_vec();
        Ok(Self { file, header, place, end: SECTOR as u64, partial, buffer: Vec::new() })
    }

    fn reserve(disk: &dyn Disk, header: &Header, name: &str) -> std::io::Result<Box<dyn Output>> {
        let mut file = disk.create_direct(name)?;
        let mut buffer = Vec::new();
        let padding = align(&mut buffer, PIECE);
        buffer.extend(header.encode());
        buffer.resize(padding + PIECE, 0);
        let piece = &mut buffer[padding..];
        for at in (0..header.length).step_by(PIECE) {
            file.write_at(at, &piece[..(header.length - at).min(PIECE as u64) as usize])?;
            file.sync()?;
            piece[..SECTOR].fill(0);
        }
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

    pub(super) fn can_hold(&self, body: &Body) -> bool {
        frame_start(self.end) + frame_len(body.len()) as u64 <= self.header.length
    }

    /// Appends a frame and syncs it.
    pub(super) fn append(&mut self, disk: &dyn Disk, body: &Body) -> Result<(), StorageError> {
        if !body.fits() {
            return Err(StorageError::Failed("a batch is larger than 4 GiB".into()));
        }
        let start = frame_start(self.end);
        let end = start + frame_len(body.len()) as u64;
        let from = self.end - self.partial.len() as u64;
        let to = end.next_multiple_of(BLOCK as u64).min(self.header.length);
        let padding = align(&mut self.buffer, (to - from) as usize);
        let index = |offset: u64| padding + (offset - from) as usize;
        self.buffer.extend(&self.partial);
        self.buffer.resize(index(start), 0);
        write_frame(&mut self.buffer, &self.header, start, body.bytes());
        self.buffer.resize(index(to), 0);
        let disk_failed = |error: std::io::Error| failed("write", &self.place, &error);
        // A copy-on-write file system needs space even for preallocated blocks.
        WhenFull::Wait
            .write(disk, to - from, || self.file.write_at(from, &self.buffer[padding..]))
            .map_err(disk_failed)?;
        self.file.sync().map_err(disk_failed)?;
        self.buffer[index(end - end % BLOCK as u64)..index(end)].clone_into(&mut self.partial);
        self.end = end;
        Ok(())
    }
}

/// Resets `buffer` so that the next `length` bytes appended start at a block boundary in memory. Returns their index.
fn align(buffer: &mut Vec<u8>, length: usize) -> usize {
    buffer.clear();
    buffer.shrink_to(2 * length.max(PIECE));
    buffer.reserve(BLOCK + length);
    let address = buffer.as_ptr().addr();
    buffer.resize(address.next_multiple_of(BLOCK) - address, 0);
    buffer.len()
}
