//! The cluster by HTTP alone, in real browsers: the page that each node has, and pages of others with `paxoskv/http`.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use paxoskv_tests::processes::{Cluster, run, write_secret};
use serde_json::json;

in_all_browsers!(
    a_page_asks_for_the_pass_that_it_needs,
    a_page_that_is_no_member_holds_a_lock,
    a_page_that_is_no_member_reads_what_its_pass_permits,
    a_person_puts_erases_and_locks,
);

/// Three nodes with a secret.
fn with_secret(options: &[&str]) -> Cluster {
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
fn secret(cluster: &Cluster) -> String {
    cluster.folder().join("secret").display().to_string()
}

fn a_person_puts_erases_and_locks(kind: Kind) {
    let (browser, mut cluster) = (Browser::start(kind), Cluster::up(&[]));
    let [one, two] = [1, 2].map(|seat| browser.open(&format!("http://{}/", cluster.address(seat))));
    one.shows("#quorum", "3 of 3 seats are up: a quorum");
    one.fill("#key", "config/theme");
    one.fill("#value", "dark");
    one.click("#put");
    one.shows("#result", "Put: config/theme is dark, token 0");
    two.shows("#keys tr td:nth-child(2)", "dark");
    assert_eq!(cluster.run(3, &["get", "config/theme"]).done().line(), "dark");
    two.fill("#key", "config/theme");
    two.fill("#value", "light");
    two.click("#put");
    two.shows("#result", "Already set: config/theme is dark, token 0");
    two.click("#keys button");
    two.shows("#result", "config/theme is erased");
    // A text that looks like a number is told from one.
    cluster.run(3, &["put", "seven", r#""7""#]).done();
    one.shows("#keys tr td:nth-child(2)", r#""7""#);

    one.fill("#lock-name", "printer");
    one.click("#lock");
    one.shows("#result", "This page holds printer with token 0");
    two.fill("#lock-name", "printer");
    two.click("#lock");
    two.shows("#result", "the lock \"printer\" is already held");
    one.click("#locks button");
    one.shows("#result", "printer is released");
    two.click("#lock");
    two.shows("#result", "This page holds printer with token 1");
    // The page's policy forbids what this takes, which Firefox heeds.
    if kind == Kind::Chromium {
        let overhang = "return document.documentElement.scrollWidth - document.documentElement.clientWidth";
        assert_eq!(one.run(overhang), json!(0));
        two.shows("#sessions li", "");
        let held = two.run("return document.querySelector('#sessions').textContent");
        let held = held.as_str().unwrap();
        assert!(held.contains("lock printer") && held.contains(", since "), "{held}");
    }

    cluster.kill(2);
    one.shows("#quorum", "2 of 3 seats are up: a quorum");
    two.shows("#quorum", "this node is not responding");
}

fn a_page_asks_for_the_pass_that_it_needs(kind: Kind) {
    let (browser, cluster) = (Browser::start(kind), with_secret(&[]));
    let tab = browser.open(&format!("http://{}/", cluster.address(1)));
    tab.shows("#quorum", "this cluster has a secret");
    tab.fill("#pass", run(&["ticket", "--secret-file", &secret(&cluster), "--for", "1h"]).done().line());
    tab.click("#pass-form button");
    tab.shows("#quorum", "3 of 3 seats are up");
    tab.fill("#key", "a");
    tab.click("#put");
    tab.shows("#keys tr td", "a");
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
        "reads": pass(&["--read-only", "--prefix", "config/"]),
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
