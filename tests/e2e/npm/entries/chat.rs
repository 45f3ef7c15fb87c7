//! The example `chat.ts`, in tabs that reload, go back, crash and log out.

use std::time::Duration;

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use paxoskv_harness::processes::until;

use super::ENTRIES;
use crate::manual::recipes::{load, sockets};

in_both_browsers!(one_tab_has_the_socket_and_the_token);

const CHAT: &str = include_str!("../../../../web/examples/typescript/src/chat.ts");

fn one_tab_has_the_socket_and_the_token(kind: Kind) {
    let browser = Browser::start(kind);
    for entry in ENTRIES {
        let (site, (port, sockets)) = (Site::new(), sockets());
        let code = CHAT.replace("wss://example.org", &format!("ws://127.0.0.1:{port}"));
        let start = |tab: &Tab| load(tab, entry, &[&code]);
        // A new leader has opened the only socket, and each tab reaches the server and the other tabs through it.
        let works = |event: &str, tabs: &[&Tab]| {
            let (_, mut socket) = sockets.recv_timeout(Duration::from_secs(60)).expect(event);
            for tab in tabs {
                assert_eq!(tab.run("return token()"), "of the server", "{entry}: {event}");
                tab.run("await say('hello')");
                assert_eq!(socket.read().unwrap(), "hello".into(), "{entry}: {event}");
                until("a broadcast", || {
                    socket.send(event.into()).unwrap();
                    tab.run("return document.body.textContent").as_str()?.contains(event).then_some(())
                });
            }
            assert!(sockets.try_recv().is_err(), "{entry}: a second socket after {event}");
            socket
        };

        let [first, second] = browser.tabs(&site);
        start(&first);
        let _open = works("start", &[&first]);
        first.go("about:blank");
        first.back();
        // The browser need not have kept the page.
        if first.run("return typeof say") != "function" {
            start(&first);
        }
        let _open = works("back", &[&first]);
        start(&second);
        first.reload();
        start(&first);
        let _open = works("reload", &[&first, &second]);
        first.run("await fetch('/logout')");
        let _open = works("logout", &[&first, &second]);
        assert_eq!(second.run("return document.body.textContent.includes('reload')"), false);

        let fetches = "return performance.getEntriesByName(`${location.origin}/token`, 'resource').length";
        // The second tab had fetched one token before the logout.
        let (leader, other) = if second.run(fetches) == 2 { (second, first) } else { (first, second) };
        leader.crash();
        works("crash", &[&other]);
        other.close();
    }
}
