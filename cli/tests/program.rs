//! The program from the outside, as far as it needs no other node: its help, its errors, its exit statuses, and the
//! demo as a script.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

use std::io::Write;
use std::process::{Command, Output, Stdio};

/// A command without the options that the environment may have.
fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("PAXOSKV_") || name == "RUST_LOG") {
        command.env_remove(name);
    }
    command
}

fn run(command: &mut Command, input: &str) -> Output {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    // A program that needs no input may be gone already.
    child.stdin.take().unwrap().write_all(input.as_bytes()).ok();
    child.wait_with_output().unwrap()
}

fn paxoskv(arguments: &[&str], input: &str) -> Output {
    run(command(env!("CARGO_BIN_EXE_paxoskv")).args(arguments), input)
}

/// What is on the screen of a terminal after the program has run there, and this was typed.
#[cfg(target_os = "linux")]
fn at_a_terminal(arguments: &str, variable: Option<(&str, &str)>, typed: &str) -> String {
    let home = tempfile::tempdir().unwrap();
    let line = format!("'{}' {arguments}", env!("CARGO_BIN_EXE_paxoskv"));
    let mut terminal = command("timeout");
    terminal.args(["60", "script", "--quiet", "--command", &line, "/dev/null"]);
    for name in ["NO_COLOR", "CLICOLOR_FORCE", "CI"] {
        terminal.env_remove(name);
    }
    terminal.env("SHELL", "/bin/sh").env("TERM", "xterm").env("XDG_STATE_HOME", home.path());
    text(&run(terminal.envs(variable), typed).stdout)
}

/// An address of this machine at which nothing listens.
fn free_address() -> String {
    std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string()
}

/// A secret that is short, in a file that others can read.
#[cfg(unix)]
fn weak_secret(folder: &tempfile::TempDir) -> String {
    let file = folder.path().join("weak");
    std::fs::write(&file, "password").unwrap();
    std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    file.display().to_string()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Asserts the exit status and that standard error is one line that begins with `error: `, which it returns.
fn error(arguments: &[&str], status: i32) -> String {
    let output = paxoskv(arguments, "");
    let line = text(&output.stderr);
    assert_eq!(output.status.code(), Some(status), "{arguments:?}: {line}");
    assert_eq!(output.stdout, b"", "{arguments:?}");
    assert!(line.starts_with("error: ") && line.lines().count() == 1, "{arguments:?}: {line}");
    line
}

#[test]
fn help_names_every_command() {
    let output = paxoskv(&["--help"], "");
    assert!(output.status.success());
    let help = text(&output.stdout);
    for command in
        ["demo", "node", "put", "get", "erase", "owner", "watch", "keys", "bucket", "lock", "status", "bench"]
    {
        assert!(help.contains(&format!("\n  {command} ")), "{command} in {help}");
    }
}

#[test]
fn usage_errors_are_one_line_and_status_2() {
    for arguments in [
        &["frobnicate"] as &[_],
        &["put", "key"],
        &["get"],
        &["get", "key", "--wait", "--local"],
        &["put", "key", "value", "--ephemeral"],
        &["put", "key", "value", "--bound-to-session", "me"],
        &["put", "key", "value", "--until", "tomorrow"],
        &["watch"],
        &["bucket"],
        &["lock", "name"],
        &["session"],
        &["node", "0"],
        &["node", "1", "--transport", "pigeon"],
        &["node", "4", "--memory", "--listen", "127.0.0.1:0"],
        &["node", "1", "--memory", "--listen", "0.0.0.0:0"],
        &["node", "1", "--memory", "--listen", "127.0.0.1:0", "--allow-origin", "nonsense"],
        &["get", "key", "--timeout", "soon"],
        &["bench", "--gets", "70", "--erases", "40"],
        &["get", "key", "--log", "a=b=c"],
    ] {
        error(arguments, 2);
    }
}

#[test]
fn errors_are_json_where_json_is_wanted() {
    for (arguments, status, code, word) in [
        (&["gte", "k", "--json"][..], 2, "InvalidArgument", "'get'"),
        (&["get", "k", "--at", "127.0.0.1:1", "--timeout", "0", "--json"], 4, "NoQuorum", "127.0.0.1:1"),
    ] {
        let output = paxoskv(arguments, "");
        assert_eq!(output.status.code(), Some(status));
        let line: serde_json::Value = serde_json::from_slice(&output.stderr).unwrap();
        assert_eq!((&line["status"], &line["code"]), (&status.into(), &code.into()));
        assert!(line["error"].as_str().unwrap().contains(word), "{line}");
    }
}

#[test]
fn input_above_any_limit_does_not_misstate_the_limit() {
    let file = tempfile::tempfile().unwrap();
    file.set_len(100 << 20).unwrap();
    let mut set = command(env!("CARGO_BIN_EXE_paxoskv"));
    let output = set.args(["set", "k", "-", "--at", &free_address()]).stdin(file).output().unwrap();
    let line = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{line}");
    assert!(line.contains("more than 64 MiB") && line.contains("1MiB by default"), "{line}");
}

#[test]
fn what_is_listed_can_be_typed() {
    let script = "put 117.63331139400017 a\nput '\"1\"' b\nput '\"\\u001b[2J\"' c\nput 1 d\nkeys\nget 117.63331139400017";
    let output = paxoskv(&["demo"], script);
    let printed = text(&output.stdout);
    let mut lines: Vec<&str> = printed.lines().collect();
    assert_eq!(lines.pop(), Some("a"), "{output:?}");
    let mut keys = lines.split_off(4);
    keys.sort_unstable();
    assert_eq!(keys, ["\"1\"", "\"\\u001b[2J\"", "1", "117.63331139400017"]);
}

#[test]
fn names_reach_no_output_with_control_characters() {
    let name = "name\x1b[31m\u{9b}\nERROR forged";
    let key = name.replace('\n', "");
    let script = format!("get '{key}'\nget '{key}' --json\nbucket drop '{key}'\nstatus\n");
    for format in ["text", "json"] {
        let node =
            ["node", "1", "--cluster-size=1", "--memory", "--listen=127.0.0.1:0", "--shell", "--log=info"];
        let output = paxoskv(&[&node[..], &["--cluster", name, "--log-format", format]].concat(), &script);
        let printed = text(&[output.stdout, output.stderr].concat());
        assert!(printed.contains(r"absent: name\u001b[31m\u009bERROR forged has no value"), "{printed}");
        assert!(printed.contains(r"of cluster name\u001b[31m\u009b\nERROR forged"), "{printed}");
        assert!(!printed.contains(['\x1b', '\u{9b}']) && !printed.contains("\nERROR"), "{printed:?}");
    }
}

#[test]
fn a_piped_value_keeps_its_control_characters() {
    let output = paxoskv(&["demo", "--cluster-size", "1"], "put k 'a\x1b[2J\tb'\nget k --raw");
    assert_eq!(text(&output.stdout), "a\x1b[2J\tb\na\x1b[2J\tb");
}

#[test]
fn nobody_to_ask_is_status_4_and_says_what_to_do() {
    let free = free_address();
    for arguments in [
        &["get", "k", "--at", &free, "--timeout", "300ms"] as &[_],
        &["put", "k", "v", "--at", &free, "--timeout", "300ms"],
    ] {
        let line = error(arguments, 4);
        assert!(line.contains(&free) && line.contains("--at"), "{line}");
    }
}

/// A pipe that somebody has yet to write a secret to.
#[cfg(unix)]
fn pipe(folder: &tempfile::TempDir) -> String {
    let path = folder.path().join("secret").display().to_string();
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    path
}

#[cfg(unix)]
#[test]
fn a_timeout_holds_for_the_whole_command_and_not_for_each_step() {
    use std::time::Duration;

    let free = free_address();
    let folder = tempfile::tempdir().unwrap();
    let (secret, text) = (pipe(&folder), "what nobody else knows");
    let file = folder.path().join("copy");
    std::fs::write(&file, text).unwrap();
    let mut node = command(env!("CARGO_BIN_EXE_paxoskv"));
    node.args(["node", "1", "--cluster-size", "1", "--memory", "--listen", &free, "--secret-file"])
        .arg(&file);
    std::thread::scope(|scope| {
        let late_node = scope.spawn(|| {
            // Opening the pipe waits for the command, whose 3 s have begun by then. They are over when the node starts,
            // but another 3 s after the secret would not be. A slow machine only makes the node later.
            let mut writer = std::fs::OpenOptions::new().write(true).open(&secret).unwrap();
            std::thread::sleep(Duration::from_millis(2_800));
            writer.write_all(text.as_bytes()).ok();
            drop(writer);
            std::thread::sleep(Duration::from_millis(400));
            node.stderr(Stdio::null()).spawn().unwrap()
        });
        let output = paxoskv(&["get", "k", "--at", &free, "--secret-file", &secret, "--timeout", "3s"], "");
        let mut node = late_node.join().unwrap();
        node.kill().unwrap();
        node.wait().unwrap();
        assert_eq!(output.status.code(), Some(4), "{output:?}");
    });
}

#[cfg(unix)]
#[test]
fn a_timeout_ends_a_command_that_has_not_got_its_secret() {
    let folder = tempfile::tempdir().unwrap();
    let secret = pipe(&folder);
    let waiting = ["--secret-file", &secret, "--timeout", "300ms"];
    error(&[&["get", "k"], waiting.as_slice()].concat(), 4);
    error(&[&["status"], waiting.as_slice()].concat(), 4);
    error(&[&["lock", "l"], waiting.as_slice(), &["--", "true"]].concat(), 4);
}

#[test]
fn an_address_in_use_is_named() {
    let holder = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = holder.local_addr().unwrap().to_string();
    let line = error(&["node", "1", "--memory", "--listen", &address], 1);
    assert!(line.contains(&address), "{line}");
}

#[test]
fn an_environment_variable_stands_for_an_option() {
    for (words, variable, value, names) in [
        (&["get", "key"][..], "PAXOSKV_TIMEOUT", "soon", "--timeout"),
        (&["node"], "PAXOSKV_SEAT", "99", "99"),
        (&["node", "1", "--memory"], "PAXOSKV_SESSION_GRACE", "1ms", "--session-grace"),
        (&["get", "key"], "PAXOSKV_LOG", "a=b=c", "--log"),
    ] {
        let program = Command::new(env!("CARGO_BIN_EXE_paxoskv")).args(words).env(variable, value).output();
        let output = program.unwrap();
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        let line = text(&output.stderr);
        assert!(line.starts_with(&format!("error: {variable}: ")) && line.contains(names), "{line}");
    }
}

#[test]
fn the_command_line_wins_over_the_environment_and_that_over_a_file() {
    for (typed, variable, kept_in) in [
        (None, None, Some("file")),
        (None, Some(("PAXOSKV_DATA", "variable")), Some("variable")),
        (None, Some(("PAXOSKV_MEMORY", "yes")), None),
        (None, Some(("PAXOSKV_MEMORY", "no")), Some("file")),
        (Some("--memory"), None, None),
        (Some("--memory"), Some(("PAXOSKV_DATA", "variable")), None),
        (Some("--data=typed"), Some(("PAXOSKV_MEMORY", "yes")), Some("typed")),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("options"), "data = 'file'\ncluster-size = 1\n").unwrap();
        let mut node = command(env!("CARGO_BIN_EXE_paxoskv"));
        node.args(["node", "1", "--shell", "--listen", "127.0.0.1:0", "--config", "options"]).args(typed);
        let output = run(node.envs(variable).current_dir(folder.path()), "put a b");
        assert_eq!(text(&output.stdout), "b\n", "{typed:?} {variable:?}: {}", text(&output.stderr));
        let is_there = |name: &&str| folder.path().join(name).exists();
        let kept: Vec<&str> = ["file", "variable", "typed"].into_iter().filter(is_there).collect();
        assert_eq!(kept, Vec::from_iter(kept_in), "{typed:?} {variable:?}");
    }
}

#[test]
fn a_file_does_not_change_what_only_looks_like_its_options() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("options");
    std::fs::write(&file, "prefix = 'users/'\nbucket = 'shop'\n").unwrap();
    let free = free_address();
    let options = [
        "--at",
        &free,
        "--timeout",
        "300ms",
        "--log",
        "paxoskv::input=info",
        "--config",
        file.to_str().unwrap(),
    ];
    // A pass for these keys would need no node. A benchmark with this prefix would need --keys.
    for command in ["ticket", "bench"] {
        let output = paxoskv(&[&[command], options.as_slice()].concat(), "");
        assert_eq!((output.status.code(), text(&output.stdout)), (Some(4), String::new()));
        assert_eq!(text(&output.stderr).matches("is ignored").count(), 2, "{output:?}");
    }
}

#[cfg(unix)]
#[test]
fn every_command_that_uses_a_weak_secret_warns_of_it_once() {
    let folder = tempfile::tempdir().unwrap();
    let (secret, free) = (weak_secret(&folder), free_address());
    let reach = ["--at", &free, "--timeout", "300ms", "--secret-file", &secret];
    for (command, rest) in [
        (&["get", "k"] as &[_], &[] as &[_]),
        (&["status"], &[]),
        (&["ticket"], &[]),
        (&["bench"], &[]),
        (&["lock", "l"], &["--", "true"]),
    ] {
        let printed = text(&paxoskv(&[command, &reach, rest].concat(), "").stderr);
        let lines: Vec<&str> = printed.lines().collect();
        assert!(lines.len() == 2 && lines[1].starts_with("error: "), "{command:?}: {printed}");
        assert!(lines[0].contains("shorter than 16 bytes") && lines[0].contains("chmod 600"), "{printed}");
    }
    // Programs read this, and expect one line of JSON.
    let output = paxoskv(&[&["get", "k", "--json"], reach.as_slice()].concat(), "");
    serde_json::from_slice::<serde_json::Value>(&output.stderr).unwrap();
}

#[cfg(unix)]
#[test]
fn a_client_warns_of_a_ticket_that_others_can_read() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, secret) = ("demo".into(), Some(b"what nobody else knows".to_vec()));
    let ticket =
        paxoskv::ticket::Ticket { cluster, cluster_size: 3, addresses: vec![free_address()], secret };
    let file = folder.path().join("ticket");
    std::fs::write(&file, ticket.to_string()).unwrap();
    std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    let output =
        paxoskv(&["get", "k", "--ticket", &format!("@{}", file.display()), "--timeout", "300ms"], "");
    assert_eq!(text(&output.stderr).matches("chmod 600").count(), 1, "{output:?}");
}

#[cfg(unix)]
#[test]
fn a_check_looks_at_the_port_and_the_secret() {
    let folder = tempfile::tempdir().unwrap();
    let (data, secret) = (folder.path().display().to_string(), weak_secret(&folder));
    let holder = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (taken, free) = (holder.local_addr().unwrap().to_string(), free_address());
    for (options, findings) in [
        (&["--listen", &free] as &[_], [format!("ok     port: {free} is free"), "ok     secret: ".into()]),
        (
            &["--listen", &taken],
            ["wrong  port: another program is listening".into(), "ok     secret: ".into()],
        ),
        (
            &["--listen", "0.0.0.0:0"],
            ["ok     port: ".into(), "wrong  secret: required to listen on 0.0.0.0:0".into()],
        ),
        (
            &["--listen", &free, "--secret-file", &secret],
            ["ok     port: ".into(), format!("wrong  secret: {secret} is shorter than 16 bytes")],
        ),
    ] {
        let output = paxoskv(&[&["check", "--data", &data], options].concat(), "");
        let printed = text(&output.stdout);
        assert!(findings.iter().all(|finding| printed.contains(finding)), "{options:?}: {printed}");
        assert_eq!(text(&output.stderr), "", "{options:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn colours_at_a_terminal_can_be_refused() {
    let folder = tempfile::tempdir().unwrap();
    // This logs a warning, and then says that nobody is there.
    let warns = format!("get k --at {} --timeout 0 --secret-file '{}'", free_address(), weak_secret(&folder));
    for (arguments, words) in [(warns.as_str(), "chmod 600"), ("--help", "Usage")] {
        for (variable, is_coloured) in
            [(None, true), (Some(("NO_COLOR", "1")), false), (Some(("TERM", "dumb")), false)]
        {
            let printed = at_a_terminal(arguments, variable, "");
            assert!(printed.contains(words), "{printed}");
            assert_eq!(printed.contains('\x1b'), is_coloured, "{arguments} {variable:?}: {printed:?}");
        }
    }
}

#[cfg(target_os = "linux")]
#[test]
fn each_line_that_is_pasted_at_a_terminal_is_a_command() {
    // A terminal marks the beginning and the end of what is pasted. Then somebody presses Enter.
    let pasted = "\x1b[200~put a b\rput c d --json\rexit\x1b[201~\r";
    let printed = at_a_terminal("demo", None, pasted);
    assert!(printed.contains(r#"{"value":"d","generation":0,"won":true}"#), "{printed}");
}

#[test]
fn the_demo_runs_a_script_and_its_status_is_that_of_the_last_failure() {
    let script = "\
# the first put wins
put leader me --json
put leader you
get leader
put point '{\"x\":1.0}' --erasable
erase point
get point --default none
get nobody
erase leader
frobnicate
get nobody
keys
";
    let output = paxoskv(&["demo"], script);
    let expected = "{\"value\":\"me\",\"generation\":0,\"won\":true}\nme\nme\n{\"x\":1}\nnone\nleader\n";
    assert_eq!(text(&output.stdout), expected, "{}", text(&output.stderr));
    assert_eq!(output.status.code(), Some(3));
    let errors: Vec<String> = text(&output.stderr)
        .lines()
        .filter_map(|line| line.split_once(": ").map(|(kind, _)| kind.to_owned()))
        .filter(|kind| ["error", "absent"].contains(&kind.as_str()))
        .collect();
    assert_eq!(errors, ["absent", "error", "error", "absent"]);
}

#[test]
fn a_script_ends_at_exit() {
    let output = paxoskv(&["demo", "--cluster-size", "1"], "put a b\nexit\nput c d\n");
    assert_eq!(text(&output.stdout), "b\n");
    assert!(output.status.success());
}

#[test]
fn completions_end_quietly_if_the_reader_has_gone() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut completions = command(env!("CARGO_BIN_EXE_paxoskv"));
    let output = completions.args(["completions", "bash"]).stdout(writer).output().unwrap();
    assert_eq!((output.status.code(), text(&output.stderr)), (Some(0), String::new()));
}
