//! An in-memory disk with fault injection.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use fastrand::Rng;

use super::super::disk::{BLOCK, Disk, Output};
use super::super::frame::SECTOR;

/// A fault that happens at a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// Power fails, and all operations fail until recovery. A random part of the unsynced data survives.
    PowerCut,
    /// The process is killed. The next process sees all of its writes, synced or not.
    Kill,
    /// The disk is full: every write fails until recovery.
    Full,
    /// The disk is full until a writer waits for space, and a refused write is left half done. A power cut follows
    /// this many operations later.
    Shortage(usize),
    /// Syncs fail. As on Linux, the data stays readable from the page cache, and a later sync does not retry it.
    SyncFails,
}

#[derive(Clone, Default)]
pub(super) struct Faulty(Arc<Mutex<State>>);

#[derive(Clone, Default)]
struct State {
    files: Vec<File>,
    names: BTreeMap<String, usize>,
    /// The durable directory entries. `pending` has the unsynced changes to them.
    durable: BTreeMap<String, usize>,
    pending: Vec<(String, Option<usize>)>,
    steps: usize,
    /// The number of writes that direct I/O would refuse.
    misaligned: usize,
    fault: Option<(usize, Fault)>,
    /// The number of shortages that a writer has waited out.
    waits: usize,
    /// Renaming a file to a name with this suffix fails.
    forbidden: Option<String>,
    /// A file's name, and the bytes that it holds after its next read.
    forgotten: Option<(String, Vec<u8>)>,
}

#[derive(Clone, Default)]
struct File {
    /// The contents that reads return.
    now: Vec<u8>,
    durable: Vec<u8>,
    /// The parts that the next sync writes.
    dirty: Vec<Range<usize>>,
}

impl Faulty {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    /// A disk with the same content.
    pub(super) fn copy(&self) -> Self {
        Self(Arc::new(Mutex::new(self.state().clone())))
    }

    /// Injects `fault` after `steps` more operations.
    pub(super) fn fail_after(&self, steps: usize, fault: Fault) {
        let mut state = self.state();
        state.fault = Some((state.steps + steps, fault));
    }

    /// Replaces a file's contents after its next read.
    pub(super) fn forget_after_reading(&self, name: &str, bytes: Vec<u8>) {
        self.state().forgotten = Some((name.into(), bytes));
    }

    /// Makes renames to names with this suffix fail.
    pub(super) fn forbid(&self, end: &str) {
        self.state().forbidden = Some(end.into());
    }

    /// The number of attempted write operations.
    pub(super) fn steps(&self) -> usize {
        self.state().steps
    }

    pub(super) fn waits(&self) -> usize {
        self.state().waits
    }

    pub(super) fn misaligned(&self) -> usize {
        self.state().misaligned
    }

    /// Clears the fault. After a power cut, this also discards a random part of the unsynced data.
    pub(super) fn recover(&self, random: &mut Rng) {
        let mut state = self.state();
        if !matches!(state.fault.take(), Some((_, Fault::PowerCut))) {
            return;
        }
        let mut names = std::mem::take(&mut state.durable);
        for (name, file) in std::mem::take(&mut state.pending) {
            if random.bool() {
                match file {
                    Some(file) => drop(names.insert(name, file)),
                    None => drop(names.remove(&name)),
                }
            }
        }
        (state.names, state.durable) = (names.clone(), names);
        state.files.iter_mut().for_each(|file| file.forget(random));
    }

    pub(super) fn list(&self) -> Vec<String> {
        self.state().names.keys().cloned().collect()
    }

    /// A file's contents, or no bytes if it does not exist.
    pub(super) fn bytes(&self, name: &str) -> Vec<u8> {
        let state = self.state();
        state.names.get(name).map_or_else(Vec::new, |file| state.files[*file].now.clone())
    }

    /// Changes a file behind the store's back.
    pub(super) fn change(&self, name: &str, change: impl FnOnce(&mut Vec<u8>)) {
        let mut state = self.state();
        let at = state.names[name];
        let file = &mut state.files[at];
        change(&mut file.now);
        *file = File { now: file.now.clone(), durable: file.now.clone(), dirty: Vec::new() };
    }

    /// Removes a file behind the store's back.
    pub(super) fn lose(&self, name: &str) {
        let mut state = self.state();
        state.names.remove(name);
        state.durable.remove(name);
    }
}

impl File {
    /// Simulates a power cut: each sector keeps its durable or its latest contents, or is occasionally torn.
    fn forget(&mut self, random: &mut Rng) {
        let length = if random.bool() { self.now.len() } else { self.durable.len() };
        let mut kept = self.durable.clone();
        kept.resize(length.max(self.durable.len()), 0);
        let bytewise = random.u8(..) < 40;
        for (sector, at) in kept.chunks_mut(SECTOR).zip((0..).step_by(SECTOR)) {
            let written = self.now.get(at..).unwrap_or_default();
            let mut length = sector.len().min(written.len());
            if sector[..length] == written[..length] || random.bool() {
                continue;
            }
            if bytewise {
                length = random.usize(..=length);
            }
            sector[..length].copy_from_slice(&written[..length]);
            if bytewise {
                break; // Everything from this byte on is missing.
            }
        }
        *self = Self { now: kept.clone(), durable: kept, dirty: Vec::new() };
    }
}

impl State {
    /// Counts an operation. One that a power cut interrupts still takes effect, although it reports failure.
    fn step(&mut self) -> io::Result<()> {
        self.steps += 1;
        match self.fault {
            Some((at, Fault::Full | Fault::Shortage(_))) if self.steps > at => {
                Err(io::ErrorKind::StorageFull.into())
            }
            _ => Ok(()),
        }
    }

    fn ended(&self) -> io::Result<()> {
        match self.fault {
            Some((at, Fault::PowerCut | Fault::Kill)) if self.steps > at => {
                Err(io::Error::other("the machine has stopped"))
            }
            _ => Ok(()),
        }
    }

    fn name(&mut self, name: &str, file: Option<usize>) {
        match file {
            Some(file) => drop(self.names.insert(name.into(), file)),
            None => drop(self.names.remove(name)),
        }
        self.pending.push((name.into(), file));
    }
}

impl Disk for Faulty {
    fn place(&self, name: &str) -> String {
        format!("the test's disk/{name}")
    }

    fn wait_for_space(&self, _bytes: u64) -> bool {
        let mut state = self.state();
        let Some((_, Fault::Shortage(steps))) = state.fault else { return false };
        (state.fault, state.waits) = (Some((state.steps + steps, Fault::PowerCut)), state.waits + 1);
        true
    }

    fn names(&self) -> io::Result<Vec<String>> {
        self.state().ended()?;
        Ok(self.list())
    }

    fn create(&self, name: &str) -> io::Result<Box<dyn Output>> {
        let mut state = self.state();
        state.ended()?;
        state.step()?;
        let file = state.files.len();
        state.files.push(File::default());
        state.name(name, Some(file));
        state.ended()?;
        Ok(Box::new(Handle { disk: self.clone(), file }))
    }

    fn read(&self, name: &str) -> io::Result<Box<dyn Read + Send>> {
        let mut state = self.state();
        state.ended()?;
        let file = *state.names.get(name).ok_or(io::ErrorKind::NotFound)?;
        let bytes = state.files[file].now.clone();
        if let Some((_, forgotten)) = state.forgotten.take_if(|(of, _)| of == name) {
            state.files[file].now = forgotten;
        }
        Ok(Box::new(Cursor::new(bytes)))
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn Output>> {
        let state = self.state();
        state.ended()?;
        let file = *state.names.get(name).ok_or(io::ErrorKind::NotFound)?;
        Ok(Box::new(Handle { disk: self.clone(), file }))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.state();
        state.ended()?;
        state.step()?;
        if state.forbidden.as_ref().is_some_and(|end| to.ends_with(end)) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let file = *state.names.get(from).ok_or(io::ErrorKind::NotFound)?;
        state.name(to, Some(file));
        state.name(from, None);
        state.ended()
    }

    fn sync_names(&self) -> io::Result<()> {
        let mut state = self.state();
        state.ended()?;
        state.step()?;
        state.ended()?;
        state.pending.clear();
        state.durable = state.names.clone();
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.state();
        state.ended()?;
        state.step()?;
        state.name(name, None);
        state.ended()
    }
}

/// An open file.
struct Handle {
    disk: Faulty,
    file: usize,
}

impl Output for Handle {
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.disk.state();
        state.ended()?;
        let result = state.step();
        let is_aligned =
            [at as usize, bytes.len(), bytes.as_ptr().addr()].iter().all(|n| n.is_multiple_of(BLOCK));
        state.misaligned += usize::from(!is_aligned);
        let bytes = match (&result, state.fault) {
            (Ok(()), _) => bytes,
            (Err(_), Some((_, Fault::Shortage(_)))) => &bytes[..bytes.len() / 2],
            (Err(_), _) => return result,
        };
        let (file, range) = (&mut state.files[self.file], at as usize..at as usize + bytes.len());
        file.now.resize(file.now.len().max(range.end), 0);
        file.now[range.clone()].copy_from_slice(bytes);
        file.dirty.push(range);
        result.and(state.ended())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut state = self.disk.state();
        state.ended()?;
        state.step()?;
        state.ended()?;
        let fails = matches!(state.fault, Some((at, Fault::SyncFails)) if state.steps > at);
        let file = &mut state.files[self.file];
        let dirty = std::mem::take(&mut file.dirty);
        if fails {
            return Err(io::Error::other("the disk has an error"));
        }
        file.durable.resize(file.now.len(), 0);
        dirty.into_iter().for_each(|range| file.durable[range.clone()].copy_from_slice(&file.now[range]));
        Ok(())
    }
}
