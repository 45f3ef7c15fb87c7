//! The description of the HTTP interface holds: schemathesis sends whatever it permits, and some of what it forbids.

use std::path::Path;
use std::process::Command;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;

#[test]
fn a_node_answers_whatever_its_description_permits_as_it_says() {
    let cluster = Cluster::up(&[]);
    check(&cluster, &[&format!("http://{}/openapi.json", cluster.address(1))]);

    // Most generated writes have every optional parameter, so the other kinds need runs without them. Also, the
    // coverage phase cannot put a dot in a header, so its swap IDs are all malformed.
    let mut description = ask(&cluster.address(1), "GET /openapi.json", &[], b"").json();
    for names in [&["Paxoskv-Swap-Id", "ttl", "change_ttl"][..], &["If-Match", "If-None-Match"]] {
        for method in ["put", "delete"] {
            let parameters =
                description["paths"]["/v1/kv/{key}"][method]["parameters"].as_array_mut().unwrap();
            parameters.retain(|parameter| names.iter().all(|name| parameter["name"] != *name));
        }
        // Replies decide which requests follow, so keys that expire after an earlier run would make those vary.
        let cluster = Cluster::up(&[]);
        let url = format!("http://{}", cluster.address(1));
        std::fs::write(cluster.folder().join("reduced.json"), description.to_string()).unwrap();
        check(&cluster, &["reduced.json", "--url", &url, "--include-path-regex", "^/v1/kv"]);
    }
}

fn check(cluster: &Cluster, arguments: &[&str]) {
    let settings = Path::new(env!("CARGO_MANIFEST_DIR")).join("schemathesis.toml");
    let output = Command::new("schemathesis")
        .env("SCHEMATHESIS_HOOKS", settings.with_file_name("schemathesis_hooks.py"))
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .arg("--config-file")
        .arg(settings)
        .args(["run", "--max-examples", "10"])
        .args(["--seed", &std::env::var("PAXOSKV_TEST_SEED").unwrap_or_else(|_| "1".into())])
        .args(arguments)
        .current_dir(cluster.folder())
        .output()
        .unwrap_or_else(|e| panic!("schemathesis does not start: {e}; `cargo xtask setup` installs it"));
    let report = String::from_utf8_lossy(&output.stdout);
    let findings = &report[report.find("=====").unwrap_or(0)..];
    assert!(output.status.success(), "{arguments:?}: {findings}");
}
