//! The frozen lists of commands, options, settings, routes and Cargo features.

use std::collections::BTreeSet;
use std::io::Write;
use std::process::{Command, Output, Stdio};

macro_rules! list {
    ($path:literal) => {
        include_str!(concat!("../../../tests/compat/frozen/", $path)).lines()
    };
}

fn paxoskv(arguments: &[&str], input: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_paxoskv"));
    command.env_clear().args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

fn succeeds(arguments: &[&str], input: &str) -> String {
    let output = paxoskv(arguments, input);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// A line is `COMMAND: --OPTION=VARIABLE …`.
#[test]
fn commands_options_and_variables_remain() {
    for line in list!("c282ff8/commands.txt")
        .chain(list!("32a7b04/commands.txt"))
        .chain(list!("ebff1d1/commands.txt"))
        .chain(list!("25931697/commands.txt"))
        .chain(list!("50c40b7e/commands.txt"))
        .chain(list!("9b4f515e/commands.txt"))
    {
        let (command, options) = line.split_once(':').unwrap();
        let arguments: Vec<&str> = command.split(' ').chain(["--help"]).collect();
        let help = succeeds(&arguments, "");
        let entries: Vec<String> = help
            .split("\n      --")
            .map(|entry| entry.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        for option in options.split_whitespace() {
            let (name, variable) = option.split_once('=').unwrap();
            // The positional arguments come before the first option.
            let entry = match name.strip_prefix("--") {
                Some(name) => entries.iter().find(|entry| entry.split(' ').next() == Some(name)),
                None => entries.first(),
            };
            let entry = entry.unwrap_or_else(|| panic!("`{command}` has lost {name}"));
            assert!(entry.contains(&format!("[env: {variable}")), "`{command} {name}` has lost {variable}");
        }
    }
}

#[test]
fn shell_commands_remain() {
    let commands: Vec<&str> = list!("c282ff8/shell.txt")
        .chain(list!("32a7b04/shell.txt"))
        .chain(list!("ebff1d1/shell.txt"))
        .chain(list!("9b4f515e/shell.txt"))
        .collect();
    let help = succeeds(&["demo", "--cluster-size", "1"], "help\n");
    for command in commands {
        let is_listed = help.lines().any(|line| line.split_whitespace().next() == Some(command));
        assert!(is_listed, "the shell has lost `{command}`:\n{help}");
    }
}

/// Every command rejects a file with an unknown key, and ignores the keys of other commands.
#[test]
fn configuration_keys_remain() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("options.toml");
    let is_known = |key: &str| {
        std::fs::write(&file, format!("{key} = []\n")).unwrap();
        paxoskv(&["completions", "bash", "--config", file.to_str().unwrap()], "").status.success()
    };
    assert!(!is_known("no-such-option"));
    let keys = list!("32a7b04/config.txt")
        .chain(list!("ebff1d1/config.txt"))
        .chain(list!("25931697/config.txt"))
        .chain(list!("50c40b7e/config.txt"))
        .chain(list!("9b4f515e/config.txt"));
    for key in keys.collect::<BTreeSet<_>>() {
        assert!(is_known(key), "a file can no longer set {key}");
    }
}

#[test]
fn http_routes_remain() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let builder = paxoskv::native("routes").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").http();
    let node = runtime.block_on(builder.start()).unwrap();
    let address = node.address().unwrap();
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let is_routed = |route: &str| {
        let (method, path) = route.split_once(' ').unwrap();
        let url = format!("http://{address}{}", path.replace(['{', '}'], ""));
        let response = runtime.block_on(client.request(method.parse().unwrap(), url).send()).unwrap();
        match response.status().as_u16() {
            // A handler answers 404 too, for a vacant key; only the router's answer points to the list of routes.
            404 => !runtime.block_on(response.text()).unwrap().contains("/openapi.json"),
            status => status != 405,
        }
    };
    assert!(!is_routed("GET /v1/nothing") && !is_routed("DELETE /v1/status"));
    for route in list!("32a7b04/routes.txt")
        .chain(list!("ebff1d1/routes.txt"))
        .chain(list!("50c40b7e/routes.txt"))
        .chain(list!("9b4f515e/routes.txt"))
    {
        assert!(is_routed(route), "{route} is gone");
    }
}

/// A line is `DIRECTORY: FEATURE +DEFAULT_FEATURE …`. Reads the manifests, because other packages of the workspace can
/// enable features for a test build.
#[test]
fn cargo_features_and_their_defaults_remain() {
    for line in list!("25931697/features.txt").chain(list!("9b4f515e/features.txt")) {
        let (directory, listed) = line.split_once(':').unwrap();
        let file = format!("{}/../{directory}/Cargo.toml", env!("CARGO_MANIFEST_DIR"));
        let manifest: toml::Table = std::fs::read_to_string(file).unwrap().parse().unwrap();
        let features = &manifest["features"];
        for feature in listed.split_whitespace() {
            let remains = match feature.strip_prefix('+') {
                Some(name) => features["default"].as_array().unwrap().contains(&name.into()),
                None => features.get(feature).is_some(),
            };
            assert!(remains, "{directory} has lost {feature}");
        }
    }
}
