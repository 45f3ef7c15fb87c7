//! The buzzer and the list of who is here, at the top of the demo page.

use paxoskv_browsers::{Browser, Kind, Site, Tab};
use serde_json::json;

pub(crate) fn text(tab: &Tab, what: &str) -> String {
    tab.run_with("return document.querySelector(given).textContent", json!(what)).as_str().unwrap().to_owned()
}

/// Waits for a winner, and checks that all screens show that one.
#[track_caller]
pub(crate) fn assert_one_winner(tabs: &[&Tab], round: u8) {
    tabs[0].shows("#buzz[data-won]", "");
    let winner = text(tabs[0], "#buzz");
    for tab in tabs {
        tab.shows("#winner", &format!("{winner} wins round {round}"));
    }
    assert_eq!(tabs.iter().filter(|tab| text(tab, "#me") == winner).count(), 1);
}

#[test]
fn tabs_that_press_at_once_show_one_winner() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let [one, two] = [(); 2].map(|()| browser.open(&site.page_url("buzzer")));
    for tab in [&one, &two] {
        tab.shows("#players-count", "2");
        // Tabs that join at once can pick the same colour, until one of them gives way.
        tab.run(
            "const colours = () => [...players.children].map((chip) => getComputedStyle(chip).backgroundColor);
             while (new Set(colours()).size < 2) await new Promise((later) => setTimeout(later, 30))",
        );
        tab.run("(window.go = new BroadcastChannel('go')).onmessage = () => buzz.click()");
    }
    for round in 1..=2 {
        for tab in [&one, &two] {
            tab.shows("#winner", &format!("Round {round}: press first!"));
        }
        one.run("new BroadcastChannel('go').postMessage(0)");
        assert_one_winner(&[&one, &two], round);
        for tab in [&one, &two] {
            tab.shows("#buzzer-key:not([hidden]) .shown", &format!(r#"{{"round": {round}, "winner""#));
            tab.shows("#keys-count", "1 key");
        }
        two.click("#next-round");
    }
    one.close();
    two.shows("#players-count", "1");

    let logged = two.run(
        "const { logChanges } = await import(new URL('status.js', location.href));
         const status = (quorum, ...states) =>
             ({ quorum, clusterSize: 3, seats: states.map((state, at) => ({ seat: at + 1, state })) });
         const [ready, syncing] = [true, false].map((quorum) => status(quorum, 'self', 'connected', 'connected'));
         return [[ready, syncing], [syncing, status(false, 'self', 'lost', 'lost')]].map((change) =>
             (logChanges(...change), document.querySelector('#timeline span').textContent))",
    );
    let expected = ["The seats are connected, and sync before they vote", "There is no quorum: 1 of 3 seats"];
    assert_eq!(logged, json!(expected));

    // Seats 8 and 9 both look lost, but only 9 stays so. A timer for seat 8 would fire first.
    let logged = two.run(
        "const { logChanges } = await import(new URL('status.js', location.href));
         const status = (...states) =>
             ({ quorum: true, clusterSize: 9, seats: states.map((state, at) => ({ seat: at + 8, state })) });
         logChanges(status('connected', 'connected'), status('lost', 'lost'));
         logChanges(status('lost', 'lost'), status('connected', 'lost'));
         const losses = () => [...timeline.children]
             .map((line) => [line.dataset.kind, line.lastChild.textContent])
             .filter(([, text]) => /^Seat [89] is not/.test(text));
         while (!losses().length) await new Promise((later) => setTimeout(later, 30));
         return losses()",
    );
    assert_eq!(logged, json!([["wrong", "Seat 9 is not responding"]]));
}
