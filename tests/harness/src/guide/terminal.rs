//! A shell in an empty folder.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tempfile::TempDir;

use super::page::Step;
use crate::processes::{PATIENCE, free_port, program};

/// The ports of nodes in the seats 1 to 6.
const SEATS: [u16; 6] = [7401, 7402, 7403, 7404, 7405, 7406];

/// Other ports that pages name.
const OTHERS: [u16; 6] = [7400, 7421, 7422, 8000, 9091, 8787];

/// Commands that change nothing begin so, besides those of `curl`.
const READING: [&str; 8] = [
    "paxoskv get",
    "paxoskv keys",
    "paxoskv status",
    "paxoskv seats",
    "paxoskv watch",
    "paxoskv locks",
    "paxoskv check",
    "promtool query",
];

/// Comes after all that a command prints.
const END: &str = "\u{1e}end";

/// Whether a command changes nothing, and so can be repeated: what it prints may come true a little later.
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

/// Ports that pages name, and those that are used in their place.
struct Ports(Vec<(u16, u16)>);

impl Ports {
    fn new() -> Self {
        let named: Vec<u16> = SEATS.into_iter().chain(OTHERS).collect();
        // Such as 17401, in which 7401 would be replaced again.
        let has_a_name = |port: &u16| named.iter().any(|named| port.to_string().contains(&named.to_string()));
        let used = std::iter::repeat_with(free_port).filter(|port| !has_a_name(port));
        Self(named.iter().copied().zip(used).collect())
    }

    fn put_in(&self, text: &str) -> String {
        self.0
            .iter()
            .fold(text.to_owned(), |text, (named, used)| text.replace(&named.to_string(), &used.to_string()))
    }

    fn take_out(&self, text: &str) -> String {
        self.0
            .iter()
            .fold(text.to_owned(), |text, (named, used)| text.replace(&used.to_string(), &named.to_string()))
    }

    /// The program, which looks for the usual ports where these are.
    fn program(&self) -> String {
        let used: Vec<String> = self.0[..SEATS.len()].iter().map(|(_, used)| used.to_string()).collect();
        format!(
            r#"#!/bin/sh
# A node without arguments has its peers in a configuration file.
if [ "$1" = node ] && [ $# -gt 1 ]; then
    seat=0
    for port in {ports}; do
        seat=$((seat + 1))
        if [ $seat = "$2" ]; then listen=127.0.0.1:$port; else join=$join${{join:+,}}127.0.0.1:$port; fi
    done
    case "$*" in *"--cluster-size 1"*) join= ;; esac
    export PAXOSKV_LISTEN="${{PAXOSKV_LISTEN:-$listen}}" PAXOSKV_JOIN="${{PAXOSKV_JOIN:-$join}}"
    [ -n "$PAXOSKV_JOIN" ] || unset PAXOSKV_JOIN
fi
# These commands would report that they ignore the variables.
case "$1" in node | bootstrap | demo) unset PAXOSKV_AT PAXOSKV_TIMEOUT ;; esac
case "$*" in demo* | lock*--ttl*) unset PAXOSKV_SESSION_GRACE ;; esac
exec '{program}' "$@"
"#,
            ports = used.join(" "),
            program = program().display()
        )
    }

    fn at(&self) -> String {
        let at: Vec<String> =
            self.0[..SEATS.len()].iter().map(|(_, used)| format!("127.0.0.1:{used}")).collect();
        at.join(",")
    }
}

/// A shell in an empty folder. All that it has started ends with it.
pub(super) struct Terminal {
    shell: Child,
    input: ChildStdin,
    output: Receiver<String>,
    ports: Ports,
    home: TempDir,
}

impl Terminal {
    pub(super) fn open() -> Self {
        let (home, ports) = (TempDir::new().unwrap(), Ports::new());
        let write = |name: &str, text: &str| {
            let path = home.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        // In a terminal curl shows no progress, and what it prints does not run into what comes next.
        write(".curlrc", "silent\nshow-error\nwrite-out = \"\\n\"\n");
        write("bin/paxoskv", &ports.program());
        let executable = std::fs::Permissions::from_mode(0o755);
        std::fs::set_permissions(home.path().join("bin/paxoskv"), executable).unwrap();
        let path = format!("{}/bin:{}", home.path().display(), std::env::var("PATH").unwrap());
        let mut bash = Command::new("bash");
        for (name, _) in std::env::vars_os() {
            let name = name.to_string_lossy();
            if ["PAXOSKV_", "XDG_", "RUST_LOG"].iter().any(|start| name.starts_with(start)) {
                bash.env_remove(&*name);
            }
        }
        bash.args(["--noprofile", "--norc"]).env("HOME", home.path()).env("PATH", path);
        // A busy machine may take longer than people would wait.
        bash.env("PAXOSKV_AT", ports.at()).env("PAXOSKV_TIMEOUT", "60s");
        // With the default grace, a process that gets no CPU for half a second loses its locks.
        bash.env("PAXOSKV_SESSION_GRACE", "4s");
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
        Self { shell, input, output, ports, home }
    }

    /// The text with the ports that are used in place of those that it names.
    pub(super) fn put_in(&self, text: &str) -> String {
        self.ports.put_in(text)
    }

    pub(super) fn save(&self, name: &str, lines: &[String]) {
        let text = self.put_in(&(lines.join("\n") + "\n"));
        std::fs::write(self.home.path().join("work").join(name), text).unwrap();
    }

    /// What is in a file, if there is one.
    pub(super) fn saved(&self, name: &str) -> String {
        std::fs::read_to_string(self.home.path().join("work").join(name)).unwrap_or_default()
    }

    /// Adds the next line that is printed, unless that takes until then or the command has ended.
    fn read(&self, lines: &mut Vec<String>, until: Instant) -> bool {
        let Ok(line) = self.output.recv_timeout(until.saturating_duration_since(Instant::now())) else {
            return false;
        };
        let line = self.ports.take_out(&line);
        let (text, ended) = line.strip_suffix(END).map_or((&*line, false), |text| (text, true));
        // The shell says which of its jobs were killed when it likes.
        let is_of_the_shell =
            text.contains(": line ") && ["Killed", "Terminated"].iter().any(|end| text.contains(end));
        if !text.is_empty() && !is_of_the_shell {
            lines.push(text.to_owned());
        }
        !ended
    }

    fn enter(&mut self, command: &str) {
        let command = self.put_in(command);
        writeln!(self.input, "{{ {command}\n}} 2>&1 < /dev/null; printf '{END}\\n'").unwrap();
    }

    /// Runs a command, and gives the lines that it has printed. They are an error if the page shows others.
    pub(super) fn run(&mut self, step: &Step) -> Result<Vec<String>, Vec<String>> {
        let until = Instant::now() + PATIENCE;
        let mut lines = Vec::new();
        self.enter(&step.command);
        while self.read(&mut lines, until) {}
        let only_reads = only_reads(&step.command);
        while !are_lines(&step.prints, &lines) {
            if only_reads && Instant::now() < until {
                std::thread::sleep(Duration::from_millis(200));
                lines.clear();
                self.enter(&step.command);
                while self.read(&mut lines, Instant::now() + PATIENCE) {}
            } else if only_reads || !self.read(&mut lines, Instant::now() + PATIENCE / 6) {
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
