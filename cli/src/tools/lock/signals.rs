//! Catches terminating signals, so that the command receives each exactly once.

use futures::FutureExt;

/// A signal received by this process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Received {
    pub(super) number: i32,
    /// Whether the command received it too. A terminal sends Ctrl-C and hang-ups to the whole foreground group.
    pub(super) sent_to_group: bool,
}

impl Received {
    /// The exit status of a process terminated by this signal.
    pub(super) fn status(self) -> i32 {
        128 + self.number
    }

    fn is_ctrl_c(self) -> bool {
        self.sent_to_group && self.number == SIGINT
    }
}

/// The same on every platform.
const SIGINT: i32 = 2;

#[cfg(unix)]
use nix::sys::signal::Signal;

/// The terminating signals to catch. After any other, such as SIGKILL, the keeper kills the command.
#[cfg(unix)]
const TERMINATING: [Signal; 7] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGALRM,
    Signal::SIGTERM,
];

/// Linux reports the sender of a signal.
#[cfg(target_os = "linux")]
mod system {
    use futures::StreamExt;
    use futures::channel::mpsc::{UnboundedReceiver, unbounded};
    use nix::errno::Errno;
    use nix::sys::signal::{SigSet, Signal};
    use nix::sys::signalfd::{SfdFlags, SignalFd};
    use nix::unistd::{getpid, getsid};

    use super::{Received, TERMINATING};

    pub(in super::super) struct Signals(UnboundedReceiver<Received>);

    impl Signals {
        /// Call this before spawning threads: every thread must block these signals, and inherits the mask.
        pub(super) fn listen() -> std::io::Result<Self> {
            // Ignored signals, as under `nohup`, stay ignored here and in the command.
            let ignored = std::fs::read_to_string("/proc/self/status").map_or(0, |status| ignored(&status));
            let wanted = TERMINATING.into_iter().filter(|signal| ignored >> (*signal as i32 - 1) & 1 == 0);
            let mask: SigSet = wanted.collect();
            mask.thread_block()?;
            let signals = SignalFd::with_flags(&mask, SfdFlags::SFD_CLOEXEC)?;
            let (sender, receiver) = unbounded();
            std::thread::Builder::new().name("signals".into()).spawn(move || {
                loop {
                    let received = match signals.read_signal() {
                        Ok(Some(signal)) => received(signal.ssi_signo, signal.ssi_code),
                        Ok(None) | Err(Errno::EINTR) => continue,
                        Err(_) => return,
                    };
                    if sender.unbounded_send(received).is_err() {
                        return;
                    }
                }
            })?;
            Ok(Self(receiver))
        }

        /// The next signal.
        pub(in super::super) async fn next(&mut self) -> Received {
            match self.0.next().await {
                Some(received) => received,
                None => std::future::pending().await,
            }
        }
    }

    /// Unblocks the signals before `exec`, because the command would inherit the mask.
    pub(in super::super) fn unblock() -> nix::Result<()> {
        SigSet::from_iter(TERMINATING).thread_unblock()
    }

    /// Signals from the terminal are sent by the kernel; all others by processes.
    fn received(number: u32, code: i32) -> Received {
        let number = i32::try_from(number).unwrap_or(Signal::SIGTERM as i32);
        let targets_group = match Signal::try_from(number) {
            Ok(Signal::SIGINT | Signal::SIGQUIT) => true,
            // On a hang-up only the session leader is signalled. The others are signalled when it exits.
            Ok(Signal::SIGHUP) => getsid(None) != Ok(getpid()),
            _ => false,
        };
        Received { number, sent_to_group: targets_group && code == nix::libc::SI_KERNEL }
    }

    /// Parses the mask of ignored signals from `/proc/self/status`.
    fn ignored(status: &str) -> u64 {
        let bits = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
        bits.and_then(|bits| u64::from_str_radix(bits.trim(), 16).ok()).unwrap_or(0)
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn parses_ignored_signals() {
            assert_eq!(ignored("Name:\tx\nSigIgn:\t0000000000001001\nSigCgt:\t0000000000000002\n"), 0x1001);
            assert_eq!(ignored(""), 0);
        }
    }
}

#[cfg(all(unix, not(target_os = "linux")))]
mod system {
    use futures::StreamExt;
    use futures::stream::{SelectAll, select_all, unfold};
    use nix::sys::signal::Signal;
    use nix::unistd::{getpgrp, tcgetpgrp};
    use tokio::signal::unix::{SignalKind, signal};

    use super::{Received, TERMINATING};

    pub(in super::super) struct Signals(SelectAll<futures::stream::BoxStream<'static, i32>>);

    impl Signals {
        pub(super) fn listen() -> std::io::Result<Self> {
            let listen = |number: Signal| {
                let received = signal(SignalKind::from_raw(number as i32))?;
                let all = unfold(received, move |mut received| async move {
                    received.recv().await.map(|()| (number as i32, received))
                });
                Ok(all.boxed())
            };
            Ok(Self(select_all(TERMINATING.into_iter().map(listen).collect::<std::io::Result<Vec<_>>>()?)))
        }

        /// Waits for the next signal. In the foreground, SIGINT and SIGQUIT are assumed to come from the terminal.
        pub(in super::super) async fn next(&mut self) -> Received {
            let Some(number) = self.0.next().await else { return std::future::pending().await };
            let is_typed = number == Signal::SIGINT as i32 || number == Signal::SIGQUIT as i32;
            let terminal = std::fs::File::open("/dev/tty").ok().and_then(|tty| tcgetpgrp(tty).ok());
            Received { number, sent_to_group: is_typed && terminal == Some(getpgrp()) }
        }
    }
}

#[cfg(not(unix))]
mod system {
    use super::{Received, SIGINT};

    pub(in super::super) struct Signals;

    impl Signals {
        pub(super) fn listen() -> std::io::Result<Self> {
            Ok(Self)
        }

        /// The next Ctrl-C, which goes to the command as well.
        pub(in super::super) async fn next(&mut self) -> Received {
            if tokio::signal::ctrl_c().await.is_err() {
                std::future::pending::<()>().await;
            }
            Received { number: SIGINT, sent_to_group: true }
        }
    }
}

#[cfg(target_os = "linux")]
pub(super) use system::unblock;

/// Installs the handlers. From then on, these signals no longer terminate the process.
pub(super) fn listen() -> std::io::Result<Signals> {
    Ok(Signals { source: system::Signals::listen()?, ctrl_c: None })
}

/// The signals that this process receives.
pub(super) struct Signals {
    source: system::Signals,
    /// A Ctrl-C that [`next`](Self::next) has returned.
    ctrl_c: Option<Received>,
}

impl Signals {
    pub(super) async fn next(&mut self) -> Received {
        let received = self.source.next().await;
        if received.is_ctrl_c() {
            self.ctrl_c = Some(received);
        }
        received
    }

    /// Whether Ctrl-C is the cause of this exit status, or has come too late for the command to handle it.
    pub(super) fn is_interrupted(&mut self, status: Option<i32>) -> bool {
        let mut unhandled = std::iter::from_fn(|| self.source.next().now_or_never());
        unhandled.any(Received::is_ctrl_c)
            || self.ctrl_c.is_some_and(|signal| status == Some(signal.status()))
    }
}

/// Ends this process by SIGINT, where that is possible. After a normal exit, even with status 130, a shell assumes that
/// Ctrl-C was handled, and continues its script.
pub(super) fn die_of_interrupt() {
    #[cfg(target_os = "linux")]
    unblock().and_then(|()| nix::sys::signal::raise(Signal::SIGINT)).ok();
    #[cfg(all(unix, not(target_os = "linux")))]
    {
        use std::os::unix::process::CommandExt;

        // Without `unsafe`, only `exec` removes a signal handler.
        let _ = std::process::Command::new("/bin/sh").args(["-c", "kill -INT $$"]).exec();
    }
}
