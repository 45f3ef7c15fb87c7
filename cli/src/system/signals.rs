//! Handles Ctrl-C, SIGTERM and SIGHUP.

use crate::failure::Failure;

/// A request to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// Ctrl-C.
    Interrupt,
    /// SIGTERM.
    Terminate,
}

#[cfg(unix)]
mod system {
    use super::Signal;
    use tokio::signal::unix::{self, SignalKind, signal};

    pub(crate) struct Signals {
        interrupt: unix::Signal,
        terminate: unix::Signal,
    }

    impl Signals {
        pub(super) fn listen() -> std::io::Result<Self> {
            let interrupt = signal(SignalKind::interrupt())?;
            Ok(Self { interrupt, terminate: signal(SignalKind::terminate())? })
        }

        /// The next signal.
        pub(crate) async fn next(&mut self) -> Signal {
            tokio::select! {
                _ = self.interrupt.recv() => Signal::Interrupt,
                _ = self.terminate.recv() => Signal::Terminate,
            }
        }
    }
}

#[cfg(not(unix))]
mod system {
    use super::Signal;

    pub(crate) struct Signals;

    impl Signals {
        pub(super) fn listen() -> std::io::Result<Self> {
            Ok(Self)
        }

        /// Waits for Ctrl-C, the only signal on this platform.
        pub(crate) async fn next(&mut self) -> Signal {
            if tokio::signal::ctrl_c().await.is_err() {
                std::future::pending::<()>().await;
            }
            Signal::Interrupt
        }
    }
}

pub(crate) use system::Signals;

/// Installs the handlers. From then on, these signals no longer terminate the process.
pub(crate) fn listen() -> Result<Signals, Failure> {
    Signals::listen().map_err(|e| Failure::error(format!("cannot listen for Ctrl-C: {e}")))
}

/// Makes SIGHUP reload the certificates. In a terminal it means that the terminal is gone, and still ends the process.
#[cfg(unix)]
pub(crate) fn reload_on_hangup() -> Result<(), Failure> {
    use std::io::{IsTerminal, stderr, stdin, stdout};
    use tokio::signal::unix::{SignalKind, signal};

    if stdin().is_terminal() || stdout().is_terminal() || stderr().is_terminal() {
        return Ok(());
    }
    let mut hangups =
        signal(SignalKind::hangup()).map_err(|e| Failure::error(format!("cannot listen for SIGHUP: {e}")))?;
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            tracing::info!("received SIGHUP: reading any certificate files again");
            paxoskv::ws::Tls::reload_all();
        }
    });
    Ok(())
}
