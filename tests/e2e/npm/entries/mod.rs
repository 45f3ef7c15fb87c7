//! What applications rely on with `paxoskv` and `paxoskv/lite` alike.

mod chat;

use paxoskv_browsers::{Browser, Kind, Site, in_both_browsers};
use serde_json::json;

in_both_browsers!(programs_behave_alike, a_dialog_after_a_read_blocks_nobody,);

const ENTRIES: [&str; 2] = ["lite.js", "paxoskv.js"];

fn programs_behave_alike(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    let names = tab.run_with(
        "window.scenarios = await import(URL.createObjectURL(new Blob([given], { type: 'text/javascript' })));
         return Object.keys(scenarios).filter((name) => name !== 'run')",
        json!(include_str!("scenarios.js")),
    );
    assert!(names[0].is_string());
    for entry in ENTRIES {
        for name in names.as_array().unwrap() {
            let uncaught =
                tab.attempt("return scenarios.run(scenarios[given[0]], given[1])", json!([name, entry]));
            assert_eq!(uncaught.map_err(|thrown| format!("{thrown:?}")), Ok(json!([])), "{name} in {entry}");
        }
    }
}

#[test]
fn mixed_entries_are_reported() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let warning = browser.tab(&site).run(
        "const [lite, full] = await Promise.all([import('/pkg/lite.js'), import('/pkg/paxoskv.js')]);
         const warnings = [];
         for (const [name, first, second] of [['a', lite, full], ['b', full, lite]]) {
             await first.join(name);
             const warned = new Promise((done) => (console.warn = done));
             await second.join(name);
             warnings.push(await warned);
         }
         return warnings.map((text) => text.split(' with both ')[0])",
    );
    assert_eq!(warning, json!([r#"paxoskv: tabs use "a""#, r#"paxoskv: tabs use "b""#]));
}

fn a_dialog_after_a_read_blocks_nobody(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [asking, other] = crate::lite::basics::tabs(&browser, &site);
    asking.run(
        "window.channel = new BroadcastChannel('dialog');
         channel.onmessage = async () => {
             await cluster.get('draft');
             channel.postMessage('shown');
             confirm('Restore the draft?');
         }",
    );
    let written = other.run(
        "const channel = new BroadcastChannel('dialog');
         await new Promise((shown) => ((channel.onmessage = shown), channel.postMessage('ask')));
         return cluster.lock('job', async () => (await cluster.set('theme', 'dark')).won)",
    );
    assert_eq!(written, true);
    asking.close_dialog();
}
