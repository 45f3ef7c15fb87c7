//! TLS on the listen port, with certificates from OpenSSL, and with curl and Node as independent clients.

use std::fs;
use std::process::Command;

use paxoskv::ticket::Ticket;
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Arguments, Cluster, Process, Signal, run, until};
use paxoskv_harness::tls::{Authority, Issued};

const LOOPBACK: &str = "IP:127.0.0.1";

pub(crate) fn single(cluster: &Cluster, issued: &Issued) -> Arguments {
    cluster
        .arguments(1)
        .with("--cluster-size", 1)
        .with("--tls-cert", &issued.cert)
        .with("--tls-key", &issued.key)
}

fn start(issued: &Issued) -> Cluster {
    let mut cluster = Cluster::default();
    cluster.start_by(&single(&cluster, issued)).seats(true, 1);
    cluster
}

/// Returns the HTTP version and the status, or `0 000` without a response.
fn curl(cluster: &Cluster, ca: &str, path: &str, options: &[&str]) -> String {
    let mut curl = Command::new("curl");
    curl.args(["-s", "-m", "60", "-o", "/dev/null", "-w", "%{http_version} %{http_code}", "--cacert", ca]);
    let output = curl.args(options).arg(format!("https://{}{path}", cluster.address(1))).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

/// Waits until `status` fails with these words. On a busy machine, it can time out before its first handshake.
#[track_caller]
fn assert_explains(options: &[&str], words: &str) {
    until(words, || {
        let printed = run(&[&["status", "--timeout", "500ms"], options].concat());
        assert_ne!(printed.status, Some(0));
        printed.err.concat().contains(words).then_some(())
    });
}

/// A self-signed certificate marked as an authority, for which clients make an exception that must not skip the dates.
fn expired(authority: &Authority) -> Issued {
    let issued = authority.self_signed("old", LOOPBACK);
    // Valid only during the second in which it is signed.
    authority.openssl("x509 -in old.pem -key old.key -days 0 -out old.pem");
    std::thread::sleep(std::time::Duration::from_millis(1100));
    issued
}

#[test]
fn seats_and_every_kind_of_client_connect() {
    let authority = Authority::new();
    let (ca, issued) = (authority.ca_file(), authority.issue("node", LOOPBACK));
    let mut cluster = Cluster::new(&["--tls-cert", &issued.cert, "--tls-key", &issued.key, "--ca-file", &ca]);
    // Seats 2 and 3 find each other only through their advertised addresses.
    let at = cluster.address(1);
    for seat in 1..=3 {
        cluster.start_by(&cluster.arguments(seat).with("--join", &at));
    }
    cluster.complete();
    assert_eq!(curl(&cluster, &ca, "/v1/kv/k", &["-X", "PUT", "-d", "v"]), "2 200");
    assert_eq!(curl(&cluster, &ca, "/v1/kv/k", &["--http1.1", "--tls-max", "1.2"]), "1.1 200");
    for header in ["Host: other.example", "Origin: https://other.example"] {
        assert_eq!(curl(&cluster, &ca, "/v1/kv/k", &["-H", header]), "2 403");
    }

    let ticket = cluster.run(1, &["ticket", "--ca-file", &ca]).done().line().to_owned();
    let addresses = ticket.parse::<Ticket>().unwrap().addresses;
    assert!(addresses.iter().all(|address| address.starts_with("wss://127.0.0.1:")), "{addresses:?}");
    let file = |name| cluster.folder().join(name).display().to_string();
    fs::write(file("config"), format!("ca-file = '{ca}'")).unwrap();
    assert_eq!(run(&["get", "k", "--ticket", &ticket, "--config", &file("config")]).done().line(), "v");
    let variables = [format!("PAXOSKV_CA_FILE={ca}"), format!("PAXOSKV_AT={at}")];
    for command in
        [&["get", "k"][..], &["backup", &file("backup")], &["lock", "l", "--ttl", "1m", "--", "true"]]
    {
        let printed = Process::start_by(&variables, command, b"").end();
        assert_eq!(printed.status, Some(0), "{printed:?}");
    }
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let node = paxoskv::native(cluster.name()).ca_file(&ca).join(&at).start().await.unwrap();
        assert!(!node.cluster().put("k", "other").await.unwrap().won());
    });
}

#[test]
fn bootstrap_advertises_the_name_in_a_shared_self_signed_certificate() {
    let (authority, cluster) = (Authority::new(), Cluster::default());
    let issued = authority.self_signed("node", "DNS:localhost");
    let variables = [format!("PAXOSKV_TLS_CERT={}", issued.cert), format!("PAXOSKV_TLS_KEY={}", issued.key)];
    let start = |seat, command: &[&str]| {
        let (address, multiaddr) = (cluster.address(seat), cluster.multiaddr(seat));
        let options = ["--memory", "--listen", &address, "--libp2p-listen", &multiaddr];
        Process::start_by(&variables, &[command, &options[..if seat == 1 { 5 } else { 3 }]].concat(), b"")
    };
    let first = start(1, &["bootstrap"]);
    let ticket = first.prints(0);
    let named = cluster.address(1).replace("127.0.0.1", "wss://localhost");
    assert!(ticket.parse::<Ticket>().unwrap().addresses.contains(&named));
    start(2, &["node", "--ticket", &ticket, "--transport", "ws"]).seats(true, 2);
}

#[test]
fn advertises_only_allowed_hosts_that_the_certificate_covers() {
    let authority = Authority::new();
    let Issued { cert, key } = authority.issue("node", "DNS:*.db.example");
    let builder = paxoskv::native("names").listen("127.0.0.1:0").join_nobody().tls(cert, key);
    let builder = builder.allow_host("other.example").allow_host("A.db.example");
    let node = tokio::runtime::Runtime::new().unwrap().block_on(builder.start()).unwrap();
    assert_eq!(node.join_addresses(), [format!("wss://a.db.example:{}", node.address().unwrap().port())]);
}

#[test]
fn a_rolling_restart_enables_tls() {
    let authority = Authority::new();
    let (ca, issued) = (authority.ca_file(), authority.issue("node", LOOPBACK));
    let mut cluster = Cluster::up(&[]);
    let both = (1..=3).map(|seat| format!("ws://{0},wss://{0}", cluster.address(seat))).collect::<Vec<_>>();
    for seat in 1..=3 {
        cluster.stop(seat, Signal::SIGTERM);
        let tls = ["--tls-cert", &issued.cert, "--tls-key", &issued.key, "--ca-file", &ca];
        cluster.start_by(&cluster.arguments(seat).with("--join", both.join(",")).and(&tls));
        cluster.complete();
    }
    assert_eq!(curl(&cluster, &ca, "/v1/kv/k", &["-X", "PUT", "-d", "v"]), "2 200");
}

#[test]
fn reloads_valid_certificates_and_ignores_bad_ones() {
    let [old, new] = [Authority::new(), Authority::new()];
    let [live, next] = [&old, &new].map(|authority| authority.issue("node", LOOPBACK));
    let (cluster, outdated) = (start(&live), expired(&old));
    let watch = cluster.command(1, &["watch", "k", "--ca-file", &old.ca_file()]);
    watch.prints(0);
    let install = |cert: &str, key: &str| fs::copy(cert, &live.cert).and(fs::copy(key, &live.key)).unwrap();
    for (cert, key, why) in [
        (&next.cert, &outdated.key, "does not match"),
        (&next.key, &next.key, "it has no certificate"),
        (&outdated.cert, &outdated.key, "has expired"),
    ] {
        install(cert, key);
        assert!(cluster.node(1).logs(why).contains("keeping the previous certificate"));
        assert_eq!(curl(&cluster, &old.ca_file(), "/healthz", &[]), "2 200");
    }
    install(&next.cert, &next.key);
    cluster.node(1).logs("reloaded");
    assert_eq!(curl(&cluster, &old.ca_file(), "/healthz", &[]), "0 000");
    assert_eq!(curl(&cluster, &new.ca_file(), "/v1/kv/k", &["-X", "PUT", "-d", "7"]), "2 200");
    // This client could not have reconnected.
    assert_eq!(watch.prints(1), r#"{"generation":0,"value":7}"#);
}

#[test]
fn seats_log_an_untrusted_peer_and_reload_their_ca_file() {
    let [right, wrong] = [Authority::new(), Authority::new()];
    let (issued, ca) = (right.issue("node", LOOPBACK), wrong.ca_file());
    let mut cluster = Cluster::new(&["--tls-cert", &issued.cert, "--tls-key", &issued.key, "--ca-file", &ca]);
    cluster.start(1);
    cluster.start(2).logs("the certificate is not trusted");
    fs::copy(right.ca_file(), ca).unwrap();
    cluster.node(2).seats(true, 2);
}

#[test]
fn clients_explain_a_mismatch_of_plain_and_tls() {
    let (authority, mut plain) = (Authority::new(), Cluster::default());
    let secure = start(&authority.issue("node", LOOPBACK));
    assert_explains(&["--at", &secure.address(1)], "requires TLS: connect with wss://");
    let refused = ask(&secure.address(1), "GET /healthz", &[], b"").is(400);
    assert!(String::from_utf8_lossy(&refused.body).contains("https://"));
    plain.start(1).logs("listening on");
    assert_explains(&["--at", &plain.address(1), "--ca-file", &authority.ca_file()], "does not use TLS");
}

#[test]
fn clients_reject_and_explain_invalid_certificates() {
    let (authority, other) = (Authority::new(), Authority::new());
    let (misnamed, outdated) = (authority.self_signed("own", "DNS:localhost"), expired(&authority));
    for (issued, ca, why) in [
        (&authority.issue("a", LOOPBACK), &other.ca_file(), "is not trusted"),
        (&authority.self_signed("b", LOOPBACK), &other.self_signed("b", LOOPBACK).cert, "is not trusted"),
        (&authority.issue("c", "DNS:localhost"), &authority.ca_file(), "not valid for name"),
        (&misnamed, &misnamed.cert, "not valid for name"),
        (&outdated, &outdated.cert, "has expired"),
    ] {
        assert_explains(&["--at", &start(issued).address(1), "--ca-file", ca], why);
    }
}

#[test]
fn both_sides_name_what_is_wrong_with_an_issuer() {
    for (options, why) in [
        ("ed448", "Ed448"),
        ("rsa:1024", "2048 bits"),
        ("ed25519 -addext nameConstraints=excluded;DNS:localhost", "nameConstraints"),
    ] {
        let (authority, cluster) = (Authority::new(), Cluster::default());
        authority
            .openssl(&format!("req -x509 -noenc -subj /CN=ca -out ca.pem -keyout ca.key -newkey {options}"));
        let (issued, ca) = (authority.issue("node", "IP:127.0.0.1,DNS:localhost"), authority.ca_file());
        let node = single(&cluster, &issued).with("--ca-file", &ca).start();
        let logged = node.logs("clients will reject");
        assert!(logged.contains(why), "{logged}");
        assert_explains(&["--at", &cluster.address(1), "--ca-file", &ca], why);
    }
}

/// Returns a node's files, with a complete chain, and the texts of its own and the intermediate certificate.
fn chained(root: &Authority) -> (Issued, [String; 2]) {
    let middle = root.self_signed("middle", "DNS:middle -CA ca.pem -CAkey ca.key");
    let issued = root.issue("node", "IP:127.0.0.1 -CA middle.pem -CAkey middle.key");
    let texts = [&issued, &middle].map(|one| fs::read_to_string(&one.cert).unwrap());
    fs::write(&issued.cert, texts.concat()).unwrap();
    (issued, texts)
}

#[test]
fn serves_a_whole_chain_however_it_was_joined() {
    let root = Authority::new();
    let (issued, [own, middle]) = chained(&root);
    for joint in ["", " ", "\r\n\u{feff}", "\n  "] {
        fs::write(&issued.cert, [own.trim_end(), joint, &middle].concat()).unwrap();
        assert_eq!(curl(&start(&issued), &root.ca_file(), "/healthz", &[]), "2 200", "{joint:?}");
    }
    let marked = format!("\u{feff}{own}{middle}");
    fs::write(&issued.cert, marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    assert_eq!(curl(&start(&issued), &root.ca_file(), "/healthz", &[]), "2 200", "UTF-16");
}

#[test]
fn reports_failed_and_incomplete_renewals() {
    let root = Authority::new();
    let (issued, [own, middle]) = chained(&root);
    let cluster = start(&issued);
    let status = || cluster.run(1, &["status", "--ca-file", &root.ca_file()]).text();
    fs::write(&issued.cert, &middle).unwrap();
    until("a warning", || status().contains("seat 1: keeping the previous certificate").then_some(()));
    fs::write(&issued.cert, &own).unwrap();
    cluster.node(1).logs("lacks an intermediate certificate");
    fs::write(&issued.cert, [own, middle].concat()).unwrap();
    until("no warning", || status().trim_end().ends_with("seat 1  self").then_some(()));
}

#[test]
fn unusable_files_are_named_before_a_store_is_created() {
    let (authority, cluster) = (Authority::new(), Cluster::default());
    let [good, other] = ["good", "other"].map(|name| authority.issue(name, LOOPBACK));
    fs::write(&other.cert, &fs::read(&good.cert).unwrap()[..200]).unwrap();
    authority.openssl("pkey -in good.key -aes128 -passout pass:secret -out good.key.locked");
    for (option, file, why) in [
        ("--tls-key", &*other.key, "does not match"),
        ("--tls-key", &good.cert, "no private key"),
        ("--tls-cert", &other.cert, "truncated"),
        ("--tls-key", &other.cert, "truncated"),
        ("--tls-key", &format!("{}.locked", good.key), "has a passphrase"),
        ("--tls-cert", "absent.pem", "No such file"),
        ("--ca-file", &good.key, "no certificate"),
        ("--ca-file", "/dev/zero", "less than 4 MiB"),
    ] {
        let printed = run(&single(&cluster, &good).with(option, file).list());
        assert!(printed.failed(2).contains(file) && printed.failed(2).contains(why), "{printed:?}");
    }
    for option in ["--tls-cert", "--tls-key"] {
        assert!(run(&single(&cluster, &good).without(option).list()).failed(2).contains(option));
    }
    assert!(!cluster.data(1).exists());
}

#[cfg(target_os = "linux")]
#[test]
fn stalled_handshakes_and_http2_streams_do_not_starve_a_node() {
    use crate::untrusted::overload::{limited, stalled};

    let (authority, cluster) = (Authority::new(), Cluster::default());
    let node = limited(1024, &single(&cluster, &authority.issue("node", LOOPBACK)));
    node.seats(true, 1);
    let _handshakes = stalled(&cluster.address(1), 1500, &[0x16, 3, 1, 2, 0, 1]);
    node.logs("closed an idle or slow connection");
    let output = Command::new("timeout")
        .args(["120", "node", concat!(env!("CARGO_MANIFEST_DIR"), "/cluster/integrations/tls_streams.mjs")])
        .args([format!("https://{}", cluster.address(1)), authority.ca_file()])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
