//! The two formats of a JavaScript store's log file.
// `web/js/storage/log_file.js` and `log_file_v1.js` describe them, and how a torn last write differs from damage. This
// module must draw the same line.

use sha2::{Digest, Sha256};

const MAGIC: &[u8] = b"PXKVJLOG";
const FORMAT: u64 = 2;
const SECTOR: usize = 512;
/// The length of a checksum.
const SUM: usize = 8;
/// The length of what precedes a body, in both formats.
const HEAD: usize = 8 + SUM;

/// Returns the bodies of a log, without a torn last one. The error text follows the file's name.
pub(super) fn parse(bytes: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    if bytes.starts_with(MAGIC) { Log::open(bytes)?.bodies() } else { FirstLog(bytes).bodies() }
}

/// How many bytes [`may_be_log`] needs.
pub(super) const START: u64 = HEAD as u64;

/// Whether a file starts like a log. If not, [`parse`] refuses its start just as it would the whole file.
pub(super) fn may_be_log(start: &[u8]) -> bool {
    start.starts_with(MAGIC) || FirstLog(start).record_end(0, 0).is_some()
}

fn corrupt(start: usize) -> String {
    format!("has a corrupt record at byte {start}")
}

/// The value that follows a checksum, if it was written under this key.
fn unseal<'a>(key: &[u8], sealed: &'a [u8]) -> Option<&'a [u8]> {
    let (sum, value) = sealed.split_at_checked(SUM)?;
    let hash = Sha256::new().chain_update((key.len() as u64).to_le_bytes()).chain_update(key);
    (hash.chain_update(value).finalize()[..SUM] == *sum).then_some(value)
}

fn key(number: usize) -> [u8; 8] {
    (number as u64).to_le_bytes()
}

/// The part of a range that lies within `bytes`.
fn part(bytes: &[u8], from: usize, length: usize) -> &[u8] {
    let rest = bytes.get(from..).unwrap_or_default();
    rest.get(..length).unwrap_or(rest)
}

/// A little-endian number of this many bytes. Bytes past the end count as zeros.
fn number(bytes: &[u8], at: usize, width: usize) -> u64 {
    part(bytes, at, width).iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

fn offset(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

fn is_blank(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

fn rest_of_sector(at: usize) -> usize {
    SECTOR - at % SECTOR
}

/// Whether a sector's part of this range, which is not empty, is blank.
fn misses_sector(bytes: &[u8], from: usize, to: usize) -> bool {
    let (first, others) = bytes[from..to].split_at(rest_of_sector(from).min(to - from));
    is_blank(first) || others.chunks(SECTOR).any(is_blank)
}

/// A log in the current format.
struct Log<'a> {
    bytes: &'a [u8],
    /// The end of the frames that were synced before the file got its name.
    initial_end: usize,
    pad: &'a [u8],
}

impl<'a> Log<'a> {
    fn open(bytes: &'a [u8]) -> Result<Self, String> {
        let sealed = bytes.get(MAGIC.len() + 4..SECTOR).ok_or("is truncated")?;
        let format = number(bytes, MAGIC.len(), 4);
        if format != FORMAT {
            return Err(format!("has the unknown format {format}, unless a newer release wrote it"));
        }
        let fields = unseal(b"header", sealed).ok_or("has a corrupt header")?;
        if bytes.len() < offset(number(fields, 0, 8)) {
            return Err("is truncated".into());
        }
        Ok(Self { bytes, initial_end: offset(number(fields, 8, 8)), pad: &fields[16..] })
    }

    fn bodies(&self) -> Result<Vec<Vec<u8>>, String> {
        let (mut bodies, mut end) = (Vec::new(), SECTOR);
        loop {
            let start = if rest_of_sector(end) < HEAD { end + rest_of_sector(end) } else { end };
            match self.body_at(start) {
                Some(body) => {
                    end = start + HEAD + body.len() + 1;
                    bodies.push(body);
                }
                None if end >= self.initial_end && self.is_torn(start) => return Ok(bodies),
                None => return Err(corrupt(start)),
            }
        }
    }

    /// The offset of the last byte of the frame that starts here, if its two lengths agree and fit the file.
    fn marker(&self, start: usize) -> Option<usize> {
        let length = number(self.bytes, start, 4);
        let marker = (start + HEAD).saturating_add(offset(length));
        (length == number(self.bytes, start + 4, 4) && marker < self.bytes.len()).then_some(marker)
    }

    fn body_at(&self, start: usize) -> Option<Vec<u8>> {
        let marker = self.marker(start).filter(|marker| *marker > start + HEAD)?;
        let mut sealed = self.bytes[start + 8..marker].to_vec();
        let pad = self.pad.iter().cycle().skip(start % self.pad.len());
        sealed[SUM..].iter_mut().zip(pad).for_each(|(byte, pad)| *byte ^= pad);
        unseal(&key(start), &sealed).map(<[u8]>::to_vec)
    }

    /// Whether what follows the last intact frame is nothing, or one torn write.
    fn is_torn(&self, start: usize) -> bool {
        let last = self.bytes.iter().rposition(|byte| *byte != 0).unwrap_or_default();
        if (start + 1..=last).any(|at| self.body_at(at).is_some()) {
            return false;
        }
        if last < start + HEAD || is_blank(part(self.bytes, start, rest_of_sector(start))) {
            return true;
        }
        self.marker(start).is_some_and(|marker| {
            last < marker || last == marker && misses_sector(self.bytes, start, marker + 1)
        })
    }
}

/// A log in the first format, which has no header.
struct FirstLog<'a>(&'a [u8]);

impl FirstLog<'_> {
    fn bodies(&self) -> Result<Vec<Vec<u8>>, String> {
        let (mut bodies, mut start) = (Vec::new(), 0);
        while let Some(end) = self.record_end(bodies.len(), start)
            && let Some(sealed) = self.0.get(start + HEAD..end)
            && let Some(body) = unseal(&key(bodies.len()), sealed)
        {
            bodies.push(body.to_vec());
            start = end;
        }
        // An empty record ends the part that was synced before the file got its name.
        let is_whole = bodies.iter().any(Vec::is_empty) && self.is_torn(bodies.len(), start);
        if is_whole { Ok(bodies) } else { Err(corrupt(start)) }
    }

    /// Where a record ends, if its head is intact.
    fn record_end(&self, index: usize, start: usize) -> Option<usize> {
        let length = unseal(&key(index), self.0.get(start..start + HEAD)?)?;
        Some((start + HEAD + SUM).saturating_add(offset(number(length, 0, 8))))
    }

    /// Whether what follows the last intact record is nothing, or one torn write.
    fn is_torn(&self, index: usize, start: usize) -> bool {
        let bytes = self.0;
        if is_blank(part(bytes, start + HEAD, usize::MAX)) {
            return true;
        }
        let has_gap = misses_sector(bytes, start, bytes.len());
        if let Some(end) = self.record_end(index, start) {
            return end > bytes.len() || end == bytes.len() && has_gap;
        }
        // The head is lost, so only a later record shows that this one was acknowledged.
        let is_next = |at: usize| {
            (1..1 << 32).contains(&number(bytes, at + SUM, 8)) && self.record_end(index + 1, at).is_some()
        };
        has_gap && !(start + 1..bytes.len()).any(is_next)
    }
}
