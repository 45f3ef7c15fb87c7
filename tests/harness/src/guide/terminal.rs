//! A shell in an empty directory.

use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tempfile::TempDir;

use super::page::Step;
use crate::processes::{PATIENCE, program, until};

/// The ports that pages name.
const PORTS: &[u16] =
    &[3001, 3002, 3003, 7400, 7401, 7402, 7403, 7404, 7405, 7406, 7421, 7422, 8000, 8787, 9091];

/// A terminal listens on this port, so that those in one network namespace take turns.
const TURN: u16 = 7399;

/// Runs `paxoskv` with times that allow for a busy machine. With the default grace, a process that gets no CPU for half
/// a second loses its locks. The commands that are left out would report that they ignore the variable.
const PATIENT: &str = r#"#!/bin/sh
case "$1" in node | bootstrap | demo) ;; *) export PAXOSKV_TIMEOUT="${PAXOSKV_TIMEOUT:-60s}" ;; esac
case "$*" in demo* | lock*--ttl*) ;; *) export PAXOSKV_SESSION_GRACE="${PAXOSKV_SESSION_GRACE:-4s}" ;; esac
exec "$PROGRAM_UNDER_TEST" "$@"
"#;

/// The prefixes of read-only commands, other than `curl`.
const READING: &[&str] = &[
    "cat ",
    "grep ",
    "sort ",
    "tail ",
    "paxoskv get",
    "paxoskv keys",
    "paxoskv status",
    "paxoskv seats",
    "paxoskv watch",
    "paxoskv locks",
    "paxoskv check",
    "promtool query",
];

/// Marks the end of a command's output.
const END: &str = "\u{1e}end";

/// Whether a command is read-only, and so can be repeated until it prints what is expected.
fn only_reads(command: &str) -> bool {
    let gets = command.starts_with("curl ") && !command.contains(" -X ");
    // Each repetition of a background command would leave another job running.
    !command.ends_with('&') && (gets || READING.iter().any(|start| command.starts_with(start)))
}

/// Whether a line is the expected one, in which `…` stands for anything.
fn is_line(expected: &str, line: &str) -> bool {
    match expected.split_once('…') {
        None => expected == line,
        Some((start, rest)) => line.strip_prefix(start).is_some_and(|line| {
            line.char_indices().map(|(at, _)| at).chain([line.len()]).any(|at| is_line(rest, &line[at..]))
        }),
    }
}

/// Likewise for lines, of which `…` alone stands for any number.
fn are_lines(expected: &[String], lines: &[String]) -> bool {
    match expected.split_first() {
        None => lines.is_empty(),
        Some((any, rest)) if any == "…" => (0..=lines.len()).any(|skip| are_lines(rest, &lines[skip..])),
        Some((first, rest)) => {
            lines.split_first().is_some_and(|(line, lines)| is_line(first, line) && are_lines(rest, lines))
        }
    }
}

/// Waits until the pages' ports are free. In a network namespace of the test's own, they are at once.
fn take_turn() -> TcpListener {
    let listen = |port| TcpListener::bind(("127.0.0.1", port));
    let turn = loop {
        match listen(TURN) {
            Ok(turn) => break turn,
            Err(error) => assert_eq!(error.kind(), ErrorKind::AddrInUse, "port {TURN}: {error}"),
        }
        std::thread::sleep(Duration::from_millis(200));
    };
    for &port in PORTS {
        until(&format!("port {port}, which the manual uses, to be free"), || listen(port).ok());
    }
    turn
}

/// A shell in an empty directory. Dropping it kills all that it has started.
pub(super) struct Terminal {
    shell: Child,
    input: ChildStdin,
    output: Receiver<String>,
    home: TempDir,
    _turn: TcpListener,
}

impl Terminal {
    pub(super) fn open() -> Self {
        let (home, _turn) = (TempDir::new().unwrap(), take_turn());
        // As in a terminal, curl shows no progress, and its output ends with a newline.
        std::fs::write(home.path().join(".curlrc"), "silent\nshow-error\nwrite-out = \"\\n\"\n").unwrap();
        std::fs::create_dir(home.path().join("bin")).unwrap();
        let path = format!("{}/bin:{}", home.path().display(), std::env::var("PATH").unwrap());
        let mut bash = Command::new("bash");
        for (name, _) in std::env::vars_os() {
            let name = name.to_string_lossy();
            if ["PAXOSKV_", "XDG_", "RUST_LOG"].iter().any(|start| name.starts_with(start)) {
                bash.env_remove(&*name);
            }
        }
        bash.args(["--noprofile", "--norc"]).env("HOME", home.path()).env("PATH", path);
        bash.env("PROGRAM_UNDER_TEST", program());
        std::fs::create_dir(home.path().join("work")).unwrap();
        bash.current_dir(home.path().join("work")).process_group(0);
        let mut shell =
            bash.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let (input, printed) = (shell.stdin.take().unwrap(), shell.stdout.take().unwrap());
        let (lines, output) = channel();
        std::thread::spawn(move || {
            for line in BufReader::new(printed).split(b'\n').map_while(Result::ok) {
                lines.send(String::from_utf8_lossy(&line).into_owned()).ok();
            }
        });
        let terminal = Self { shell, input, output, home, _turn };
        terminal.install("paxoskv", PATIENT);
        terminal
    }

    /// Writes an executable to a directory on the `PATH`.
    pub(super) fn install(&self, name: &str, text: &str) {
        let path = self.home.path().join("bin").join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    pub(super) fn save(&self, name: &str, lines: &[String]) {
        let text = lines.join("\n") + "\n";
        std::fs::write(self.home.path().join("work").join(name), text).unwrap();
    }

    /// A file's text, or the empty string if it does not exist.
    pub(super) fn saved(&self, name: &str) -> String {
        std::fs::read_to_string(self.home.path().join("work").join(name)).unwrap_or_default()
    }

    /// Appends the next line of output. Returns false at the deadline, or once the command has ended.
    fn read(&self, lines: &mut Vec<String>, deadline: Instant) -> bool {
        let Ok(line) = self.output.recv_timeout(deadline.saturating_duration_since(Instant::now())) else {
            return false;
        };
        let (text, ended) = line.strip_suffix(END).map_or((&*line, false), |text| (text, true));
        // The shell reports killed jobs at unpredictable times.
        let is_of_the_shell =
            text.contains(": line ") && ["Killed", "Terminated"].iter().any(|end| text.contains(end));
        if !text.is_empty() && !is_of_the_shell {
            lines.push(text.to_owned());
        }
        !ended
    }

    fn enter(&mut self, command: &str) {
        writeln!(self.input, "{{ {command}\n}} 2>&1 < /dev/null; printf '{END}\\n'").unwrap();
    }

    /// Runs a command, and returns its output, as an error if the page shows other lines.
    pub(super) fn run(&mut self, step: &Step) -> Result<Vec<String>, Vec<String>> {
        let deadline = Instant::now() + PATIENCE;
        let mut lines = Vec::new();
        self.enter(&step.command);
        while self.read(&mut lines, deadline) {}
        let only_reads = only_reads(&step.command);
        while !are_lines(&step.prints, &lines) {
            if only_reads && Instant::now() < deadline {
                std::thread::sleep(Duration::from_millis(200));
                lines.clear();
                self.enter(&step.command);
                while self.read(&mut lines, Instant::now() + PATIENCE) {}
            } else if only_reads || !self.read(&mut lines, Instant::now() + PATIENCE / 2) {
                return Err(lines);
            }
        }
        Ok(lines)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        killpg(Pid::from_raw(i32::try_from(self.shell.id()).unwrap()), Signal::SIGKILL).ok();
        self.shell.wait().ok();
    }
}
