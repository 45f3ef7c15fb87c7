//! The deprecated option `ws` of the entry for tabs.

use paxoskv_browsers::{Browser, Kind, Site, in_both_browsers};
use paxoskv_harness::processes::Cluster;
use serde_json::json;

in_both_browsers!(the_entry_for_tabs_takes_ws);

/// Joins tabs alone, and returns how many downloads so far are WebAssembly, and how many have the WebSocket bindings.
/// Only those set `binaryType`: the HTTP client, which `join` uses for a pass, has a socket for text.
const DOWNLOADS: &str = r"
    await (await paxos.join('tabs')).put('key', 1);
    const urls = performance.getEntriesByType('resource').map(({ name }) => name);
    const texts = await Promise.all([...new Set(urls)].map(async (url) => (await fetch(url)).text()));
    return [/^\0asm/, /\.binaryType/].map((pattern) => texts.filter((text) => pattern.test(text)).length)";

const PUT_OVER_WS: &str = "
    const cluster = await paxos.join(given.name, { ws: [given.ws] });
    return (await cluster.put('from', 'a page')).won";

/// The page downloads the build with WebSocket only once it joins native nodes.
fn the_entry_for_tabs_takes_ws(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let (cluster, tab) = (Cluster::up(&["--allow-origin", &site.origin()]), browser.tab(&site));
    assert_eq!(tab.run(DOWNLOADS), json!([1, 0]));
    let given = json!({ "name": cluster.name(), "ws": format!("ws://{}", cluster.address(1)) });
    assert_eq!(tab.run_with(PUT_OVER_WS, given), true);
    assert_eq!(cluster.json(2, &["get", "from"])["value"], "a page");
    assert_eq!(tab.run(DOWNLOADS), json!([2, 1]));
}
