//! Rolling restarts under a held lock.

use super::{Arguments, Cluster, Shell, Signal};

/// The restarts per signal, and the grace in milliseconds. Only the long tier has the machine to itself, so only it can
/// rely on a holder never being descheduled for half of the default grace.
fn extent() -> (usize, u64) {
    if std::env::var_os("PAXOSKV_TEST_LONG").is_some() { (120, 1_000) } else { (24, 2_000) }
}

/// Starts `paxoskv lock`, and waits until it has the lock.
pub fn lock(name: &str, at: &str) -> Shell {
    let grace = format!("--session-grace={}ms", extent().1);
    let lock = Shell::start(&["lock", name, "--at", at, &grace, "--", "sh", "-c", "echo held; exec cat"]);
    assert_eq!(lock.prints(0), "held");
    lock
}

/// Starts the seats and a holder, and asserts that it keeps its lock while they restart in turn. The holder is given the
/// grace in milliseconds, and must echo its input for as long as it has the lock.
pub fn roll(cluster: &mut Cluster, seats: [Arguments; 3], holder: impl Fn(u64) -> Shell) {
    let (restarts, grace) = extent();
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
    lock("witness", &cluster.address(1)).signal(Signal::SIGKILL);
    lock("witness", &cluster.address(1));
    assert_eq!(holder.ask("still held"), "still held");
    assert_eq!(holder.close().status, Some(0));
}
