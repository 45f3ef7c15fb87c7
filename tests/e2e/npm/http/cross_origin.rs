//! The cluster by HTTP alone, in real browsers: pages of other sites with `paxoskv/http`.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use paxoskv_harness::processes::{Cluster, run, write_secret};
use serde_json::json;

in_all_browsers!(a_page_that_is_no_member_holds_a_lock, a_page_that_is_no_member_reads_what_its_pass_permits,);

/// Three nodes with a secret.
pub(crate) fn with_secret(options: &[&str]) -> Cluster {
    let mut cluster = Cluster::new(options);
    let file = secret(&cluster);
    write_secret(&file, "0123456789abcdef");
    for seat in 1..=3 {
        cluster.start_by(&cluster.arguments(seat).with("--secret-file", &file));
    }
    cluster.complete();
    cluster
}

/// The file with their secret.
pub(crate) fn secret(cluster: &Cluster) -> String {
    cluster.folder().join("secret").display().to_string()
}

/// A page of another site, which loads no WebAssembly and has a pass to read some keys.
fn a_page_that_is_no_member_reads_what_its_pass_permits(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let cluster = with_secret(&["--allow-origin", &site.origin()]);
    let pass = |options: &[&str]| {
        run(&[&["ticket", "--secret-file", &secret(&cluster)], options].concat()).done().line().to_owned()
    };
    let tab = browser.tab(&site);
    let given = json!({
        "address": format!("http://{}", cluster.address(1)),
        "reads": pass(&["--read-only", "--prefix", "config/", "--for=1h"]),
        "all": pass(&["--for", "1h"]),
    });
    tab.run_with(
        "const { connect } = await import('/pkg/http.js');
         const { join } = await import('/pkg/paxoskv.js');
         window.reads = await join({ ticket: given.reads, http: given.address });
         window.all = connect(given.address, { pass: given.all });
         window.anyone = connect(given.address);",
        given,
    );
    assert_eq!(tab.run("return reads.get('config/theme')"), json!(null));
    let seen =
        tab.start("for await (const state of reads.watch('config/theme')) if (state.value) return state");
    let put = tab.run("return all.put('config/theme', 'dark', { erasable: true })");
    assert_eq!(put, json!({ "value": "dark", "generation": 0, "won": true }));
    assert_eq!(seen.end(), json!({ "value": "dark", "generation": 0 }));
    assert_eq!(
        tab.run("return (await all.put('7', 1)).won && (await all.get(7)) === undefined"),
        json!(true)
    );
    let keys = "const keys = []; for await (const { key } of all.keys()) keys.push(key); return keys";
    assert_eq!(tab.run(keys), json!(["7", "config/theme"]));

    for (call, code) in [
        ("reads.put('config/theme', 'light')", "Refused"),
        ("reads.get('users/anna')", "Refused"),
        ("reads.lock('config/a', () => {})", "Refused"),
        ("anyone.get('config/theme')", "Refused"),
        ("all.put('x', 1, { bucket: '$' })", "InvalidArgument"),
        ("reads.watch('users/anna').next()", "Refused"),
    ] {
        assert_eq!(tab.throws(&format!("return {call}")).code.as_deref(), Some(code), "{call}");
    }
    assert_eq!(tab.run("return all.erase('config/theme')"), json!(true));
    assert_eq!(tab.run("return all.erase('config/theme')"), json!(false));
}

fn a_page_that_is_no_member_holds_a_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    let tabs: [Tab; 2] = browser.tabs(&site);
    let connect = "const { connect } = await import('/pkg/http.js'); window.cluster = connect(given)";
    for (tab, seat) in tabs.iter().zip(1..) {
        tab.run_with(connect, json!(format!("http://{}", cluster.address(seat))));
    }
    let [one, two] = &tabs;
    let held = one.start(
        "return cluster.lock('door', { ttl: 2000, by: 'anna' }, async (held) => {
             await new Promise((resolve) => (window.release = resolve));
             return held.fencingToken;
         })",
    );
    one.run("while (!window.release) await new Promise((later) => setTimeout(later, 30))");
    assert!(cluster.run(3, &["locks"]).done().line().contains("lock door  token 0  anna  since 20"));
    let next = two.start("return cluster.lock('door', (held) => held.fencingToken)");
    assert_eq!(
        two.throws("return cluster.lock('door', { wait: 3000 }, () => {})").code.as_deref(),
        Some("Taken")
    );
    one.run("release()");
    assert_eq!((held.end(), next.end()), (json!(0), json!(1)));

    // A page that is gone renews nothing.
    one.start("return cluster.lock('door', { ttl: 1000 }, () => new Promise(() => {}))");
    one.run("while (!(await cluster.status()).quorum);");
    one.go("about:blank");
    assert!(two.run("return cluster.lock('door', (held) => held.fencingToken)").as_u64() > Some(1));
}
