//! Finds and signals the processes that a command has started.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::time::{Instant, sleep};

/// The pause between two reads of the process table while processes exit.
const POLL: Duration = Duration::from_millis(10);

/// How long killed processes get to disappear before they are reported.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);

/// A row of the process table.
#[derive(Debug, PartialEq)]
pub(super) struct Process {
    pub(super) id: Pid,
    pub(super) parent: Pid,
    /// The letter that `ps` shows.
    state: char,
    /// The start time, which distinguishes processes with the same ID.
    started: String,
}

impl Process {
    pub(super) fn is_zombie(&self) -> bool {
        self.state == 'Z'
    }

    /// Whether a signal or a debugger has stopped the process.
    pub(super) fn is_stopped(&self) -> bool {
        matches!(self.state, 'T' | 't')
    }

    pub(super) fn identity(&self) -> (Pid, String) {
        (self.id, self.started.clone())
    }
}

/// The processes below `root`.
pub(super) struct Descendants {
    /// This process or an unreaped child, so that the ID cannot be reused.
    pub(super) root: Pid,
    /// Those of the last scan. Only Linux keeps a process below `root` when its parent exits.
    known: BTreeSet<(Pid, String)>,
    /// Processes that are left alone, with their descendants.
    spared: BTreeSet<(Pid, String)>,
}

impl Descendants {
    /// All that this process starts from now on. It can have inherited children, as from `exec paxoskv … > >(tee log)`.
    pub(super) fn from_now() -> io::Result<Self> {
        let mut all = Self::of_this_process()?;
        all.scan()?;
        all.spared = std::mem::take(&mut all.known);
        Ok(all)
    }

    /// On Linux, this also makes the process adopt its orphaned descendants.
    pub(super) fn of_this_process() -> io::Result<Self> {
        #[cfg(target_os = "linux")]
        nix::sys::prctl::set_child_subreaper(true)?;
        Ok(Self { root: Pid::this(), known: BTreeSet::new(), spared: BTreeSet::new() })
    }

    /// Lists parents first: a script that outlived its child would run its next line.
    pub(super) fn scan(&mut self) -> io::Result<Vec<Process>> {
        let mut children = BTreeMap::<Pid, Vec<Process>>::new();
        let known: BTreeSet<Pid> = self.known.iter().map(|(id, _)| *id).collect();
        for process in table()?.into_iter().filter(|process| !self.spared.contains(&process.identity())) {
            let is_top = self.known.contains(&process.identity()) && !known.contains(&process.parent);
            children.entry(if is_top { self.root } else { process.parent }).or_default().push(process);
        }
        let (mut found, mut visited) = (children.remove(&self.root).unwrap_or_default(), 0);
        while let Some(parent) = found.get(visited) {
            found.extend(children.remove(&parent.id).unwrap_or_default());
            visited += 1;
        }
        self.known = found.iter().map(Process::identity).collect();
        Ok(found)
    }

    /// Sends the signal, if any, and returns a process that was running.
    pub(super) fn signal(&mut self, signal: Option<Signal>) -> io::Result<Option<Pid>> {
        let all = self.scan()?;
        // A zombie can still have threads. A failure shows when the process does not exit.
        for process in &all {
            kill(process.id, signal).ok();
        }
        Ok(all.iter().find(|process| !process.is_zombie()).map(|process| process.id))
    }

    /// Waits until all have exited.
    pub(super) async fn exited(&mut self) -> io::Result<()> {
        while self.signal(None)?.is_some() {
            sleep(POLL).await;
        }
        Ok(())
    }

    /// Kills all, including those that start meanwhile.
    pub(super) async fn kill(&mut self) -> io::Result<()> {
        let deadline = Instant::now() + KILL_TIMEOUT;
        while let Some(survivor) = self.signal(Some(Signal::SIGKILL))? {
            if Instant::now() > deadline {
                let why = kill(survivor, None)
                    .map_or("belongs to another user", |()| "has not exited after SIGKILL");
                return Err(io::Error::other(format!("process {survivor} {why}")));
            }
            sleep(POLL).await;
        }
        Ok(())
    }
}

#[cfg(target_os = "linux")]
pub(super) fn table() -> io::Result<Vec<Process>> {
    use std::fs;

    if !fs::read_link("/proc/self").is_ok_and(|id| id.to_str() == Some(&Pid::this().to_string())) {
        return Err(io::Error::other("mount /proc for this PID namespace"));
    }
    let read = |entry: fs::DirEntry| {
        let id = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?);
        // This fails if the process has just exited.
        parse_stat(id, &String::from_utf8_lossy(&fs::read(entry.path().join("stat")).ok()?))
    };
    Ok(fs::read_dir("/proc")?.flatten().filter_map(read).collect())
}

/// Parses `/proc/ID/stat`. The name, in parentheses, can contain any character.
#[cfg(target_os = "linux")]
fn parse_stat(id: Pid, stat: &str) -> Option<Process> {
    const FIELDS_BETWEEN_PARENT_AND_START: usize = 17;
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let (state, parent) = (fields.next()?.chars().next()?, Pid::from_raw(fields.next()?.parse().ok()?));
    Some(Process { id, parent, state, started: fields.nth(FIELDS_BETWEEN_PARENT_AND_START)?.into() })
}

#[cfg(not(target_os = "linux"))]
pub(super) fn table() -> io::Result<Vec<Process>> {
    use std::process::{Command, Stdio};

    let columns = ["-A", "-o", "pid=", "-o", "ppid=", "-o", "state=", "-o", "lstart="];
    let ps = Command::new("/bin/ps").args(columns).stdout(Stdio::piped()).spawn()?;
    let (own, output) = (Pid::from_raw(ps.id().cast_signed()), ps.wait_with_output()?);
    if !output.status.success() {
        return Err(io::Error::other(format!("/bin/ps failed ({})", output.status)));
    }
    let parse = |line: &str| {
        let mut fields = line.split_whitespace();
        let mut next_id = || fields.next()?.parse().ok().map(Pid::from_raw);
        let (id, parent) = (next_id().filter(|id| *id != own)?, next_id()?);
        Some(Process { id, parent, state: fields.next()?.chars().next()?, started: fields.collect() })
    };
    Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(parse).collect())
}
