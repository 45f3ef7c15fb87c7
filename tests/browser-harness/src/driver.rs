//! The WebDriver process of a browser.

use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tempfile::TempDir;
use xtask::tools;

use super::{Kind, PATIENCE};

/// A Node script that forwards connections from the listening socket on its standard input to the same port on
/// loopback. A socket stays in the network namespace that created it, so tests can reach into another namespace that
/// has no route out.
const FORWARD: &str = "
    net.createServer({ noDelay: true }, (outer) => {
      const inner = net.connect({ host: '127.0.0.1', port: outer.localPort, noDelay: true });
      stream.pipeline(outer, inner, outer, () => {});
    }).listen({ fd: 0 });";

const PORT_ATTEMPTS: usize = 10;

pub(super) struct Driver {
    port: u16,
    /// Dropped first, while the process group still exists.
    _reaper: Reaper,
    /// Declared before the companion, so that it is killed first.
    process: Process,
    /// WebKit's X server, or the forwarder into a network namespace.
    _companion: Option<Process>,
}

/// A shell that kills a driver's processes and removes their temporary files once its standard input closes. This also
/// covers Ctrl-C, and idle browsers, which are never dropped.
struct Reaper(Child);

impl Reaper {
    #[track_caller]
    fn of(process: &Process, files: TempDir) -> Self {
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"read _; kill -KILL "-$0"; rm -rf "$1" || { sleep 1; rm -rf "$1"; }"#]);
        shell.arg(process.0.id().to_string()).arg(files.keep());
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        Self(shell.spawn().expect("a shell"))
    }
}

impl Drop for Reaper {
    fn drop(&mut self) {
        // `wait` closes the shell's standard input first.
        self.0.wait().ok();
    }
}

/// A child process. Dropping it kills the process group that it leads.
pub struct Process(Child);

impl Driver {
    /// Starts the driver, and waits until it listens.
    #[track_caller]
    pub(super) fn start(kind: Kind, program: &Path) -> Self {
        let (mut command, files) = (Command::new(program), TempDir::new().unwrap());
        command.env("TMPDIR", files.path());
        match kind {
            Kind::Chromium => command.arg("--port=0"),
            // System access lets a test find a tab's process ID.
            Kind::Firefox => command.args(["--port", "0", "--websocket-port", "0", "--allow-system-access"]),
            Kind::WebKit => return Self::with_screen(command, files),
        };
        // Chromium's driver picks a free IPv6 port, and exits if that number is taken for IPv4.
        let started = (0..PORT_ATTEMPTS).find_map(|_| Process::try_start(&mut command, port));
        let (process, port) = started.expect("a driver that listens");
        Self { port, _reaper: Reaper::of(&process, files), process, _companion: None }
    }

    /// Starts the driver through `enter`, a command that runs its arguments in another network namespace.
    #[track_caller]
    pub(super) fn in_namespace(kind: Kind, program: &Path, enter: &[String]) -> Self {
        let inside = |program: &Path| {
            let mut command = Command::new(&enter[0]);
            command.args(&enter[1..]).arg(program);
            command
        };
        let (listener, files) = (TcpListener::bind("127.0.0.1:0").unwrap(), TempDir::new().unwrap());
        let mut command = inside(program);
        // Firefox's driver refuses a `Host` header with any port but its own.
        command.arg(format!("--port={}", listener.local_addr().unwrap().port())).env("TMPDIR", files.path());
        command.args((kind == Kind::Firefox).then_some("--allow-system-access"));
        // The namespace has no route to a proxy.
        command.env("no_proxy", "*");
        let (process, port) = Process::start(command, port);
        let mut forward = inside(Path::new("node"));
        forward.args(["-e", FORWARD]).stdin(OwnedFd::from(listener));
        forward.process_group(i32::try_from(process.0.id()).expect("a process id"));
        Self {
            port,
            _reaper: Reaper::of(&process, files),
            process,
            _companion: Some(Process::spawn(&mut forward)),
        }
    }

    /// Starts WebKit's driver with an X server for its browser. The driver prints nothing, so this polls its port.
    fn with_screen(mut command: Command, files: TempDir) -> Self {
        let program = tools::XVFB.need().unwrap_or_else(|missing| panic!("{missing}"));
        let mut screen = Command::new(program);
        screen.args(["-displayfd", "1", "-screen", "0", "1024x768x24", "-nolisten", "tcp"]);
        let (screen, display) = Process::start(screen, |line| Some(format!(":{}", line.trim())));
        let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
        let address = free.expect("a free port");
        command.arg(format!("--port={}", address.port())).env("DISPLAY", display);
        // The sandbox needs privileges that a container may lack.
        command.env("WEBKIT_DISABLE_SANDBOX_THIS_IS_DANGEROUS", "1");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        let process = Process::spawn(&mut command);
        let deadline = Instant::now() + PATIENCE;
        while TcpStream::connect(address).is_err() {
            assert!(Instant::now() < deadline, "WebKit's driver did not start listening");
            std::thread::sleep(Duration::from_millis(20));
        }
        Self { port: address.port(), _reaper: Reaper::of(&process, files), process, _companion: Some(screen) }
    }

    /// Pauses the driver and its browser with `SIGSTOP` for `time`.
    #[track_caller]
    pub(super) fn stop_for(&self, time: Duration) {
        self.process.signal(Signal::SIGSTOP);
        std::thread::sleep(time);
        self.process.signal(Signal::SIGCONT);
    }

    /// The CPU time of the driver's process group, including children that have exited. Needs Linux.
    pub(super) fn cpu_time(&self) -> Option<Duration> {
        let group = self.process.0.id().to_string();
        let ticks = |process: std::fs::DirEntry| -> Option<u64> {
            let stat = std::fs::read_to_string(process.path().join("stat")).ok()?;
            // After the name, the group is the third field, and the four times start at the twelfth.
            let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
            let times = fields.get(11..15).filter(|_| fields[2] == group)?;
            times.iter().map(|time| time.parse::<u64>().ok()).sum()
        };
        let ticks: u64 = std::fs::read_dir("/proc").ok()?.flatten().filter_map(ticks).sum();
        // A tick is 10 ms.
        Some(Duration::from_millis(10 * ticks))
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }
}

impl Process {
    /// Starts a command, and waits until `wanted` returns `Some` for a line of its standard output.
    #[track_caller]
    pub fn start<T>(mut command: Command, wanted: impl Fn(&str) -> Option<T>) -> (Self, T) {
        Self::try_start(&mut command, wanted).expect("the process exited before it was ready")
    }

    #[track_caller]
    fn try_start<T>(command: &mut Command, wanted: impl Fn(&str) -> Option<T>) -> Option<(Self, T)> {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).process_group(0);
        let mut process = Self::spawn(command);
        let mut lines = BufReader::new(process.0.stdout.take().unwrap()).lines().map_while(Result::ok);
        let found = lines.by_ref().find_map(|line| wanted(&line));
        // Keep draining the pipe, so that the process can still write to it.
        std::thread::spawn(move || lines.for_each(drop));
        Some((process, found?))
    }

    /// Sends a signal to the process group.
    #[track_caller]
    pub(super) fn signal(&self, signal: Signal) {
        let group = i32::try_from(self.0.id()).expect("a process id");
        killpg(Pid::from_raw(group), signal).expect("the process group exists");
    }

    #[track_caller]
    fn spawn(command: &mut Command) -> Self {
        Self(command.spawn().unwrap_or_else(|e| panic!("{command:?}: {e}")))
    }
}

/// Parses the port from a driver's `… started successfully on port 1234.` or `… Listening on 127.0.0.1:1234`.
fn port(line: &str) -> Option<u16> {
    let (_, port) = line
        .split_once("started successfully on port ")
        .or_else(|| line.split_once("Listening on 127.0.0.1:"))?;
    port.trim_end_matches('.').parse().ok()
}

impl Drop for Process {
    fn drop(&mut self) {
        // A driver's group includes its browser, if that is still running.
        if let Ok(group) = i32::try_from(self.0.id()) {
            killpg(Pid::from_raw(group), Signal::SIGKILL).ok();
        }
        self.0.wait().ok();
    }
}
