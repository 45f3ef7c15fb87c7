//! The relay with its own TLS, and behind nginx.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{free_port, until};
use paxoskv_harness::tls::{Authority, Issued};
use paxoskv_links::room::Refusal;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use tempfile::TempDir;
use xtask::certificate::self_signed;

use super::harness::{Peer, Relay, Stream, assert_refused, introduced, tcp};

fn tls(at: &str, trusted: &Path) -> impl Stream + use<> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(trusted).unwrap()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
    let client =
        ClientConnection::new(Arc::new(config.with_no_client_auth()), "127.0.0.1".try_into().unwrap());
    StreamOwned::new(client.unwrap(), tcp(at))
}

#[test]
fn serves_wss_with_the_demo_certificate() {
    let directory = TempDir::new().unwrap();
    let certificate = |host: &str| self_signed(directory.path(), &[host.to_owned()]).unwrap();
    // The certificate is replaced when the machine's address changes, and is kept otherwise.
    certificate("127.0.0.2");
    let accepted = fs::read(certificate("127.0.0.1").0).unwrap();
    let (chain, key) = certificate("127.0.0.1");
    assert_eq!(fs::read(&chain).unwrap(), accepted);
    assert_eq!(key.metadata().unwrap().permissions().mode() & 0o077, 0);

    let relay =
        Relay::start(&format!("--max-peers 2 --tls-cert {} --tls-key {}", chain.display(), key.display()));
    assert!(relay.url.starts_with("wss://"));
    let join = || Peer::over(tls(&relay.at, &chain), &relay.url, &[]).join(1);
    let [mut a, mut b] = introduced([join().unwrap(), join().unwrap()]);
    a.transfer(&mut b, 1 << 20);
    assert_refused(join(), Refusal::RoomFull, "--max-peers");
    assert_eq!(ask(&relay.at, "GET /healthz", &[], b"").status, 400);
}

struct Nginx(Child);

impl Drop for Nginx {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).ok();
    }
}

/// Starts nginx with the `location` block from the manual.
fn nginx(directory: &Path, at: &str, relay: &Relay, Issued { cert, key }: &Issued) -> Nginx {
    let manual = include_str!("../../../../../docs/operations/network.md");
    let block = manual[manual.find("location /relay/").unwrap()..].split("```").next().unwrap();
    let (before, after) = block.split_once("127.0.0.1:7400").unwrap();
    // The relay must see a proxy whose address differs from the client's.
    let location = format!("proxy_bind 127.0.0.2; {before}{}{after}", relay.at);
    let paths =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path .;"));
    let config = format!(
        "daemon off; master_process off; pid pid; error_log stderr; events {{}} http {{ access_log off; {}
         server {{ listen {at} ssl; ssl_certificate {cert}; ssl_certificate_key {key}; {location} }} }}",
        paths.concat()
    );
    fs::write(directory.join("conf"), config).unwrap();
    let child = Command::new("nginx").args(["-e", "stderr", "-c", "conf", "-p"]).arg(directory).spawn();
    let nginx = Nginx(child.expect("nginx is installed"));
    until("nginx", || directory.join("pid").exists().then_some(()));
    nginx
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the address 127.0.0.2")]
fn works_behind_nginx_under_a_sub_path() {
    let relay = Relay::start("--trusted-proxy 127.0.0.2 --max-per-address 2");
    let (directory, authority) = (TempDir::new().unwrap(), Authority::new());
    let at = format!("127.0.0.1:{}", free_port());
    let _nginx = nginx(directory.path(), &at, &relay, &authority.issue("proxy", "IP:127.0.0.1"));
    let join = |claimed| {
        let stream = tls(&at, authority.ca_file().as_ref());
        Peer::over(stream, &format!("wss://{at}/relay"), &[("x-forwarded-for", claimed)]).join(1)
    };
    let [mut a, mut b] = introduced(["192.0.2.1", "192.0.2.2"].map(|claimed| join(claimed).unwrap()));
    a.transfer(&mut b, 1 << 20);
    assert_refused(join("192.0.2.3"), Refusal::TooManyConnections, "--max-per-address");
    relay.process.logs("refused 127.0.0.1");
}
