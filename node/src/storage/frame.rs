//! The format of a store's files: a header followed by frames.
//!
//! | Bytes | Header field |
//! |---|---|
//! | 8 | `PXKVSTOR` |
//! | 4 | Format version: [`FORMAT`] |
//! | 4 | 1 for a segment, 2 for a snapshot |
//! | 8, 8 | The opening, and the segment's index within it |
//! | 8 | A segment's preallocated length; 0 for a snapshot |
//! | 8 | The next batch number when the segment was created; 0 for a snapshot |
//! | 8 | Random salt |
//! | 4 | CRC-32 of the preceding fields |
//!
//! Integers are little-endian. The header is padded with zeros to one 512-byte sector. Frames follow:
//!
//! | Bytes | Frame field |
//! |---|---|
//! | 4, 4 | Body length, twice |
//! | 4 | CRC-32 of the body |
//! | … | Body, XORed with a pad: the batch number (8 bytes; 0 in a snapshot), then the changes |
//! | 1 | `FF` |
//!
//! A frame's first 12 bytes never cross a sector boundary. If they would, the frame starts at the next sector.
//!
//! Segments are zero-filled in advance, so after a torn write each sector is either written or all zeros. A torn last
//! batch was never acknowledged and can be dropped, but the store must not open if an acknowledged batch is corrupt.
//! [`tail`] distinguishes the two cases by relying on these properties:
//!
//! * A written sector is never all zeros, whatever values clients put, because of the pad. A frame's first sector holds
//!   at least both lengths, so no single corrupt byte can make that part all zeros.
//! * A frame's last byte is not zero, so a fully written frame visibly has its stated length.
//! * A stored value cannot look like a frame, because clients do not know the pad.
//!
//! The pad is 512 bytes that `SplitMix64` generates from the salt, repeated in every sector. Changes have these fields,
//! with sizes in bytes:
//!
//! ```text
//! 1 put: key length (4), value length (4), key, value
//! 2 remove: key length (4), key
//! 3 end of snapshot: next batch number (8)
//! ```

use std::cmp::Ordering;
use std::io::{self, Read};

use paxoskv_core::Opening;
use paxoskv_core::storage::{Batch, Record};

use super::names::{Kind, Name};

/// The version of the format that this code writes and reads.
pub(super) const FORMAT: u32 = 1;

/// The unit of atomic disk writes, in bytes.
pub(super) const SECTOR: usize = 512;

const MAGIC: &[u8; 8] = b"PXKVSTOR";
/// The length of a header without its zero padding.
const USED: usize = 60;
/// The length of a frame's head: the body length twice, then the checksum.
pub(super) const HEAD: usize = 12;
const END: u8 = 0xFF;

/// A file's first sector.
#[derive(Clone, Debug)]
pub(super) struct Header {
    pub(super) name: Name,
    /// The file's length in bytes. 0 for a snapshot, which ends with a marker instead.
    pub(super) length: u64,
    /// The next batch number when the segment was created. Earlier files must hold every batch below it.
    pub(super) next: u64,
    salt: u64,
    pad: Box<[u8; SECTOR]>,
}

impl Header {
    /// Creates a header with a random salt.
    pub(super) fn salted(name: Name, length: u64, next: u64) -> Result<Self, String> {
        let mut salt = [0; 8];
        getrandom::fill(&mut salt)
            .map_err(|error| format!("cannot get random numbers from the system: {error}"))?;
        Ok(Self::new(name, length, next, u64::from_le_bytes(salt)))
    }

    fn new(name: Name, length: u64, next: u64, salt: u64) -> Self {
        let mut pad = Box::new([0; SECTOR]);
        let mut state = salt;
        for bytes in pad.chunks_mut(8) {
            // SplitMix64 (Steele, Lea and Flood: Fast splittable pseudorandom number generators, 2014).
            state = state.wrapping_add(0x9E37_79B9_7F4A_7C15);
            let mut mixed = state;
            mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
            mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
            bytes.copy_from_slice(&(mixed ^ (mixed >> 31)).to_le_bytes());
        }
        Self { name, length, next, salt, pad }
    }

    pub(super) fn encode(&self) -> [u8; SECTOR] {
        let Name(kind, place) = self.name;
        let kind: u32 = if kind == Kind::Segment { 1 } else { 2 };
        let mut used = Vec::with_capacity(USED);
        used.extend(MAGIC);
        used.extend(FORMAT.to_le_bytes());
        used.extend(kind.to_le_bytes());
        for number in [place.opening.0, place.index, self.length, self.next, self.salt] {
            used.extend(number.to_le_bytes());
        }
        used.extend(crc32fast::hash(&used).to_le_bytes());
        let mut sector = [0; SECTOR];
        sector[..used.len()].copy_from_slice(&used);
        sector
    }

    /// Reads a header and checks that it matches the file's name.
    pub(super) fn read(source: &mut impl Read, name: Name) -> Result<Self, String> {
        let mut sector = [0; SECTOR];
        source.read_exact(&mut sector).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => "it is truncated".to_owned(),
            _ => error.to_string(),
        })?;
        if !sector.starts_with(MAGIC) {
            return Err("its magic number is wrong".into());
        }
        let format = number(&sector, 8) as u32;
        if format != FORMAT {
            return Err(format!(
                "it has format {format}, but this release supports format {FORMAT}: use the release that wrote it"
            ));
        }
        let header = Self::new(name, number(&sector, 32), number(&sector, 40), number(&sector, 48));
        if header.encode() == sector { Ok(header) } else { Err("its header is corrupt".into()) }
    }

    /// Applies or removes the pad, for a body at file offset `at`.
    fn mask(&self, at: u64, body: &mut [u8]) {
        // Whole words keep unoptimised builds usable.
        let apply = |part: &mut [u8], pad: &[u8]| {
            let ((pads, last), (words, rest)) = (pad[..part.len()].as_chunks(), part.as_chunks_mut());
            for (word, pad) in words.iter_mut().zip(pads) {
                *word = (u128::from_ne_bytes(*word) ^ u128::from_ne_bytes(*pad)).to_ne_bytes();
            }
            rest.iter_mut().zip(last).for_each(|(byte, pad)| *byte ^= pad);
        };
        let offset = at as usize % SECTOR;
        let (first, others) = body.split_at_mut(body.len().min(SECTOR - offset));
        apply(first, &self.pad[offset..]);
        others.chunks_mut(SECTOR).for_each(|part| apply(part, &*self.pad));
    }
}

fn number(bytes: &[u8], at: usize) -> u64 {
    bytes.get(at..at + 8).and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_le_bytes)
}

/// The offset of the frame that follows one ending at `end`.
pub(super) fn frame_start(end: u64) -> u64 {
    let rest = SECTOR as u64 - end % SECTOR as u64;
    if rest < HEAD as u64 { end + rest } else { end }
}

/// Appends a frame to `bytes`, to be written at file offset `start`.
pub(super) fn write_frame(bytes: &mut Vec<u8>, header: &Header, start: u64, body: &[u8]) {
    let length = (body.len() as u32).to_le_bytes();
    bytes.extend(length);
    bytes.extend(length);
    bytes.extend(crc32fast::hash(body).to_le_bytes());
    let at = bytes.len();
    bytes.extend(body);
    header.mask(start + HEAD as u64, &mut bytes[at..]);
    bytes.push(END);
}

/// The number of bytes that a record takes in a body.
pub(super) fn put_len(key: &[u8], value: &[u8]) -> usize {
    9 + key.len() + value.len()
}

/// The length of a frame whose body has `body` bytes.
pub(super) fn frame_len(body: usize) -> usize {
    HEAD + body + 1
}

/// Reads a frame from `source`, which must be at offset `start`. Returns the body and the end offset, or `None` if
/// there is no complete, valid frame.
pub(super) fn read_frame(
    source: &mut impl Read,
    header: &Header,
    start: u64,
) -> io::Result<Option<(Vec<u8>, u64)>> {
    let mut head = Vec::with_capacity(HEAD);
    source.by_ref().take(HEAD as u64).read_to_end(&mut head)?;
    let Some(length) = lengths(&head).and_then(|(a, b)| (a == b && a >= 8).then_some(a)) else {
        return Ok(None);
    };
    // The length may be corrupt, so it must not decide a large allocation.
    let mut body = Vec::with_capacity(length.min(1 << 20) as usize);
    source.by_ref().take(length).read_to_end(&mut body)?;
    // The last byte's value does not matter here. `tail` uses its position to detect a complete write.
    let ends = source.by_ref().take(1).read_to_end(&mut Vec::new())?;
    header.mask(start + HEAD as u64, &mut body);
    let is_whole =
        body.len() as u64 == length && ends == 1 && head[8..] == crc32fast::hash(&body).to_le_bytes();
    Ok(is_whole.then(|| (body, start + HEAD as u64 + length + 1)))
}

/// The two lengths at the beginning of a frame.
fn lengths(head: &[u8]) -> Option<(u64, u64)> {
    let (a, b) = (head.get(..4)?.try_into().ok()?, head.get(4..8)?.try_into().ok()?);
    (head.len() >= HEAD).then_some((u32::from_le_bytes(a).into(), u32::from_le_bytes(b).into()))
}

/// Checks the bytes after a segment's last valid frame. They may be all zeros or a torn batch. Anything else is
/// corruption, which the error describes.
///
/// A batch is written only once the previous one is durable, so at most one batch follows the last valid frame. If it
/// is torn, it lacks whole sectors or everything from some byte on. If instead an acknowledged batch has a corrupt
/// byte, then its lengths disagree, or it reaches its end with no sector missing, or more data follows it.
pub(super) fn tail(bytes: &[u8], start: u64, header: &Header) -> Result<(), &'static str> {
    let start = start as usize;
    let Some(rest) = bytes.get(start..) else { return Ok(()) };
    let Some(last) = rest.iter().rposition(|byte| *byte != 0) else { return Ok(()) };
    if (1..=last).any(|at| is_frame(bytes, start + at, header)) {
        return Err("a batch before its last one is corrupt");
    }
    let next_sector = (SECTOR - start % SECTOR).min(rest.len());
    let (first, others) = rest.split_at(next_sector);
    let is_missing = |sector: &[u8]| sector.iter().all(|byte| *byte == 0);
    if is_missing(first) || last < HEAD {
        return Ok(());
    }
    let written = others.get(..(last + 1).saturating_sub(next_sector)).unwrap_or_default();
    let misses_a_sector = || written.chunks(SECTOR).any(is_missing);
    match lengths(rest) {
        // The frame's last byte follows its head and body, and must lie within the file.
        Some((a, b)) if a == b && HEAD as u64 + a < rest.len() as u64 => {
            match (last as u64).cmp(&(HEAD as u64 + a)) {
                Ordering::Less => Ok(()),
                Ordering::Equal if misses_a_sector() => Ok(()),
                _ => Err("its last batch is corrupt"),
            }
        }
        _ => Err("its last batch is corrupt"),
    }
}

fn is_frame(bytes: &[u8], at: usize, header: &Header) -> bool {
    let mut rest = bytes.get(at..).unwrap_or_default();
    let is_possible = lengths(rest).is_some_and(|(a, b)| a == b && a >= 8 && a < rest.len() as u64);
    is_possible && matches!(read_frame(&mut rest, header, at as u64), Ok(Some(_)))
}

/// A decoded change.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Change<'a> {
    /// Sets a record's value.
    Put(&'a [u8], &'a [u8]),
    /// Removes a record.
    Remove(&'a [u8]),
    /// Ends a snapshot. `next` is the number of the first batch after it.
    End { next: u64 },
}

const PUT: u8 = 1;
const REMOVE: u8 = 2;
const FINAL: u8 = 3;

/// An encoded frame body.
pub(super) struct Body(Vec<u8>);

impl Body {
    pub(super) fn new(number: u64) -> Self {
        Self(number.to_le_bytes().to_vec())
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub(super) fn add(&mut self, change: &Change<'_>) {
        let bytes = &mut self.0;
        match change {
            Change::Put(key, value) => {
                bytes.push(PUT);
                [key, value].iter().for_each(|part| bytes.extend((part.len() as u32).to_le_bytes()));
                bytes.extend(*key);
                bytes.extend(*value);
            }
            Change::Remove(key) => {
                bytes.push(REMOVE);
                bytes.extend((key.len() as u32).to_le_bytes());
                bytes.extend(*key);
            }
            Change::End { next } => {
                bytes.push(FINAL);
                bytes.extend(next.to_le_bytes());
            }
        }
    }

    /// Whether the body's length fits a frame's 32-bit length field.
    pub(super) fn fits(&self) -> bool {
        u32::try_from(self.0.len()).is_ok()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// A batch in one buffer, which has no number yet.
///
/// The replica's thread creates it. Reading and freeing each record on the storage thread would move its memory between
/// the cores' caches twice.
pub(super) struct EncodedBatch {
    pub(super) opening: Opening,
    body: Body,
}

impl From<&Batch> for EncodedBatch {
    fn from(batch: &Batch) -> Self {
        let mut body = Body::new(0);
        body.0.reserve(batch.puts.iter().map(|record| put_len(&record.key, &record.value)).sum());
        batch.removes.iter().for_each(|key| body.add(&Change::Remove(key)));
        batch.puts.iter().for_each(|Record { key, value }| body.add(&Change::Put(key, value)));
        Self { opening: batch.opening, body }
    }
}

impl EncodedBatch {
    /// The body with this batch number, or `None` if the batch has no changes.
    pub(super) fn numbered(mut self, number: u64) -> Option<Body> {
        let (field, changes) = self.body.0.split_at_mut(size_of::<u64>());
        field.copy_from_slice(&number.to_le_bytes());
        (!changes.is_empty()).then_some(self.body)
    }
}

/// Decodes a body into its batch number and changes.
pub(super) fn read_body(body: &[u8]) -> Option<(u64, Vec<Change<'_>>)> {
    let (number, mut rest) = body.split_first_chunk()?;
    let mut changes = Vec::new();
    while let Some((kind, after)) = rest.split_first() {
        rest = after;
        changes.push(match *kind {
            PUT => {
                let (key, value) = (take_u32(&mut rest)?, take_u32(&mut rest)?);
                Change::Put(take(&mut rest, key)?, take(&mut rest, value)?)
            }
            REMOVE => {
                let key = take_u32(&mut rest)?;
                Change::Remove(take(&mut rest, key)?)
            }
            FINAL => {
                let next = take(&mut rest, 8)?;
                Change::End { next: self::number(next, 0) }
            }
            _ => return None,
        });
    }
    Some((u64::from_le_bytes(*number), changes))
}

fn take<'a>(bytes: &mut &'a [u8], length: usize) -> Option<&'a [u8]> {
    let (taken, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    Some(taken)
}

fn take_u32(bytes: &mut &[u8]) -> Option<usize> {
    let taken = take(bytes, 4)?.try_into().ok()?;
    usize::try_from(u32::from_le_bytes(taken)).ok()
}
