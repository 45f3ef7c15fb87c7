//! Where clients look for their cluster. A network namespace gives each test default ports of its own.

use paxoskv_harness::network::Network;
use paxoskv_harness::processes::{Printed, Process};
use paxoskv_harness::tls::Authority;
use tempfile::TempDir;

/// A machine on which `app.test` resolves to 127.0.0.1 and 127.0.0.2.
struct Machine {
    network: Network,
    dir: TempDir,
}

impl Machine {
    fn new() -> Self {
        let (mut network, dir) = (Network::new(0), TempDir::new().unwrap());
        network.machine(&[]);
        std::fs::write(dir.path().join("hosts"), "127.0.0.1 app.test\n127.0.0.2 app.test\n").unwrap();
        Self { network, dir }
    }

    fn start(&self, line: &str) -> Process {
        let script = r#"cd "$0"; mount --bind hosts /etc/hosts; exec env XDG_DATA_HOME="$0" "$@""#;
        let by = ["unshare", "--mount", "sh", "-ec", script, self.dir.path().to_str().unwrap()];
        let by = [self.network.on(1), by.map(str::to_owned).to_vec()].concat();
        Process::start_by(&by, &line.split_whitespace().collect::<Vec<_>>(), b"")
    }

    fn run(&self, line: &str) -> Printed {
        self.start(line).end()
    }

    /// Starts a cluster of one, whose key `where` is its address.
    fn cluster(&self, at: &str, options: &str) -> Process {
        let node = self.start(&format!("node 1 --cluster-size 1 --memory --listen {at} {options}"));
        node.seats(true, 1);
        self.run(&format!("put where {at} --text --at {at}")).done();
        node
    }

    fn configure(&self, text: &str) {
        std::fs::write(self.dir.path().join("c.toml"), text).unwrap();
    }
}

#[test]
fn clients_use_peers_and_skip_another_cluster_on_the_default_ports() {
    let machine = Machine::new();
    let _ours = machine.cluster("127.0.0.1:9001", "");
    machine.configure("peers = '''\n127.0.0.1:9001,\n ws://127.0.0.1:9002 127.0.0.1:9003,\n'''");
    for line in ["backup saved", "ticket", "lock job -- true", "bench --clients 2 --seconds 0.1"] {
        let printed = machine.run(&format!("--config c.toml {line}"));
        assert_eq!(printed.status, Some(0), "{line}: {printed:?}");
    }
    let _namesake = machine.cluster("127.0.0.1:7401", "");
    assert_eq!(machine.run("get where --config c.toml").done().line(), "127.0.0.1:9001");
    assert_eq!(machine.run("get where --config c.toml --at 127.0.0.1:7401").done().line(), "127.0.0.1:7401");
    let checked = machine.run("check --config c.toml").text();
    assert!(checked.contains("127.0.0.1:9001: [quorum:yes]") && !checked.contains("7401: ["), "{checked}");
}

#[test]
fn clients_use_no_local_node_if_no_peer_answers() {
    let machine = Machine::new();
    let _local = machine.cluster("127.0.0.1:7401", "");
    machine.configure("peers = ['127.0.0.1:9001']\ntimeout = '1s'");
    for line in ["get where", "lock job -- echo ran"] {
        let printed = machine.run(&format!("--config c.toml {line}"));
        assert!(printed.failed(4).contains("127.0.0.1:9001") && printed.out.is_empty(), "{printed:?}");
    }
}

#[test]
fn check_fails_if_a_name_leads_to_two_clusters() {
    let machine = Machine::new();
    let _first = machine.cluster("127.0.0.1:9001", "");
    let alone = machine.run("check --at app.test:9001").text();
    assert!(alone.contains("ok     seats: ") && !alone.contains("cluster: "), "{alone}");

    let _second = machine.cluster("127.0.0.2:9001", "");
    let split = machine.run("check --at app.test:9001");
    assert_eq!(split.status, Some(1), "{split:?}");
    let finding = split.out.iter().find(|line| line.starts_with("wrong  cluster: ")).expect("a finding");
    assert_eq!(finding.matches("\"default\" with ID").count(), 2, "{finding}");
    assert!(finding.contains("127.0.0.1:9001") && finding.contains("127.0.0.2:9001"), "{finding}");
}

#[test]
fn a_certificate_for_the_one_name_is_enough() {
    let (machine, authority) = (Machine::new(), Authority::new());
    let (ca, issued) = (authority.ca_file(), authority.issue("node", "DNS:app.test"));
    let tls = format!("--tls-cert {} --tls-key {} --ca-file {ca}", issued.cert, issued.key);
    let node = format!("node --memory --cluster-size 2 --peers app.test:9001 {tls}");
    let instances = ["127.0.0.1", "127.0.0.2"].map(|ip| machine.start(&format!("{node} --listen {ip}:9001")));
    instances.iter().for_each(|instance| instance.seats(true, 2));
    machine.run(&format!("put key 1 --at app.test:9001 --ca-file {ca}")).done();
    let checked = machine.run(&format!("check --peers app.test:9001 --ca-file {ca}")).text();
    assert!(checked.contains("[quorum:yes]") && !checked.contains("not valid"), "{checked}");
}
