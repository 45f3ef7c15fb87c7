//! `paxoskv/http` under Node, against real nodes and nginx. The scenarios are in the directory `http_client`.

use std::path::Path;

use paxoskv_harness::processes::{Cluster, Shell, Signal, instead, program, run, write_secret};
use paxoskv_harness::tls::Authority;
use serde_json::{Value as Json, json};
use tempfile::TempDir;

const TODAY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn start(tree: &Path, scenario: &str, cluster: &Cluster, mut given: Json) -> Shell {
    let node =
        |seat| json!({ "url": format!("http://{}", cluster.address(seat)), "pid": cluster.node(seat).id() });
    given["nodes"] = json!([1, 2, 3].map(node));
    given["directory"] = json!(cluster.folder());
    let trust = format!("NODE_EXTRA_CA_CERTS={}", given["ca"].as_str().unwrap_or_default());
    let script = tree.join("tests/e2e/cluster/integrations/http_client/main.mjs").display().to_string();
    let arguments = [&trust, "node", "--experimental-websocket", &script, scenario, &given.to_string()];
    Shell::start_by(&instead(Path::new("env")), &arguments)
}

pub(crate) fn play(scenario: &str, cluster: &Cluster) {
    play_from(Path::new(TODAY), scenario, cluster);
}

/// Takes the scenario and the client from a source tree.
pub(crate) fn play_from(tree: &Path, scenario: &str, cluster: &Cluster) {
    start(tree, scenario, cluster, json!({})).end().done();
}

/// Plays a scenario that prints commands such as `stop 2`, and answers each with a line.
fn direct(scenario: &str, mut cluster: Cluster, given: Json) {
    let mut script = start(Path::new(TODAY), scenario, &cluster, given);
    let [backup, data] = ["backup", "restored"].map(|name| cluster.folder().join(name).display().to_string());
    for at in 0.. {
        match script.prints(at).split_once(' ').map(|(verb, seat)| (verb, seat.parse().unwrap())) {
            Some(("stop", seat)) => drop(cluster.stop(seat, Signal::SIGTERM)),
            Some(("kill", seat)) => cluster.kill(seat),
            Some(("start", seat)) => {
                cluster.start(seat);
            }
            Some(("backup", seat)) => drop(cluster.run(seat, &["backup", &backup]).done()),
            Some(("restore", seat)) => {
                run(&["restore", &backup, "--data", &data]).done();
                cluster.start_by(&cluster.arguments(seat).with("--data", &data));
            }
            _ => break,
        }
        script.enter("done");
    }
    script.close().done();
}

/// Like [`direct`], in a cluster with a secret, and with a certificate for a proxy.
fn direct_with_secret(scenario: &str) {
    let (directory, authority) = (TempDir::new().unwrap(), Authority::new());
    let secret = directory.path().join("secret").display().to_string();
    write_secret(&secret, "a secret for the tests of proxies");
    let issued = authority.issue("proxy", "IP:127.0.0.1");
    let given = json!({
        "program": program(), "secret": secret, "ca": authority.ca_file(), "cert": issued.cert, "key": issued.key,
    });
    direct(scenario, Cluster::up(&["--secret-file", &secret]), given);
}

#[test]
fn queues_updates_of_one_key() {
    play("busyKeys", &Cluster::up(&[]));
}

#[test]
fn an_update_can_start_from_a_guess() {
    play("guesses", &Cluster::up(&[]));
}

#[test]
fn a_forgotten_result_ends_the_retries() {
    play("forgottenResult", &Cluster::up(&["--keep-names-for", "1s"]));
}

#[test]
fn a_long_wait_is_one_request() {
    direct_with_secret("keptAlive");
}

#[test]
fn changes_keys() {
    play("keys", &Cluster::up(&[]));
}

#[test]
fn holds_locks_and_leaderships_through_sessions() {
    play("sessions", &Cluster::up(&[]));
}

#[test]
fn never_repeats_a_put_whose_response_was_lost() {
    play("lostWrites", &Cluster::up(&[]));
}

#[test]
fn swaps_exactly_once_although_responses_are_lost() {
    play("lostSwaps", &Cluster::up(&[]));
}

#[test]
fn never_relies_on_a_lost_or_delayed_grant() {
    play("lostGrants", &Cluster::up(&[]));
}

#[test]
fn fails_over_from_a_frozen_and_a_dead_node() {
    play("failover", &Cluster::up(&[]));
}

#[test]
fn options_and_values_take_effect_or_are_reported() {
    play("options", &Cluster::up(&[]));
}

#[test]
fn watches_share_a_socket_and_survive_broken_connections() {
    play("watches", &Cluster::up(&[]));
}

#[test]
fn works_behind_a_plain_proxy_pass() {
    play("plainNginx", &Cluster::up(&[]));
}

#[test]
fn refuses_addresses_of_different_clusters() {
    let other = Cluster::up(&[]);
    direct("twoClusters", Cluster::up(&[]), json!({ "foreign": format!("http://{}", other.address(1)) }));
}

#[test]
fn caches_converge_and_never_go_backwards() {
    direct("caches", Cluster::up(&[]), json!({ "program": program() }));
}

#[test]
fn watches_report_the_quorum() {
    direct("quorum", Cluster::up(&[]), json!({}));
}

#[test]
fn the_watch_socket_checks_passes_and_messages() {
    direct_with_secret("socketInput");
}

#[test]
fn the_shipped_nginx_configuration_works_under_a_sub_path() {
    direct_with_secret("subPath");
}

#[test]
fn locks_and_watches_survive_a_rolling_restart_behind_nginx_with_tls() {
    direct_with_secret("rollingRestart");
}
