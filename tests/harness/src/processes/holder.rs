//! A client that holds a lock while seats restart, without a race against its session's grace period.

use std::path::Path;

use super::{Cluster, Shell, Signal, instead};

/// A `paxoskv lock` process whose command prints its token and then echoes its input.
pub struct Holder(Shell);

impl Holder {
    /// Takes a lock that was never held. The previous release needs the seats' grace period in `options`.
    pub fn start(cluster: &Cluster, program: &Path, name: &str, options: &[&str]) -> Self {
        let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
        let lock = ["lock", name, "--at", &at, "--log", "paxoskv_core=info"];
        let command = ["--", "sh", "-c", "echo token $PAXOSKV_FENCING_TOKEN; exec cat"];
        let holder = Shell::start_by(&instead(program), &[&lock[..], options, &command].concat());
        assert_eq!(holder.prints(0), "token 0");
        holder.seats(true, 3);
        Self(holder)
    }

    /// Restarts a seat, and waits until this client has reconnected. A client of the previous release redials only
    /// after a backoff, so without the wait the next restart could close its last links.
    pub fn restart(&self, cluster: &mut Cluster, seat: u8, signal: Signal, program: &Path) {
        cluster.stop(seat, signal);
        self.0.seats(true, 2);
        cluster.start_program(seat, program);
        cluster.complete();
        self.linked_to_all();
    }

    /// Waits until this client is linked to all three seats.
    pub fn linked_to_all(&self) {
        self.0.seats(true, 3);
    }

    /// Asserts that the lock is still held after a whole grace period, in which only acknowledged heartbeats keep a
    /// session alive. The period is over once a killed client's lock has been freed.
    pub fn assert_outlasts_grace(&mut self, cluster: &Cluster) {
        let killed = cluster.lock(&[1, 2, 3], "witness");
        killed.prints(0);
        killed.signal(Signal::SIGKILL);
        let mut next = cluster.lock(&[1, 2, 3], "witness");
        next.prints(0);
        next.close().done();
        assert_eq!(self.0.ask("still here"), "still here");
    }

    /// Releases the lock, which must not have been lost.
    pub fn release(mut self) {
        assert_eq!(self.0.ask("still here"), "still here");
        let ended = self.0.close();
        assert_eq!(ended.status, Some(0), "{ended:?}");
    }
}
