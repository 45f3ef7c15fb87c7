//! Every option, variable and configuration key takes effect, or is refused or logged by name.

use std::collections::BTreeSet;

use paxoskv_harness::processes::{Printed, Process, free_port, run, write_secret};
use serde_json::Value as Json;
use tempfile::TempDir;

pub(super) const SECRET: &str = "0123456789abcdef0123";

/// A one-seat cluster, and a working directory that has its secret in the file `secret`.
pub(super) struct Desk {
    dir: TempDir,
    at: String,
    _node: Process,
}

impl Desk {
    pub(super) fn new() -> Self {
        let (dir, at) = (TempDir::new().unwrap(), format!("127.0.0.1:{}", free_port()));
        let secret = dir.path().join("secret").display().to_string();
        write_secret(&secret, SECRET);
        let line = ["node", "1", "--cluster-size=1", "--memory", "--listen", &at, "--secret-file", &secret];
        let node = Process::start(&line, b"");
        node.seats(true, 1);
        Self { dir, at, _node: node }
    }

    pub(super) fn save(&self, name: &str, contents: impl AsRef<[u8]>) {
        let path = self.dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        write_secret(&path, "");
        std::fs::write(path, contents).unwrap();
    }

    /// Runs a command line, which may start with variables. Only the node's address is preset.
    pub(super) fn run_bare(&self, line: &str, input: &str) -> Printed {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (variables, words) = words.split_at(words.iter().position(|word| !word.contains('=')).unwrap());
        let at = format!("PAXOSKV_AT={}", self.at);
        let by = [&["env", "-C", self.dir.path().to_str().unwrap(), &at], variables].concat();
        let by: Vec<String> = by.into_iter().map(str::to_owned).collect();
        Process::start_by(&by, words, input.as_bytes()).end()
    }

    pub(super) fn run(&self, line: &str) -> Printed {
        self.run_bare(&format!("PAXOSKV_SECRET_FILE=secret {line}"), "")
    }

    pub(super) fn shell(&self, variables: &str, script: &str) -> Printed {
        let line = format!("{variables} node 1 --cluster-size 1 --memory --listen 127.0.0.1:0 --shell");
        self.run_bare(&line, script)
    }

    /// Asserts that a command succeeds with exactly one warning, which contains `words`.
    #[track_caller]
    pub(super) fn warns(&self, line: &str, words: &str) -> Printed {
        let printed = self.run(line);
        assert_eq!((printed.status, printed.err.len()), (Some(0), 1), "{line}: {printed:?}");
        assert_reports(&printed, words);
        printed
    }
}

#[track_caller]
pub(super) fn assert_reports(printed: &Printed, words: &str) {
    assert!(printed.err.iter().any(|line| line.contains(words)), "{words}: {printed:#?}");
}

/// Walks the command tree through its help, and returns each command with the variables that it reads.
fn commands(path: &[&str]) -> Vec<(String, BTreeSet<String>)> {
    let help = run(&[&["help"], path].concat()).done().text();
    let Some((_, list)) = help.split_once(if path.is_empty() { "<COMMAND>\n" } else { "\nCommands:\n" })
    else {
        let variables =
            help.split("[env:").skip(1).map(|rest| rest.split(']').next().unwrap().trim().to_owned());
        return vec![(path.join(" "), variables.collect())];
    };
    let lines = list.lines().take_while(|line| *line != "Options:").filter(|line| line.starts_with("  "));
    let names =
        lines.filter_map(|line| line[2..].split(' ').next()).filter(|name| !["", "help"].contains(name));
    names.flat_map(|name| commands(&[path, &[name]].concat())).collect()
}

/// A valid command line that ends at once, mostly because a file is missing.
fn line_for(command: &str, variables: &BTreeSet<String>) -> String {
    let arguments = match command {
        "put" | "set" => "k v",
        "swap" => "k v --if-version 0.0",
        "lock" | "update" => "k -- true",
        "get" | "erase" | "owner" | "watch" | "bucket create" | "bucket drop" => "k",
        "node" | "replace" | "resize" => "1",
        "backup" | "restore" | "inspect" | "man" => "missing/file",
        "relay" => "--web missing",
        "completions" => "bash",
        "ticket" => "--for 1h",
        _ => "",
    };
    let secret = if variables.contains("PAXOSKV_SECRET_FILE") { "--secret-file missing" } else { "" };
    format!("{command} --log info {secret} {arguments}")
}

#[test]
fn every_command_names_every_setting_that_it_ignores() {
    let (desk, commands) = (Desk::new(), commands(&[]));
    let all: BTreeSet<String> = commands.iter().flat_map(|(_, variables)| variables.clone()).collect();
    assert!(commands.len() > 25 && all.len() > 60, "{commands:?}");
    let key = |variable: &str| variable["PAXOSKV_".len()..].to_lowercase().replace('_', "-");
    let has_key = |key: &String| {
        !key.starts_with("pass-")
            && !["seat", "bench-bucket", "keys-prefix", "set-ttl", "update-ttl", "erase-prefix"]
                .contains(&key.as_str())
    };
    // The shell of `demo` reads further variables, and `ticket` refuses some. Both are tested below.
    for (command, own) in commands.iter().filter(|(command, _)| command != "demo" && command != "ticket") {
        let line = line_for(command, own);
        let keys: Vec<String> = all.difference(own).map(|name| key(name)).filter(has_key).collect();
        desk.save("all.toml", keys.iter().map(|key| format!("{key} = 'x'\n")).collect::<String>());
        // The next two tests show that these are refused.
        let is_refused = |name: &str| match command.as_str() {
            "put" | "set" | "update" => name == "PAXOSKV_TTL",
            "ticket" => ["PAXOSKV_PREFIX", "PAXOSKV_BUCKET"].contains(&name),
            _ => false,
        };
        let unread: Vec<String> = all.difference(own).filter(|name| !is_refused(name)).cloned().collect();
        let variables: String = unread.iter().map(|name| format!("{name}=x ")).collect();
        let printed = desk.run_bare(&format!("{variables} --config all.toml {line}"), "");
        for name in unread.into_iter().chain(keys.iter().map(|key| format!("`{key}`"))) {
            assert_reports(&printed, &format!("{name} is ignored"));
        }
    }
}

#[test]
fn ticket_withholds_the_secret_if_a_pass_may_be_meant() {
    let desk = Desk::new();
    let unread = "READ_ONLY=true READONLY=1 PREFIX=a BUCKET=shop FOR=1h PASS_TTL=1h";
    for variable in unread.split(' ').chain("PASS_PREFIX= PASS_BUCKET= PASS_FOR= PASS_READ_ONLY=".split(' '))
    {
        for command in ["ticket", "ticket --for 1h"] {
            let printed = desk.run(&format!("PAXOSKV_{variable} {command}"));
            assert!(printed.failed(2).contains(variable.split('=').next().unwrap()), "{printed:?}");
            assert_eq!(printed.text(), "");
        }
    }
    assert!(desk.run("PAXOSKV_PASS_READ_ONLY=true ticket --for 1h").done().line().starts_with("pass1."));
    assert!(desk.run("PAXOSKV_PASS_READ_ONLY=false ticket").done().line().starts_with("PAXOSKV:"));
    desk.run("PAXOSKV_BUCKET=shop ticket --for 1h --bucket shop").done();
}

#[test]
fn refuses_options_without_effect() {
    let desk = Desk::new();
    for (line, words) in [
        ("put k v --bound-to-bucket b", "--bound-to-bucket would have no effect"),
        ("update k --until 1h -- cat", "--until would have no effect"),
        ("get k --wait --default d", "--default would have no effect"),
        ("lock l --conflict-exit-code 9 -- true", "it needs --timeout"),
        ("ticket --for 1h --cluster other", "--cluster would have no effect"),
        (
            "node --memory --peers 127.0.0.1:1 --libp2p-listen /ip4/127.0.0.1/tcp/0 --log warn",
            "multiaddrs as --peers",
        ),
        ("PAXOSKV_TTL=5s set k v", "use --ttl"),
        ("PAXOSKV_TTL=5s put k v", "use --until"),
        ("paxoskv_bukcet=b put k v", "did you mean PAXOSKV_BUCKET?"),
        ("get k --log warning", "--log has no level \"warning\""),
        ("get k --peers=", "at least one address"),
        ("XDG_DATA_HOME=here restore missing", "XDG_DATA_HOME must be an absolute path"),
        ("restore missing --data=~/data", "not expanded"),
    ] {
        let printed = desk.run(line);
        assert!(printed.failed(2).contains(words), "{line}: {printed:?}");
    }
    desk.run("get k").failed(3);
    // The command line overrides PAXOSKV_AT, which names a running node.
    desk.run(&format!("get k --peers 127.0.0.1:{} --timeout 100ms", free_port())).failed(4);

    // Commands can share an environment.
    for line in [
        "put k v --log=",
        "PAXOSKV_DEFAULT=d PAXOSKV_LOCAL=1 get k --wait",
        "PAXOSKV_TTL=5s set m v --ttl 1h",
        "PAXOSKV_PREFIX=p erase m",
        "PAXOSKV_BUCKET=b lock l -- true",
        "PAXOSKV_DATA=d PAXOSKV_FENCING_TOKEN=1 PAXOSKV_SERVICE_HOST=h PAXOSKV_LOCAL=0 get k --wait",
        "PAXOSKV_TYPO=1 get k --log error",
    ] {
        desk.run(line).done();
    }
    desk.warns("RUST_LOG=other=debug PAXOSKV_SECRET=x get k", "did you mean PAXOSKV_SECRET_FILE?");
}

#[test]
fn refuses_misread_configuration() {
    let desk = Desk::new();
    for (text, words) in [
        ("default = 1.10", "line 1: `default` would be read as 1.1; quote it to keep 1.10"),
        ("bucket = 2026_01", "`bucket` would be read as 202601"),
        ("bucket = []", "`bucket` takes one value"),
        ("[bucket]\nname = 'b'", "`bucket` cannot be a section"),
        ("\ncluster = '''\nshop\n'''", "line 2: --cluster has the control character"),
        ("config = 'other'", "cannot include another"),
        ("secret_file = 'secret'", "did you mean `secret-file`?"),
    ] {
        desk.save("c.toml", text);
        let printed = desk.run("get k --config c.toml");
        assert!(printed.failed(2).contains(words), "{text}: {printed:?}");
    }
    assert!(desk.run("keys --config=").failed(2).contains("--config is empty"));
    desk.save("c.toml", "bucket = 'staging'\nttl = '5s'\ndata = 'nodes'");
    for line in ["status", "set k v"] {
        desk.run(&format!("{line} --config c.toml")).done();
    }
}

#[test]
fn relative_paths_start_at_the_working_directory() {
    let desk = Desk::new();
    desk.save("etc/c.toml", "secret-file = 'secret'");
    desk.run_bare("keys --config etc/c.toml", "").done();
    desk.save("etc/secret", "another secret of some length");
    assert!(desk.run_bare("keys --config etc/c.toml", "").failed(2).contains("write an absolute path"));
}

#[test]
fn shell_commands_read_the_file_and_are_checked() {
    let desk = Desk::new();
    desk.save("c.toml", "bucket = 'staging'");
    let script = "put a 1\nput b 2 --bound-to-bucket b\nkeys --bucket staging\n";
    let printed = desk.shell("PAXOSKV_CONFIG=c.toml PAXOSKV_ERASABLE=1", script);
    assert_eq!((printed.status, printed.text().as_str()), (Some(2), "1\na\n"), "{printed:?}");
    assert_reports(&printed, "--bound-to-bucket would have no effect");
}

#[test]
fn standard_error_stays_one_json_object() {
    let desk = Desk::new();
    for (line, status) in [("get k", 3), ("put k v", 0)] {
        let printed = desk.run(&format!("PAXOSKV_ONE=1 PAXOSKV_TWO=2 {line} --json"));
        let object: Json = serde_json::from_str(&printed.err.concat()).unwrap();
        assert_eq!((printed.status, object["warnings"].as_array().map(Vec::len)), (Some(status), Some(2)));
    }
}

#[test]
fn bench_keeps_only_a_bucket_that_it_is_given() {
    let desk = Desk::new();
    let bench = "PAXOSKV_BUCKET=app bench --clients 2 --seconds 0.1";
    let printed = desk.run(bench).done();
    let own = printed.out[0].strip_prefix("bucket bench-").expect("its name comes first");
    for bucket in ["", "app", &format!("bench-{own}")] {
        assert_eq!(desk.run(&format!("keys --bucket={bucket}")).done().text(), "");
    }
    desk.run(&format!("{bench} --bucket kept")).done();
    assert_ne!(desk.run("keys --bucket kept").done().text(), "");
    desk.run("bucket drop kept").done();
    assert!(desk.run("bench --keys 1 --prefix shared").failed(2).contains("--bucket"));
}

#[test]
fn bench_refuses_addresses_of_different_clusters() {
    let (one, other) = (Desk::new(), Desk::new());
    let printed = one.run(&format!("bench --clients 2 --seconds 0.1 --at {},{}", one.at, other.at));
    assert!(printed.failed(1).contains("different clusters"), "{printed:?}");
}

#[test]
fn hints_for_a_vacant_key_fit_the_command() {
    let desk = Desk::new();
    assert!(desk.run("swap k v --if-version 0.0").failed(3).ends_with("`set` or `put --mutable`"));
    assert!(desk.run("erase k").failed(3).ends_with("nothing was erased"));
}
