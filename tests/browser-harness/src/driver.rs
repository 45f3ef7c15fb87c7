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

/// Forwards connections from the listener that is its standard input to the same port on loopback. A socket stays in the
/// network namespace that created it, so this leads into another namespace without giving that one a way out.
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
    /// It ends before its companion does.
    process: Process,
    /// WebKit's screen, or the forwarder into a network namespace.
    _companion: Option<Process>,
}

/// A shell that kills a driver's processes and removes their temporary files once its standard input closes. So that also
/// happens for idle browsers, which are never dropped, and after Ctrl-C.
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
        // This closes its standard input first.
        self.0.wait().ok();
    }
}

/// A process that ends with its handle, and all that it has started with it.
pub struct Process(Child);

impl Driver {
    /// Starts it, and waits until it listens.
    #[track_caller]
    pub(super) fn start(kind: Kind, program: &Path) -> Self {
        let (mut command, files) = (Command::new(program), TempDir::new().unwrap());
        command.env("TMPDIR", files.path());
        match kind {
            Kind::Chromium => command.arg("--port=0"),
            // With system access a test can find a tab's process.
            Kind::Firefox => command.args(["--port", "0", "--websocket-port", "0", "--allow-system-access"]),
            Kind::WebKit => return Self::with_screen(command, files),
        };
        // Chromium's driver picks a free IPv6 port, and exits if that number is taken for IPv4.
        let started = (0..PORT_ATTEMPTS).find_map(|_| Process::try_start(&mut command, port));
        let (process, port) = started.expect("a driver that listens");
        Self { port, _reaper: Reaper::of(&process, files), process, _companion: None }
    }

    /// Starts it through `enter`, a command that runs its arguments in another network namespace.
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

    /// Starts WebKit's driver. It says nothing, and its browser needs a screen.
    fn with_screen(mut command: Command, files: TempDir) -> Self {
        let program = tools::XVFB.need().unwrap_or_else(|missing| panic!("{missing}"));
        let mut screen = Command::new(program);
        screen.args(["-displayfd", "1", "-screen", "0", "1024x768x24", "-nolisten", "tcp"]);
        let (screen, display) = Process::start(screen, |line| Some(format!(":{}", line.trim())));
        let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
        let address = free.expect("a free port");
        command.arg(format!("--port={}", address.port())).env("DISPLAY", display);
        // The sandbox takes rights that a container may not have.
        command.env("WEBKIT_DISABLE_SANDBOX_THIS_IS_DANGEROUS", "1");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        let process = Process::spawn(&mut command);
        let deadline = Instant::now() + PATIENCE;
        while TcpStream::connect(address).is_err() {
            assert!(Instant::now() < deadline, "WebKit's driver does not listen");
            std::thread::sleep(Duration::from_millis(20));
        }
        Self { port: address.port(), _reaper: Reaper::of(&process, files), process, _companion: Some(screen) }
    }

    /// Stops the driver and its browser for a while.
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
    /// Starts a program, and waits until it prints what is wanted.
    #[track_caller]
    pub fn start<T>(mut command: Command, wanted: impl Fn(&str) -> Option<T>) -> (Self, T) {
        Self::try_start(&mut command, wanted).expect("a program ended before it was ready")
    }

    #[track_caller]
    fn try_start<T>(command: &mut Command, wanted: impl Fn(&str) -> Option<T>) -> Option<(Self, T)> {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).process_group(0);
        let mut process = Self::spawn(command);
        let mut lines = BufReader::new(process.0.stdout.take().unwrap()).lines().map_while(Result::ok);
        let found = lines.by_ref().find_map(|line| wanted(&line));
        // It needs a reader for as long as it writes.
        std::thread::spawn(move || lines.for_each(drop));
        Some((process, found?))
    }

    /// Sends a signal to it and to all that it has started.
    #[track_caller]
    pub(super) fn signal(&self, signal: Signal) {
        let group = i32::try_from(self.0.id()).expect("a process id");
        killpg(Pid::from_raw(group), signal).expect("it runs");
    }

    #[track_caller]
    fn spawn(command: &mut Command) -> Self {
        Self(command.spawn().unwrap_or_else(|e| panic!("{command:?}: {e}")))
    }
}

/// The port that a line names: `… started successfully on port 1234.` or `… Listening on 127.0.0.1:1234`.
fn port(line: &str) -> Option<u16> {
    let (_, port) = line
        .split_once("started successfully on port ")
        .or_else(|| line.split_once("Listening on 127.0.0.1:"))?;
    port.trim_end_matches('.').parse().ok()
}

impl Drop for Process {
    fn drop(&mut self) {
        // A browser has ended before, or ends with its driver.
        if let Ok(group) = i32::try_from(self.0.id()) {
            killpg(Pid::from_raw(group), Signal::SIGKILL).ok();
        }
        self.0.wait().ok();
    }
}
