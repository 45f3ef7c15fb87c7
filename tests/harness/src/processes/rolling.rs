//! Rolling restarts under a held lock.

use super::{Arguments, Cluster, Shell, Signal};

/// The length of a rolling restart, and the grace period of the holder's session.
#[derive(Clone, Copy)]
pub struct Extent {
    /// The number of restarts with each signal.
    restarts: usize,
    grace_ms: u64,
}

/// With twice the default grace, because other tests and builds compete for the CPU.
pub const SHORT: Extent = Extent { restarts: 24, grace_ms: 2_000 };
/// With the default grace, for a test that has the machine to itself.
pub const LONG: Extent = Extent { restarts: 120, grace_ms: 1_000 };

/// Starts `paxoskv lock`, and waits until it has the lock.
pub fn lock(name: &str, at: &str, grace_ms: u64) -> Shell {
    let grace = format!("--session-grace={grace_ms}ms");
    let lock = Shell::start(&["lock", name, "--at", at, &grace, "--", "sh", "-c", "echo held; exec cat"]);
    assert_eq!(lock.prints(0), "held");
    lock
}

/// Starts the seats and a lock holder, and asserts that the lock survives while the seats restart in turn. `holder`
/// receives the grace period in milliseconds. Its process must echo its input for as long as it has the lock.
pub fn roll(cluster: &mut Cluster, seats: [Arguments; 3], extent: Extent, holder: impl Fn(u64) -> Shell) {
    let Extent { restarts, grace_ms: grace } = extent;
    let seats = seats.map(|seat| seat.with("--session-grace", format!("{grace}ms")));
    for seat in &seats {
        cluster.start_by(seat);
    }
    cluster.complete();
    let mut holder = holder(grace);
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        for (n, seat) in seats.iter().cycle().take(restarts).enumerate() {
            cluster.restart(seat, signal);
            assert!(holder.is_running(), "the lock was lost by restart {n} with {signal}");
        }
    }
    // A loss during the last restarts shows within a grace period, which is over once a killed holder is replaced.
    lock("witness", &cluster.address(1), grace).signal(Signal::SIGKILL);
    lock("witness", &cluster.address(1), grace);
    assert_eq!(holder.ask("still held"), "still held");
    assert_eq!(holder.close().status, Some(0));
}
