//! How fast tabs are: their first puts, puts of three of them, locks, and how soon others know that a tab has crashed:
//! `cargo xtask bench browser`. It also measures what idle tabs cost; `cargo xtask bench browser idle` does only that.
//!
//! The figures are for comparing on one machine. No figure is asserted.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a benchmark that cannot go on says why, and stops

#[cfg(unix)]
fn main() {
    match std::env::args().nth(1).as_deref() {
        None => measure::all(),
        Some("idle") => measure::idle(),
        Some(other) => panic!("unknown benchmark {other:?}; expected `idle` or no argument"),
    }
}

#[cfg(not(unix))]
fn main() {
    eprintln!("browsers are driven on Unix only");
}

#[cfg(unix)]
mod measure {
    use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

    use paxoskv_browsers::{Browser, Kind, Site, Tab};
    use serde_json::{Value as Json, json};

    /// The duration of each load.
    const SECONDS: f64 = 4.0;

    /// How often a tab ends.
    const ENDS: usize = 7;

    /// Milliseconds at the median for what a put consists of at least: a write of as many bytes as a vote has, with strict
    /// durability, and a message to another tab and back.
    const FLOORS: &str = "
        const median = (all) => all.sort((a, b) => a - b)[Math.floor(all.length / 2)];
        const measure = async (what) => {
            const all = [];
            for (let n = 0; n < 300; n++) {
                const start = performance.now();
                await what(n);
                all.push(performance.now() - start);
            }
            return median(all);
        };
        const opening = indexedDB.open('floor ' + given);
        opening.onupgradeneeded = () => opening.result.createObjectStore('log');
        const database = await new Promise((resolve) => (opening.onsuccess = () => resolve(opening.result)));
        const write = (n) => new Promise((resolve) => {
            const transaction = database.transaction('log', 'readwrite', { durability: 'strict' });
            transaction.objectStore('log').put(new Uint8Array(150), n);
            transaction.oncomplete = resolve;
        });
        const channel = new BroadcastChannel('floor');
        const echo = () => new Promise((resolve) => {
            channel.onmessage = resolve;
            channel.postMessage('there');
        });
        const result = { write: await measure(write), echo: given === 0 ? await measure(echo) : null };
        database.close();
        return result;";

    /// How long tabs are idle before they are measured, so that the browser's start-up work is over.
    const SETTLING: Duration = Duration::from_secs(30);

    /// The duration of each of the three samples of idle CPU time.
    const SAMPLE: Duration = Duration::from_secs(10);

    /// Starts to count a tab's messages to other tabs. `rate()` returns them per second.
    const COUNT_MESSAGES: &str = "
        const post = BroadcastChannel.prototype.postMessage, start = performance.now();
        let count = 0;
        BroadcastChannel.prototype.postMessage = function (message) {
            count++;
            post.call(this, message);
        };
        window.rate = () => count / (performance.now() - start) * 1000;";

    /// What ten tabs cost that have joined a cluster and make no calls. Prints a line of JSON for each import.
    pub(super) fn idle() {
        for (name, module) in [("paxoskv", "/pkg/paxoskv.js"), ("paxoskv/lite", "/pkg/lite.js")] {
            // A reused browser may still be cleaning up after its earlier tabs.
            let (browser, site) = (Browser::with(Kind::Chromium, &[]), Site::new());
            let tabs = browser.tabs::<10>(&site);
            for tab in &tabs {
                tab.run_with("window.cluster = await (await import(given)).join('idle')", json!(module));
            }
            for tab in &tabs {
                tab.run("await cluster.put(crypto.randomUUID(), 1)");
            }
            std::thread::sleep(SETTLING);
            for tab in &tabs {
                tab.run(COUNT_MESSAGES);
            }
            // The driver has shown each tab in turn, which the browser takes a moment to finish.
            std::thread::sleep(SAMPLE / 2);
            let cpu: Vec<f64> = (0..3).filter_map(|_| cpu_percent(&browser)).collect();
            let messages: f64 = tabs.iter().map(|tab| tab.run("return rate()").as_f64().unwrap()).sum();
            println!("{}", json!({ "import": name, "messages_per_second": messages, "cpu": cpu }));
        }
    }

    /// The share of one core that a browser uses during one sample.
    fn cpu_percent(browser: &Browser) -> Option<f64> {
        let (before, start) = (browser.cpu_time(), Instant::now());
        std::thread::sleep(SAMPLE);
        let used = browser.cpu_time()?.saturating_sub(before?);
        Some(100.0 * used.as_secs_f64() / start.elapsed().as_secs_f64())
    }

    fn floors(browser: &Browser, site: &Site) {
        let tabs = browser.tabs::<3>(site);
        tabs[1].run(
            "window.floor = new BroadcastChannel('floor');
             window.floor.onmessage = ({ data }) => data === 'there' && window.floor.postMessage('back');",
        );
        let alone = tabs[0].run_with(FLOORS, json!(0));
        let together = (1..4).zip(&tabs).map(|(n, tab)| tab.start(&format!("const given = {n}; {FLOORS}")));
        let together: Vec<_> = together.collect();
        let together = together.into_iter().map(|call| call.end()["write"].as_f64().unwrap());
        println!(
            "  floors: a write {:.1} ms, three tabs at once {:.1} ms each; a message there and back {:.1} ms",
            alone["write"].as_f64().unwrap(),
            together.sum::<f64>() / 3.0,
            alone["echo"].as_f64().unwrap()
        );
    }

    fn median(mut all: Vec<f64>) -> f64 {
        all.sort_by(f64::total_cmp);
        all[all.len() / 2]
    }

    /// How long a page that has loaded the package waits until it has joined and its first put is durable.
    fn first_puts(kind: Kind) {
        let first = |browser: &Browser, site: &Site| {
            let tab = browser.tab(site);
            tab.ready();
            let time = tab.run(
                "const start = performance.now();
                 await enter('first', {});
                 await cluster.put(crypto.randomUUID(), 1);
                 return performance.now() - start",
            );
            (tab, time.as_f64().unwrap())
        };
        let mut all = [const { Vec::new() }; 3];
        for _ in 0..ENDS {
            let (browser, site) = (Browser::start(kind), Site::new());
            let (one, cold) = first(&browser, &site);
            let (other, beside) = first(&browser, &site);
            [one, other].into_iter().for_each(Tab::close);
            let (_, again) = first(&browser, &site);
            all.iter_mut().zip([cold, beside, again]).for_each(|(all, time)| all.push(time));
        }
        let [cold, beside, again] = all.map(median);
        println!(
            "  to a tab's first put: {cold:.0} ms on a fresh origin, {beside:.0} ms beside another tab, {again:.0} ms after both were closed"
        );
    }

    /// A lock that nobody else wants, beside a put and the browser's own locks; and one that four tabs want all the time.
    fn locks(kind: Kind) {
        let (browser, site) = (Browser::start(kind), Site::new());
        let tabs = browser.tabs::<4>(&site);
        tabs.iter().for_each(|tab| tab.join("locks", json!({})));
        tabs[2].up(3);
        let cycle = |what: &str| {
            let all = tabs[3].run(&format!(
                "const all = [];
                 for (let n = 0; n < 200; n++) {{
                     const start = performance.now();
                     await {what};
                     all.push(performance.now() - start);
                 }}
                 return all;"
            ));
            median(all.as_array().unwrap().iter().map(|time| time.as_f64().unwrap()).collect())
        };
        let put = cycle("cluster.put(crypto.randomUUID(), 1)");
        let own = cycle("cluster.lock('own', {}, async () => {})");
        let web = cycle("navigator.locks.request('own', async () => {})");
        println!(
            "  a put {put:.1} ms; a lock that nobody else wants {own:.1} ms, with the browser's own locks {web:.1} ms"
        );
        let granted = |what: &str| {
            let script = format!(
                "let count = 0;
                 for (const end = performance.now() + {SECONDS} * 1000; performance.now() < end; count++) await {what};
                 return count;"
            );
            let calls: Vec<_> = tabs.iter().map(|tab| tab.start(&script)).collect();
            let all: f64 = calls.into_iter().map(|call| call.end().as_f64().unwrap()).sum();
            all / SECONDS
        };
        let own = granted("cluster.lock('one', {}, async () => {})");
        let web = granted("navigator.locks.request('one', async () => {})");
        println!(
            "  four tabs that want one lock: {own:.0} times a second, with the browser's own locks {web:.0} times"
        );
    }

    pub(super) fn all() {
        println!("Chromium: ten idle tabs, with CPU in % of a core");
        idle();
        for kind in [Kind::Chromium, Kind::Firefox] {
            println!("{kind:?}:");
            floors(&Browser::start(kind), &Site::new());
            first_puts(kind);
            locks(kind);
            for memory in [false, true] {
                let kept = if memory { "in memory" } else { "in IndexedDB, strict durability" };
                println!("{kind:?}: three tabs, each seat's votes {kept}; values of 64 bytes, fresh keys");
                let (browser, site) = (Browser::start(kind), Site::new());
                let tabs = browser.tabs::<3>(&site);
                for tab in &tabs {
                    tab.join("bench", json!({ "memory": memory }));
                }
                tabs[2].up(3);
                for (tabs, clients) in [(&tabs[..1], 1), (&tabs[..1], 64), (&tabs[..1], 512), (&tabs[..], 64)]
                {
                    load(tabs, clients);
                }
            }
            let (browser, site) = (Browser::start(kind), Site::new());
            let tabs = browser.tabs::<3>(&site);
            tabs.iter().for_each(|tab| tab.join("bench", json!({})));
            tabs[2].up(3);
            ends(&browser, &site, &tabs[0], "crash", Tab::crash);
            ends(&browser, &site, &tabs[0], "close", Tab::close);
        }
    }

    /// The calls per second of so many callers at once in each of these tabs.
    fn load(tabs: &[Tab], clients: usize) {
        let script = format!(
            "const value = 'v'.repeat(64), all = [], prefix = crypto.randomUUID().slice(0, 8);
             const start = performance.now(), end = start + {SECONDS} * 1000;
             let next = 0;
             const client = async () => {{
                 for (let now = performance.now(); now < end; ) {{
                     await cluster.put(prefix + next++, value);
                     const then = now;
                     all.push((now = performance.now()) - then);
                 }}
             }};
             await Promise.all(Array.from({{ length: {clients} }}, client));
             const rate = all.length / (performance.now() - start) * 1000;
             const at = (part) => all.sort((a, b) => a - b)[Math.floor(all.length * part)];
             return {{ rate, p50: at(0.5), p99: at(0.99) }};"
        );
        let calls: Vec<_> = tabs.iter().map(|tab| tab.start(&script)).collect();
        let done: Vec<Json> = calls.into_iter().map(|call| call.end()).collect();
        let figure = |name: &'static str| done.iter().map(move |done| done[name].as_f64().unwrap());
        println!(
            "  {} tab(s), {clients:3} callers each: {:6.0} puts/s, p50 {:6.1} ms, p99 {:6.1} ms",
            tabs.len(),
            figure("rate").sum::<f64>(),
            figure("p50").fold(0.0, f64::max),
            figure("p99").fold(0.0, f64::max),
        );
    }

    /// How long after its tab's end another tab finds a key vacant.
    fn ends(browser: &Browser, site: &Site, watcher: &Tab, name: &str, end: fn(Tab)) {
        let mut all: Vec<f64> = (0..ENDS)
            .map(|n| {
                let tab = browser.tab(site);
                tab.join("bench", json!({}));
                let key = format!("{name}-{n}");
                tab.run_with("await cluster.put(given, 1, { session: cluster.session })", json!(key));
                let vacant = watcher.start(&format!(
                    "await until(cluster.watch('{key}'), (state) => state.vacant); return Date.now()"
                ));
                // The command has gone to the tab by then.
                tab.show();
                let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64() * 1000.0;
                end(tab);
                vacant.end().as_f64().unwrap() - start
            })
            .collect();
        all.sort_by(f64::total_cmp);
        println!(
            "  from a tab's {name} to its keys vacant: median {:.0} ms, at most {:.0} ms",
            all[ENDS / 2],
            all[ENDS - 1]
        );
    }
}
