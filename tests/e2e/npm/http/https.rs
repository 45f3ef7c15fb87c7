//! An https page reaches a node without a proxy.

use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Process, Site, in_both_browsers};
use paxoskv_harness::processes::Cluster;
use paxoskv_harness::tls::Authority;
use serde_json::json;

in_both_browsers!(an_https_page_uses_fetch_and_wss);

/// Serves the site over TLS, and prints the origin.
const TLS_SITE: &str = "
    const [cert, key, site] = process.argv.slice(1);
    const server = tls.createServer({ cert: fs.readFileSync(cert), key: fs.readFileSync(key) }, (browser) => {
      stream.pipeline(browser, net.connect(new URL(site).port, '127.0.0.1'), browser, () => {});
    });
    server.listen(0, '127.0.0.1', () => console.log(`https://127.0.0.1:${server.address().port}`));";

fn an_https_page_uses_fetch_and_wss(kind: Kind) {
    let (authority, site) = (Authority::new(), Site::new());
    let issued = authority.issue("node", "IP:127.0.0.1");
    let mut command = Command::new("node");
    command.args(["-e", TLS_SITE, &issued.cert, &issued.key, &site.url()]);
    let (_server, origin) =
        Process::start(command, |line| line.starts_with("https://").then(|| line.to_owned()));
    let tls = ["--tls-cert", &issued.cert, "--tls-key", &issued.key, "--ca-file", &authority.ca_file()];
    let cluster = Cluster::up(&[&tls[..], &["--allow-origin", &origin]].concat());

    let browser = Browser::start(kind);
    let tab = browser.open(&format!("{origin}/ws.html"));
    tab.run_with(
        "window.overHttp = (await import('/pkg/http.js')).connect(given); await overHttp.put('a', 'by fetch')",
        json!(format!("https://{}", cluster.address(1))),
    );
    // The browser already has an HTTP/2 connection to this node, which cannot carry a WebSocket.
    tab.join(cluster.name(), json!({ "ws": [format!("wss://{}", cluster.address(1))] }));
    tab.up(3);
    assert_eq!(tab.get("a")["value"], "by fetch");
    tab.put("b", json!("by wss"));
    assert_eq!(tab.run("return until(overHttp.watch('b'), (state) => !state.vacant)")["value"], "by wss");
}
