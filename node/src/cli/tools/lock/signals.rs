//! The signals that would end this process alone: its command has to hear of each of them, once.

/// A signal that this process was sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Received {
    pub(super) number: i32,
    /// Whether the command was sent it, too, as all processes in the foreground of a terminal are by Ctrl-C, and when it is closed.
    pub(super) was_for_all: bool,
}

impl Received {
    /// The exit status of a process that ends by it.
    pub(super) fn status(self) -> i32 {
        128 + self.number
    }
}

#[cfg(unix)]
use nix::sys::signal::Signal;

/// Those that end a process and can be caught. After SIGKILL, and after signals that nobody sends, the system ends the command,
/// where it can.
#[cfg(unix)]
const ENDING: [Signal; 7] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGALRM,
    Signal::SIGTERM,
];

/// Linux says who has sent a signal.
#[cfg(target_os = "linux")]
mod system {
    use futures::StreamExt;
    use futures::channel::mpsc::{UnboundedReceiver, unbounded};
    use nix::errno::Errno;
    use nix::sys::signal::{SigSet, Signal};
    use nix::sys::signalfd::{SfdFlags, SignalFd};
    use nix::unistd::{getpid, getsid};

    use super::{ENDING, Received};

    pub(in super::super) struct Signals(UnboundedReceiver<Received>);

    impl Signals {
        /// To be called before there are other threads: each has to block these signals, and inherits that.
        pub(super) fn listen() -> std::io::Result<Self> {
            // Those that are ignored, as by `nohup`, stay so, here and in the command.
            let ignored = std::fs::read_to_string("/proc/self/status").map_or(0, |status| ignored(&status));
            let wanted = ENDING.into_iter().filter(|signal| ignored >> (*signal as i32 - 1) & 1 == 0);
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

    /// Lets signals through again, before this process becomes another program: it would inherit that they are blocked.
    pub(in super::super) fn unblock() -> nix::Result<()> {
        SigSet::from_iter(ENDING).thread_unblock()
    }

    /// The terminal's signals come from the kernel, and all others from processes.
    fn received(number: u32, code: i32) -> Received {
        let number = i32::try_from(number).unwrap_or(Signal::SIGTERM as i32);
        let is_for_all = match Signal::try_from(number) {
            Ok(Signal::SIGINT | Signal::SIGQUIT) => true,
            // A terminal that is closed sends it to the leader of its session alone, and to the others when that has ended.
            Ok(Signal::SIGHUP) => getsid(None) != Ok(getpid()),
            _ => false,
        };
        Received { number, was_for_all: is_for_all && code == nix::libc::SI_KERNEL }
    }

    /// The signals that a process ignores, by bits, from what the system says about it.
    fn ignored(status: &str) -> u64 {
        let bits = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
        bits.and_then(|bits| u64::from_str_radix(bits.trim(), 16).ok()).unwrap_or(0)
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn what_is_ignored_is_found() {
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

    use super::{ENDING, Received};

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
            Ok(Self(select_all(ENDING.into_iter().map(listen).collect::<std::io::Result<Vec<_>>>()?)))
        }

        /// The next signal. In the foreground of a terminal it is taken for one that was typed there.
        pub(in super::super) async fn next(&mut self) -> Received {
            let Some(number) = self.0.next().await else { return std::future::pending().await };
            let is_typed = number == Signal::SIGINT as i32 || number == Signal::SIGQUIT as i32;
            let terminal = std::fs::File::open("/dev/tty").ok().and_then(|tty| tcgetpgrp(tty).ok());
            Received { number, was_for_all: is_typed && terminal == Some(getpgrp()) }
        }
    }
}

#[cfg(not(unix))]
mod system {
    use super::Received;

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
            Received { number: 2, was_for_all: true }
        }
    }
}

pub(super) use system::Signals;
#[cfg(target_os = "linux")]
pub(super) use system::unblock;

/// Receives signals from now on, which then no longer end the process.
pub(super) fn listen() -> std::io::Result<Signals> {
    Signals::listen()
}
