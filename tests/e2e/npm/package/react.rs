//! The hooks for React, in a page that a bundler has made.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

in_all_browsers!(one_tab_leads_and_all_see_it);

fn one_tab_leads_and_all_see_it(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let first = browser.open(&site.react_url());
    first.shows("#leader", "This tab leads");
    let second = browser.open(&site.react_url());
    second.shows("#leader", "tab-");
    second.shows("#theme", "There is no theme");
    second.click("button");
    for tab in [&first, &second] {
        tab.shows("#theme", "The theme is dark");
    }
    first.click("button + button");
    second.shows("#theme", "The theme is light");
    // StrictMode mounts each component twice. Had a tab joined twice as well, there would be no seat left.
    let third = browser.tab(&site);
    third.join("leader", json!({}));
    third.gets_a_seat();
    first.close();
    second.shows("#leader", "This tab leads");
}

/// `render` renders a component that calls a hook. `settle` also returns the hook's results, up to the wanted one.
pub(super) const HOOKS: &str = "
    import { StrictMode, createElement } from 'react';
    import { flushSync } from 'react-dom';
    import { createRoot } from 'react-dom/client';
    export * from 'paxoskv/react';
    export * as full from 'paxoskv';
    export * as lite from 'paxoskv/lite';
    export const [renders, warnings] = [[], []];
    console.warn = (text) => warnings.push(text);
    const root = createRoot(document.body, { onUncaughtError: (error) => renders.push(error.code) });
    const Probe = ({ hook }) => void renders.push(hook() ?? null);
    export function render(hook) {
        flushSync(() => root.render(createElement(StrictMode, {}, createElement(Probe, { hook }))));
    }
    export const unmount = () => root.unmount();
    export async function settle(hook, wanted) {
        renders.length = 0;
        render(hook);
        while (!renders.includes(wanted)) await new Promise((later) => setTimeout(later, 10));
        return [...new Set(renders)];
    }";

/// Runs a test with `cluster` and `other` of each entry point.
fn with_hooks(test: impl Fn(&Tab)) {
    let browser = Browser::start(Kind::Chromium);
    for entry in ["lite", "full"] {
        let (tab, _site) = crate::package::bundlers::tab_with(&browser, HOOKS);
        tab.run(&format!(
            "window.cluster = await {entry}.join('one'); window.other = await {entry}.join('two')"
        ));
        test(&tab);
    }
}

#[test]
fn hooks_outlive_cleared_data() {
    let browser = Browser::start(Kind::Chromium);
    for entry in ["lite", "full"] {
        let (tab, site) = crate::package::bundlers::tab_with(&browser, HOOKS);
        tab.run(&format!(
            "window.clearings = 0;
             window.hook = () => {{
                 window.cluster = useCluster({entry}.join, 'app', {{ onCleared: () => (clearings += 1) }});
                 const [key, members] = [useKey(cluster, 'user'), usePresence(cluster, 'me')];
                 const {{ held }} = useLeader(cluster, 'chair');
                 return held && key && members?.length === 1 && (key.value ?? 'nobody');
             }};
             await settle(hook, 'nobody');
             await cluster.put('user', 'anna');
             await settle(hook, 'anna')"
        ));
        crate::manual::recipes::evict(Kind::Chromium, &tab, &site);
        assert_eq!(tab.run("await settle(hook, 'nobody'); return clearings"), 1, "{entry}");
    }
}

#[test]
fn use_key_never_renders_the_previous_key() {
    with_hooks(|tab| {
        tab.run("await cluster.put('a', 1); await cluster.put('b', 2); await other.put('b', 3)");
        for (arguments, value) in
            [("cluster, 'a'", 1), ("cluster, 'b'", 2), ("other, 'b'", 3), ("cluster, 'a'", 1)]
        {
            let seen = tab.run(&format!("return settle(() => useKey({arguments})?.value, {value})"));
            assert_eq!(seen, json!([null, value]), "{arguments}");
        }
        assert_eq!(tab.run("return settle(() => useKey(undefined, 'a'), null)"), json!([null]));
    });
}

#[test]
fn use_leader_never_renders_the_previous_election() {
    with_hooks(|tab| {
        for (cluster, name) in [("cluster", "a"), ("cluster", "b"), ("other", "b")] {
            let seen = tab.run(&format!(
                "return settle(() => {{
                     const {{ held, leader }} = useLeader({cluster}, '{name}', ['{cluster}', '{name}']);
                     return `${{Boolean(held)}} ${{leader?.value}}`;
                 }}, 'true {cluster},{name}')"
            ));
            assert_eq!(seen[0], "false undefined", "{cluster} {name}");
        }
        let failed =
            tab.run("return settle(() => void useLeader(cluster, 'c', () => {}), 'InvalidArgument')");
        assert_eq!(failed, json!([null, "InvalidArgument"]), "errors reach the boundary");
    });
}

#[test]
fn the_last_component_resigns_a_leadership_with_a_ttl() {
    let (tab, _site) = crate::package::bundlers::tab_with(&Browser::start(Kind::Chromium), HOOKS);
    let leader = tab.run(
        "const other = await full.join('demo');
         await settle(() => {
             window.cluster = useCluster(full.join, 'demo');
             return Boolean(useLeader(cluster, 'chair', 1, { ttl: 600_000 }).held);
         }, true);
         // The release outlasts the turn of the event loop in which the membership ends.
         render(() => {
             const { held } = useLeader(useCluster(full.join, 'demo'), 'chair', 1, { ttl: 600_000 });
             const { release } = held;
             held.release = () => new Promise((later) => setTimeout(later, 50)).then(release);
         });
         unmount();
         await cluster.closed;
         return other.election('chair').leader()",
    );
    assert_eq!(leader, json!(null));
}

#[test]
fn inline_keys_and_listeners_are_watched_once() {
    with_hooks(|tab| {
        tab.run(
            "window.calls = [];
             window.counted = { watch: (...given) => (calls.push(given), cluster.watch(...given)) };
             render(() => useKey(undefined, ''))",
        );
        let keys = [
            "['a', 1]",
            "['a', '1']",
            "[new Date(1)]",
            "[new Date(2)]",
            "Uint8Array.of(1)",
            "Uint8Array.of(2)",
        ];
        for (value, key) in (1..).zip(keys) {
            let watches = tab.run(&format!(
                "await cluster.put({key}, {value});
                 const hook = (n) => () => useKey(counted, {key}, {{ onQuorum: (is) => [n, is] }})?.value;
                 await settle(hook(1), {value});
                 render(hook(2));
                 return [calls.length, calls.at(-1)[1].onQuorum?.(false)]"
            ));
            assert_eq!(watches, json!([value, [2, false]]), "{key}");
        }
    });
}

#[test]
fn hooks_refuse_arguments_that_they_cannot_honour() {
    let (tab, _site) = crate::package::bundlers::tab_with(&Browser::start(Kind::Chromium), HOOKS);
    tab.run(
        "window.cluster = await full.join('other');
         await settle(() => {
             useCluster(lite.join, 'demo', { transport: ['tabs'] });
             useCluster(lite.join, 'demo', { transport: ['tabs'], timeout: 600_000 });
             return Boolean(useCluster(lite.join, 'demo'));
         }, true);
         await settle(() => {
             useCluster(lite.join, 'demo', { transport: ['tabs'] });
             useCluster(lite.join, 'demo', { rejoin: true });
             useCluster(lite.join, 'demo');
         }, 'InvalidArgument')",
    );
    for call in [
        "useKey(cluster, 'k', { buckett: 'b' })",
        "useKey(cluster, 'k', 'b')",
        "useKey(cluster, undefined)",
        "usePrefix(cluster, undefined)",
        "useLeader(cluster, 'chair', 1, { steal: true })",
        "[useCluster(lite.join, 'both'), useCluster(full.join, 'both')]",
    ] {
        tab.run(&format!("await settle(() => void {call}, 'InvalidArgument')"));
    }
}

#[test]
fn use_cluster_calls_inline_storage_and_links_once() {
    let browser = Browser::start(Kind::Chromium);
    let (tab, _site) = crate::package::bundlers::tab_with(&browser, HOOKS);
    let seen = tab.run(
        "const calls = [];
         const hook = () => useCluster(full.join, 'custom', {
             clusterSize: 1,
             seat: 1,
             links: () => void calls.push('links'),
             storage: () => (calls.push('storage'), { open: () => 1, read: () => [], write() {} }),
         })?.seat;
         await settle(hook, 1);
         await settle(hook, 1);
         return [calls, warnings]",
    );
    assert_eq!(seen, json!([["links", "storage"], []]));
}

#[test]
fn every_component_gets_every_message_and_a_second_loop_is_reported() {
    with_hooks(|tab| {
        let seen = tab.run(
            "const [own, seen] = [await cluster.session, []];
             const hook = (name) => () => {
                 useMessages(cluster, ({ data }) => { throw new Error(data); });
                 useMessages(cluster, ({ data }) => seen.push(name + data));
                 useMessages(cluster, (message) => message.answer(seen.push(message.data)));
             };
             onerror = () => void (window.uncaught = true);
             await cluster.send(own, 0);
             render(hook('a'));
             await cluster.call(own, 1);
             render(hook('b'));
             await cluster.call(own, 2);
             unmount();
             await cluster.send(await cluster.session, 3);
             return [seen, (await cluster.messages().next()).value.data, uncaught, warnings]",
        );
        assert_eq!(seen, json!([["a0", 0, "a1", 1, "b2", 2], 3, true, []]));
        let warned = tab.run(
            "const reads = [cluster.messages().next(), cluster.messages().next()];
             for (const data of [4, 5]) await cluster.send(await cluster.session, data);
             await Promise.all(reads);
             return warnings.map((text) => text.includes('paxoskv/messages'))",
        );
        assert_eq!(warned, json!([true]));
    });
}

#[test]
fn use_prefix_renders_whole_lists_in_order() {
    let (tab, _site) = crate::package::bundlers::tab_with(&Browser::start(Kind::Chromium), HOOKS);
    let counts = tab.run(
        "window.cluster = await full.join('demo');
         await Promise.all(Array.from({ length: 20 }, (_, n) => cluster.put(`many/${n}`, n)));
         // As on a slow link, the keys arrive one by one.
         const slow = { watchPrefix(...given) {
             const states = cluster.watchPrefix(...given);
             const next = states.next.bind(states);
             return Object.assign(states, { next: () => new Promise((later) => setTimeout(later, 5)).then(next) });
         } };
         return settle(() => usePrefix(slow, 'many/')?.length, 20)",
    );
    assert_eq!(counts, json!([null, 20]));
    let first = tab.run(
        "const hook = () => usePrefix(cluster, 'p/', { bucket: 'b' })?.map(({ key, value }) => key + value).join();
         const first = await settle(hook, '');
         for (const key of ['p/b', 'p/aa', 'q']) await cluster.set(key, 1, { bucket: 'b' });
         await settle(hook, 'p/aa1,p/b1');
         await cluster.set('p/b', 2, { bucket: 'b' });
         await cluster.erase('p/aa', { bucket: 'b' });
         await settle(hook, 'p/b2');
         const tabs = await lite.join('demo');
         await settle(() => usePrefix(tabs, ''), 'Unsupported');
         return first",
    );
    assert_eq!(first, json!([null, ""]));
}

#[test]
fn use_cluster_keeps_the_client_of_a_pass() {
    let (tab, _site) = crate::package::bundlers::tab_with(&Browser::start(Kind::Chromium), HOOKS);
    let seen = tab.run(
        "const hook = () => String(useCluster(full.join, '', { ticket: 'pass1.x', http: location.origin }));
         await settle(hook, '[object Client]');
         return settle(hook, '[object Client]')",
    );
    assert_eq!(seen, json!(["[object Client]"]));
}
