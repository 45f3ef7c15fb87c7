//! The options `storage` and `links` in a browser, beside IndexedDB and a native node. `web/tests` has the tests that
//! need neither.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use paxoskv_harness::processes::{Cluster, write_secret};
use serde_json::json;

use crate::package::bundlers::tab_with;

in_all_browsers!(message_ports_link_seats_in_indexed_db);

const PAGE: &str = concat!(
    include_str!("../../../../web/examples/members/hooks/links.mjs"),
    include_str!("../../../../web/tests/hooks/fakes.mjs"),
    "export function pair() {
         const { port1, port2 } = new MessageChannel();
         return [overPorts([{ port: port1, dials: true }]), overPorts([{ port: port2, dials: false }])];
     }"
);

fn message_ports_link_seats_in_indexed_db(kind: Kind) {
    let browser = Browser::start(kind);
    let (tab, _site) = tab_with(&browser, &format!("export * from 'paxoskv'; {PAGE}"));
    let put =
        "const both = await Promise.all(pair().map((links, at) => join('ports', { links, seat: at + 1 })));
         const { value } = await both[0].put('k', given);
         await Promise.all(both.map((member) => member.leave()));
         return value";
    for value in [1, 2] {
        assert_eq!(tab.run_with(put, json!(value)), 1);
    }
}

#[test]
fn hooks_work_beside_websockets_with_a_secret() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let (secret, file) = ("a secret of sixteen bytes", tempfile::NamedTempFile::new().unwrap());
    write_secret(&file, secret);
    let mut cluster =
        Cluster::new(&["--allow-origin", &site.origin(), "--secret-file", file.path().to_str().unwrap()]);
    cluster.start(1);
    let ws = format!("ws://{}", cluster.address(1));
    // The observer reaches only seat 2, which needs the native node for a quorum.
    let won = browser.tab(&site).run_with(
        "const { page, name, ...native } = given;
         const { pair, fakeStorage } = await import(`data:text/javascript,${encodeURIComponent(page)}`);
         const { join } = await import(`${location.origin}/pkg/ws/paxoskv.js`);
         const [one, other] = pair();
         await join(name, { ...native, seat: 2, storage: fakeStorage(), links: one });
         return (await (await join(name, { links: other })).put('k', 1)).won",
        json!({ "page": PAGE, "name": cluster.name(), "ws": ws, "secret": secret }),
    );
    assert_eq!(won, true);
}
