//! `paxoskv lock`: one command at a time, each with a higher token, whatever becomes of those who held it.

use paxoskv_harness::also_over_libp2p;
use paxoskv_harness::processes::{Cluster, Printed, Process, Shell, Signal, until};

#[cfg(target_os = "linux")]
also_over_libp2p!(
    a_command_line_client_asks_for_no_huge_pages,
    a_command_has_a_token_and_its_status_is_the_locks,
    a_lock_that_is_not_granted_in_time_is_status_4,
    a_killed_holder_is_succeeded_with_a_higher_token,
    a_killed_holder_takes_its_command_along,
    a_lost_lock_stops_children_that_ignore_sigterm_and_outlive_their_script,
    a_signal_that_ends_the_holder_or_the_keeper_stops_the_children,
    a_command_that_finishes_can_leave_a_daemon,
    the_command_shares_the_terminal_with_its_pipeline,
    signals_are_passed_on_unless_a_terminal_sent_them_to_all,
    a_closed_terminal_ends_the_command_of_a_lock_that_leads_the_session,
    the_end_of_a_terminals_session_is_not_passed_on,
    a_holder_that_stood_still_ends_its_command,
    a_command_that_does_not_end_is_killed_before_the_next_holder_can_start,
);

/// Times that are short enough to wait for.
const SOON: &[&str] = &["--peer-timeout", "1s", "--session-grace", "1s"];

/// Runs a command under a lock.
#[track_caller]
fn locked(cluster: &Cluster, options: &[&str], command: &[&str]) -> Printed {
    let at = cluster.address(1);
    Process::start(&[&["lock", "printer", "--at", &at], options, &["--"], command].concat(), b"").end()
}

/// The token that a command printed.
#[track_caller]
fn token(lock: &Process) -> u64 {
    let line = lock.prints(0);
    let number = line.strip_prefix("token ").and_then(|token| token.parse().ok());
    number.unwrap_or_else(|| panic!("a token: {line}"))
}

#[test]
fn a_command_has_a_token_and_its_status_is_the_locks() {
    let cluster = Cluster::up(&[]);
    let print = "echo $PAXOSKV_FENCING_TOKEN";
    let first = locked(&cluster, &[], &["sh", "-c", print]).done();
    let second = locked(&cluster, &[], &["sh", "-c", print]).done();
    assert_eq!((first.line(), second.line()), ("0", "1"));
    assert_eq!(locked(&cluster, &[], &["sh", "-c", "exit 7"]).status, Some(7));
    assert_eq!(locked(&cluster, &[], &["sh", "-c", "kill -9 $$"]).status, Some(128 + 9));
    for (command, status) in [("/no/such/command", 127), ("/dev/null", 126)] {
        let none = locked(&cluster, &[], &[command]);
        assert!(none.failed(status).contains(command), "{none:?}");
    }

    // Signals go to the command, and the lock is free when that has ended.
    for (signal, status) in [
        (Signal::SIGTERM, 143),
        (Signal::SIGINT, 130),
        (Signal::SIGHUP, 129),
        (Signal::SIGQUIT, 131),
        (Signal::SIGUSR1, 138),
    ] {
        let lock = cluster.lock(&[1, 2, 3], "printer");
        lock.prints(0);
        lock.signal(signal);
        assert_eq!(lock.end().status, Some(status));
        locked(&cluster, &[], &["true"]).done();
    }
}

#[test]
fn a_lock_that_is_not_granted_in_time_is_status_4() {
    let mut cluster = Cluster::up(&[]);
    let mut lock = cluster.lock(&[1, 2, 3], "printer");
    lock.prints(0);
    let late = locked(&cluster, &["--timeout", "500ms"], &["echo", "ran"]);
    let error = late.failed(4);
    assert!(error.contains("process ") && error.contains("longer timeout"), "{error}");
    assert_eq!(error.matches("printer").count(), 1, "{error}");
    // Another lock is another's affair.
    let mut other = cluster.lock(&[2], "scanner");
    other.prints(0);
    other.close().done();
    lock.close().done();

    cluster.kill(2);
    cluster.kill(3);
    cluster.node(1).seats(false, 1);
    let alone = locked(&cluster, &["--timeout", "500ms"], &["echo", "ran"]);
    assert!(alone.failed(4).contains("no quorum"), "{alone:?}");
    cluster.kill(1);
    let nobody = locked(&cluster, &["--timeout", "500ms"], &["echo", "ran"]);
    assert!(nobody.failed(4).contains("no node answered"), "{nobody:?}");
    assert!([late, alone, nobody].iter().all(|printed| printed.out.is_empty()));
}

#[test]
fn a_killed_holder_is_succeeded_with_a_higher_token() {
    let cluster = Cluster::up(SOON);
    let mut first = cluster.lock(&[1, 2, 3], "printer");
    let before = token(&first);
    let mut second = cluster.lock(&[1, 2, 3], "printer");
    cluster.observers(1, 2);
    assert!(second.printed().out.is_empty(), "{:?}", second.printed());
    first.signal(Signal::SIGKILL);
    assert!(token(&second) > before);
    assert_eq!(first.close().status, Some(-9));
    second.close().done();
}

#[cfg(target_os = "linux")]
#[test]
fn a_killed_holder_takes_its_command_along() {
    let cluster = Cluster::up(SOON);
    let lock = Process::start(
        &["lock", "printer", "--at", &cluster.address(1), "--", "sh", "-c", "echo $$; exec sleep 600"],
        b"",
    );
    let command = lock.prints(0);
    lock.signal(Signal::SIGKILL);
    until("the command's end", || has_ended(&command));
}

/// Starts a script with a child, an orphan and a child in another session. Returns their IDs after that of its parent.
#[cfg(target_os = "linux")]
fn family(cluster: &Cluster, name: &str, prelude: &str) -> (Process, [String; 4]) {
    let child = format!("sh -c '{prelude} echo $$; exec sleep 120 >&- 2>&-'");
    let script = format!("echo $PPID; {child} & ({child} &); setsid {child} & wait");
    let lock = Process::start(&["lock", name, "--at", &cluster.address(1), "--", "sh", "-c", &script], b"");
    let ids = [0, 1, 2, 3].map(|line| lock.prints(line));
    (lock, ids)
}

#[cfg(target_os = "linux")]
#[test]
fn a_lost_lock_stops_children_that_ignore_sigterm_and_outlive_their_script() {
    let mut cluster = Cluster::up(&[]);
    let [stolen, cut_off] = ["printer", "scanner"].map(|name| family(&cluster, name, r#"trap "" TERM;"#));
    let check = |(lock, ids): (Process, [String; 4])| {
        assert!(lock.end().failed(5).contains("the command was terminated"));
        assert_eq!(ids.map(|id| has_ended(&id)), [Some(()); 4]);
    };
    locked(&cluster, &["--steal"], &["true"]).done();
    check(stolen);
    cluster.kill(2);
    cluster.kill(3);
    check(cut_off);
}

#[cfg(target_os = "linux")]
#[test]
fn a_signal_that_ends_the_holder_or_the_keeper_stops_the_children() {
    let cluster = Cluster::up(&[]);
    for (signal, is_for_keeper) in
        [(Signal::SIGTERM, false), (Signal::SIGKILL, true), (Signal::SIGKILL, false)]
    {
        let (lock, ids) = family(&cluster, "printer", "");
        if is_for_keeper {
            nix::sys::signal::kill(nix::unistd::Pid::from_raw(ids[0].parse().unwrap()), signal).unwrap();
        } else {
            lock.signal(signal);
        }
        // The output ends when the keeper has exited too.
        lock.end();
        assert!(ids[1..].iter().all(|id| has_ended(id).is_some()), "{signal}, {is_for_keeper}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_command_that_finishes_can_leave_a_daemon() {
    let started = locked(&Cluster::up(&[]), &[], &["sh", "-c", "sleep 120 >&- 2>&- & echo $!"]).done();
    assert_eq!(has_ended(started.line()), None);
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(started.line().parse().unwrap()), Signal::SIGKILL)
        .unwrap();
}

#[cfg(target_os = "linux")]
#[test]
fn the_command_shares_the_terminal_with_its_pipeline() {
    use std::io::Write;

    let cluster = Cluster::up(&[]);
    let (mut terminal, by) =
        terminal(r#""$@" | { read first; read second </dev/tty; echo $first $second; }"#);
    let script = "read line </dev/tty; while echo $line; do sleep 0.1; done";
    let lock = Process::start_by(
        &by,
        &["lock", "printer", "--at", &cluster.address(1), "--", "sh", "-c", script],
        b"",
    );
    terminal.write_all(b"one\ntwo\n").unwrap();
    assert_eq!(lock.end().done().line(), "one two");
}

#[test]
#[cfg(target_os = "linux")]
fn a_command_line_client_asks_for_no_huge_pages() {
    let maps = locked(&Cluster::up(&[]), &[], &["sh", "-c", "grep -cw hg /proc/$PPID/smaps; true"]).done();
    assert_eq!(maps.line(), "0");
}

/// Whether the process of that number has ended.
#[cfg(target_os = "linux")]
fn has_ended(process: &str) -> Option<()> {
    // One that nobody has waited for yet is a zombie.
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    (status.is_empty() || status.contains("State:\tZ")).then_some(())
}

/// A terminal, and what starts the program in its foreground: a shell that leads the terminal's session, and runs this line.
#[cfg(target_os = "linux")]
fn terminal(line: &str) -> (nix::pty::PtyMaster, [String; 5]) {
    use nix::fcntl::OFlag;
    use nix::pty::{grantpt, posix_openpt, ptsname_r, unlockpt};

    // No other process keeps it open.
    let terminal = posix_openpt(OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_CLOEXEC).unwrap();
    grantpt(&terminal).unwrap();
    unlockpt(&terminal).unwrap();
    let script = format!("exec 3<>{}; {line}", ptsname_r(&terminal).unwrap());
    (terminal, ["setsid", "sh", "-c", &script, "sh"].map(str::to_owned))
}

/// Ctrl-C reaches all processes in the foreground of a terminal, so the command has it already. This one has left the terminal,
/// which shows what is passed on.
#[cfg(target_os = "linux")]
#[test]
fn signals_are_passed_on_unless_a_terminal_sent_them_to_all() {
    use std::io::Write;

    let cluster = Cluster::up(&[]);
    let (mut terminal, by) = terminal(r#"exec "$@""#);
    let counts = "trap 'echo interrupted' INT; trap 'exit 0' TERM; echo ready; while :; do sleep 0.1; done";
    let at = cluster.address(1);
    let lock = ["lock", "printer", "--at", &at, "--", "setsid", "sh", "-c", counts];
    let lock = Process::start_by(&by, &lock, b"");
    assert_eq!(lock.prints(0), "ready");
    lock.signal(Signal::SIGINT);
    assert_eq!(lock.prints(1), "interrupted");
    terminal.write_all(b"\x03").unwrap();
    lock.stays(std::time::Duration::from_millis(500));
    lock.signal(Signal::SIGTERM);
    assert_eq!(lock.end().out, ["ready", "interrupted"]);
}

/// The leader of a terminal's session gets SIGHUP when the terminal is closed, and its command does not.
#[cfg(target_os = "linux")]
#[test]
fn a_closed_terminal_ends_the_command_of_a_lock_that_leads_the_session() {
    let cluster = Cluster::up(&[]);
    let (terminal, by) = terminal(r#"exec "$@""#);
    let at = cluster.address(1);
    let script = "trap 'echo closed; exit 0' HUP; echo ready; while :; do sleep 0.1; done";
    let lock = Process::start_by(&by, &["lock", "printer", "--at", &at, "--", "sh", "-c", script], b"");
    assert_eq!(lock.prints(0), "ready");
    drop(terminal);
    assert_eq!(lock.end().done().out, ["ready", "closed"]);
}

/// When the leader of the session has ended, all processes in the foreground get SIGHUP, so the command has it already. This one
/// has left the terminal, which shows what is passed on.
#[cfg(target_os = "linux")]
#[test]
fn the_end_of_a_terminals_session_is_not_passed_on() {
    use nix::sys::signal::kill;

    let cluster = Cluster::up(&[]);
    let (_terminal, by) = terminal(r#""$@"; exit"#);
    let at = cluster.address(1);
    let script =
        "trap 'echo closed' HUP; trap 'echo asked' USR1; echo $PPID; for i in $(seq 600); do sleep 0.1; done";
    let lock = ["lock", "printer", "--at", &at, "--", "setsid", "sh", "-c", script];
    let shell = Process::start_by(&by, &lock, b"");
    let lock = nix::unistd::Pid::from_raw(shell.prints(0).parse().unwrap());
    shell.signal(Signal::SIGKILL);
    until("the shell's end", || has_ended(&shell.id().to_string()));
    // It comes after the other one, and is passed on after it.
    kill(lock, Signal::SIGUSR1).unwrap();
    assert_eq!(shell.prints(1), "asked");
    kill(lock, Signal::SIGTERM).unwrap();
    shell.end();
}

#[test]
fn a_holder_that_stood_still_ends_its_command() {
    let cluster = Cluster::up(SOON);
    let first = cluster.lock(&[1, 2, 3], "printer");
    let before = token(&first);
    let mut second = cluster.lock(&[1, 2, 3], "printer");
    first.signal(Signal::SIGSTOP);
    assert!(token(&second) > before);
    first.signal(Signal::SIGCONT);
    let ended = first.end();
    assert!(ended.failed(5).contains("lost the lock \"printer\""), "{ended:?}");
    second.close().done();
}

#[test]
fn a_lock_without_times_of_its_own_outlasts_a_pause_of_the_seats() {
    let cluster = Cluster::up(&["--session-grace", "10m"]);
    let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
    let [mut follower, explicit] =
        [&["follower"][..], &["explicit", "--session-grace", "1s"]].map(|options| {
            let lock = ["lock", "--at", &at, "--log", "paxoskv_core=info"];
            let lock =
                Shell::start(&[&lock[..], options, &["--", "sh", "-c", "echo held; exec cat"]].concat());
            assert_eq!(lock.prints(0), "held");
            lock.seats(true, 3);
            lock
        });
    (1..=2).for_each(|seat| cluster.node(seat).signal(Signal::SIGSTOP));
    let ended = explicit.end();
    let is_lost = ended.err.iter().any(|line| line.contains("out of contact with a quorum"));
    assert!(ended.status == Some(5) && is_lost, "{ended:?}");
    // The links time out long after the default `suspend_after`.
    follower.seats(false, 1);
    (1..=2).for_each(|seat| cluster.node(seat).signal(Signal::SIGCONT));
    assert_eq!(follower.ask("still here"), "still here");
    let ended = follower.close();
    assert_eq!(ended.status, Some(0), "{ended:?}");
}

#[test]
fn a_command_that_does_not_end_is_killed_before_the_next_holder_can_start() {
    let grace = ["--session-grace", "300ms"];
    let mut cluster = Cluster::up(&grace);
    let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
    // The shell would report that its `sleep` was terminated.
    let script = "exec 2>/dev/null; trap 'echo asked' TERM; echo ready; while :; do echo; sleep 0.01; done";
    let command = ["--", "sh", "-c", script];
    let lock = [&["lock", "printer", "--at", &at], grace.as_slice(), &command].concat();
    let lock = Process::start(&lock, b"");
    assert_eq!(lock.prints(0), "ready");
    cluster.kill(1);
    cluster.kill(2);
    let ended = lock.end();
    assert!(ended.failed(5).contains("out of contact with a quorum"), "{ended:?}");
    // A session ends 150 ms after its holder was told, or later. A command that is killed at once does not say that it was asked.
    let asked = ended.out.iter().rposition(|line| line == "asked");
    let later = asked.map_or(0, |asked| ended.out.len() - asked);
    assert!(later < 15, "it went on for {later} hundredths of a second");
}

#[cfg(target_os = "linux")]
#[test]
fn dies_of_ctrl_c_after_the_release() {
    use std::io::Write;

    let cluster = Cluster::up(&[]);
    let at = cluster.address(1);
    for (prelude, status) in [(":", -2), ("trap 'exit 130' INT", -2), ("trap 'sleep 1; exit 7' INT", 7)] {
        let (mut terminal, by) = terminal(r#"exec "$@""#);
        let script = format!("{prelude}; echo ready; while :; do sleep 0.1; done");
        let lock = Process::start_by(
            &by,
            &["lock", "printer", "--ttl", "1h", "--at", &at, "--", "sh", "-c", &script],
            b"",
        );
        lock.prints(0);
        terminal.write_all(b"\x03").unwrap();
        assert_eq!(lock.end().status, Some(status), "{prelude}");
        locked(&cluster, &["--ttl", "1h", "--timeout", "0"], &["true"]).done();
    }
}

#[test]
fn forwards_signals_after_a_warning() {
    let cluster = Cluster::up(&[]);
    let (at, by) = (cluster.address(1), ["env", "PAXOSKV_MISSPELT=1"].map(str::to_owned));
    let script = "trap 'exit 7' TERM; echo ready; while :; do sleep 0.1; done";
    let lock = Process::start_by(
        &by,
        &["lock", "printer", "--ttl", "1h", "--at", &at, "--", "sh", "-c", script],
        b"",
    );
    lock.prints(0);
    lock.signal(Signal::SIGTERM);
    assert_eq!(lock.end().status, Some(7));
}

#[cfg(target_os = "linux")]
#[test]
fn children_stop_and_continue_with_the_holder() {
    let cluster = Cluster::up(&[]);
    let (at, script) = (cluster.address(1), "setsid sh -c 'echo $$; exec sleep 600' & wait");
    let lock =
        Process::start(&["lock", "printer", "--ttl", "1h", "--at", &at, "--", "sh", "-c", script], b"");
    let child = lock.prints(0);
    let status = || std::fs::read_to_string(format!("/proc/{child}/status")).unwrap();
    for (signal, state) in
        [(Signal::SIGSTOP, "stopped"), (Signal::SIGCONT, "sleeping"), (Signal::SIGSTOP, "stopped")]
    {
        lock.signal(signal);
        until(state, || status().contains(state).then_some(()));
    }
    locked(&cluster, &["--ttl", "1h", "--steal"], &["true"]).done();
    lock.signal(Signal::SIGCONT);
    lock.end().failed(5);
    assert_eq!(has_ended(&child), Some(()));
}

#[test]
fn conflict_exit_code_means_a_held_lock() {
    let cluster = Cluster::up(&["--peer-timeout", "1m"]);
    let run = |code, timeout| {
        locked(
            &cluster,
            &["--ttl", "1h", "--conflict-exit-code", code, "--timeout", timeout],
            &["echo", "ran"],
        )
    };
    assert_eq!(run("75", "1m").done().line(), "ran");
    run("256", "0").failed(2);
    paxoskv_harness::http::ask(&cluster.address(1), "POST /v1/locks/printer?ttl=1h", &[], b"").is(200);
    for (code, timeout) in [("75", "0"), ("0", "0"), ("75", "3s")] {
        let held = run(code, timeout);
        assert_eq!((held.status, held.out.len(), held.err.len()), (code.parse().ok(), 0, 0), "{held:?}");
    }
    // The first seat still counts the others as up.
    (2..=3).for_each(|seat| cluster.node(seat).signal(Signal::SIGSTOP));
    run("75", "1s").failed(4);
}
