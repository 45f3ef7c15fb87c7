//! A page refuses addresses that lead to different clusters.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use paxoskv_harness::processes::{Cluster, until};
use serde_json::json;

in_all_browsers!(addresses_of_two_clusters_are_refused);

fn addresses_of_two_clusters_are_refused(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let clusters = [(); 2].map(|()| {
        let mut cluster = Cluster::new(&["--allow-origin", &site.origin()]);
        let alone = cluster.arguments(1).with("--cluster", "twins").with("--cluster-size", 1);
        cluster.start_by(&alone);
        cluster.run(1, &["put", "key", "1"]).done();
        cluster
    });
    let ws = clusters.each_ref().map(|cluster| format!("ws://{}", cluster.address(1)));
    let tab = browser.open(&site.ws_url());
    tab.join("twins", json!({ "ws": [ws[0]] }));
    assert_eq!(tab.get("key")["value"], 1);
    let script = "try {
            const joined = await paxos.join('twins', given);
            await joined.get('key').finally(() => joined.leave());
        } catch (error) {
            return `${error.code}: ${error.message}`;
        }";
    // A busy browser may open its second socket only after the check has ended.
    let error = until("a refusal", || tab.run_with(script, json!({ "ws": ws })).as_str().map(str::to_owned));
    assert!(error.starts_with("Refused") && error.contains("different clusters"), "{error}");
}
