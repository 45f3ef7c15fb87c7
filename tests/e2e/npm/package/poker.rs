//! The planning poker example. Each player has a browser of their own.

use std::path::Path;

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use serde_json::json;
use tempfile::TempDir;

use super::bundlers::{ROOMS_WASM, bundle_with};
use crate::tabs::rooms::relay;

in_both_browsers!(one_link_leads_to_one_game_after_a_recovery);

const PAGE: &str = include_str!("../../../../web/examples/poker/index.html");
const STYLE: &str = include_str!("../../../../web/examples/poker/poker.css");
const SOURCE: &str = include_str!("../../../../web/examples/poker/poker.tsx");

/// Shares the page's membership, so that the test can see who has a seat. It also collects uncaught errors.
const PROBE: &str = "
    const Probe = () => void (window.cluster = useRoom({ createRoom, join }, { link: true }).room);
    createRoot(document.createElement('div')).render(<Probe />);
    window.errors = [];
    onerror = onunhandledrejection = (event) => void errors.push(String(event.reason ?? event));";

/// Waits until this device has stored the given member's vote on the last story. A page can show a decision just
/// before its device has written it.
const UNTIL_COPIED: &str = "
    const stories = await Array.fromAsync(cluster.keys('story/'), ({ key }) => key);
    const key = `vote/${stories.sort().at(-1)}/${given}`;
    const result = (request) => new Promise((done) => (request.onsuccess = () => done(request.result)));
    const database = await result(indexedDB.open(`paxoskv/${cluster.name}/1`));
    const log = async () => new Blob(await result(database.transaction('log').objectStore('log').getAll())).text();
    while (!(await log()).includes(key)) await new Promise((go) => setTimeout(go, 100));
    database.close();";

struct Player {
    tab: Tab,
    browser: Browser,
}

impl Player {
    fn open(kind: Kind, profile: &Path, link: &str) -> Self {
        let browser = Browser::in_profile(kind, profile);
        let tab = browser.open("about:blank");
        tab.go(link);
        Self { tab, browser }
    }

    fn quit(self) {
        assert_eq!(self.tab.run("return errors"), json!([]));
        drop(self.tab);
        self.browser.quit();
    }

    fn link(&self) -> String {
        self.tab.run("return location.href").as_str().unwrap().to_owned()
    }

    /// Waits until the texts of the selected elements are these, in any order.
    #[track_caller]
    fn sees(&self, selector: &str, texts: &[&str]) {
        let script = "const read = () => [...document.querySelectorAll(given.selector)].map((one) => one.textContent);
            for (const end = Date.now() + 55_000; Date.now() < end; await new Promise((go) => setTimeout(go, 30))) {
                if (String(read().sort()) === String(given.texts.sort())) return null;
            }
            const host = await cluster?.get('host', { timeout: 2000 }).catch(String);
            return [cluster?.memberId, host, cluster?.recovered, errors, document.body.innerText]";
        let instead = self.tab.run_with(script, json!({ "selector": selector, "texts": texts }));
        assert_eq!(instead, json!(null), "{selector} was to show {texts:?}");
    }

    #[track_caller]
    fn press(&self, button: &str, label: &str) {
        self.tab.shows(button, label);
        // The driver clicks on a position, from which another player's action can move the button.
        self.tab.run_with("document.querySelector(given).click()", json!(button));
    }

    fn enter(&self, name: &str) {
        self.tab.shows(".welcome button", "Join the game");
        self.tab.fill(".welcome input", name);
        self.press(".welcome button", "Join the game");
    }

    /// The link that the invitation button copies. A script's click may not write to the real clipboard.
    fn invite(&self) -> String {
        self.tab.run("navigator.clipboard.writeText = async (text) => void (window.copied = text)");
        self.press(".invite button", "Invite players");
        self.tab.shows(".invite [role=status]", "Link copied");
        self.tab.run("return copied").as_str().unwrap().to_owned()
    }

    fn add_story(&self, title: &str) {
        self.tab.shows(".add button", "Add story");
        self.tab.fill(".add input", title);
        self.press(".add button", "Add story");
        self.tab.shows("fieldset:last-of-type legend", title);
    }

    /// The first three cards are 1, 2 and 3.
    fn vote(&self, story: usize, card: usize) {
        let button = format!("fieldset:nth-of-type({story}) button:nth-of-type({card})");
        self.press(&button, &card.to_string());
        self.tab.shows(&format!("{button}[aria-pressed=true]"), "");
    }
}

fn site(relay: &str) -> Site {
    let made = bundle_with(&(SOURCE.replace("ws://127.0.0.1:7400", relay) + PROBE), ROOMS_WASM);
    std::fs::write(made.path().join("index.html"), PAGE.replace("poker.tsx", "page.js")).unwrap();
    std::fs::write(made.path().join("poker.css"), STYLE).unwrap();
    Site::of(made)
}

const NAMES: [&str; 3] = ["Anna", "Bert", "Cleo"];
const EVERYBODY: [&str; 3] = ["Anna (host)", "Bert", "Cleo"];

/// Anna hosts, adds two stories and reloads, and everybody votes on the first.
fn play(players: [&Player; 3]) {
    let [anna, ..] = players;
    for player in players {
        player.tab.shows("main > button", "Become the host");
    }
    anna.press("main > button", "Become the host");
    anna.add_story("Login");
    anna.tab.reload();
    anna.add_story("Search");
    for (card, player) in (1..).zip(players) {
        player.vote(1, card);
    }
    for (who, player) in players.into_iter().enumerate() {
        player.sees(".players li", &EVERYBODY);
        player.sees(".players [aria-current=true]", &[EVERYBODY[who]]);
        player.sees("fieldset li", &["✓ Anna", "✓ Bert", "✓ Cleo"]);
        player.sees(".votes [aria-current=true]", &[&format!("✓ {}", NAMES[who])]);
        player.tab.run("while (!cluster.seat) await new Promise((go) => setTimeout(go, 30))");
    }
}

fn one_link_leads_to_one_game_after_a_recovery(kind: Kind) {
    let ((_relay, address), profiles) = (relay(&[]), NAMES.map(|_| TempDir::new().unwrap()));
    let (site, open) =
        (site(&address), |who: usize, link: &str| Player::open(kind, profiles[who].path(), link));
    let anna = open(0, &site.url());
    anna.enter(NAMES[0]);
    anna.sees(".players li", &["Anna"]);
    let link = anna.invite();
    assert_eq!(link, anna.link());
    let mut guests = [1, 2].map(|who| (who, open(who, &link)));
    for (who, guest) in &guests {
        guest.enter(NAMES[*who]);
    }
    play([&anna, &guests[0].1, &guests[1].1]);

    // Two of three seats would need no recovery. So the room first shrinks to the player who will return last.
    anna.quit();
    let seat =
        "while ((await cluster.status()).clusterSize > 1) await new Promise((go) => setTimeout(go, 30));
        await cluster.put('shrunk', true);
        return cluster.seat === 1";
    while guests[1].1.tab.run(seat) == false {
        guests.reverse();
    }
    let [(early, second), (late, third)] = guests;
    let has_copy = "const isStandby = ({ state, copied }) => state === 'waiting' && copied >= 100;
        while (!(await cluster.status()).seats.some(isStandby)) await new Promise((go) => setTimeout(go, 100))";
    third.tab.run(has_copy);
    // Anna has never seen this vote.
    third.vote(2, 3);
    second.sees("fieldset:last-of-type li", &[&format!("✓ {}", NAMES[late])]);
    second.tab.run_with(UNTIL_COPIED, third.tab.run("return cluster.memberId"));
    second.quit();
    third.quit();

    let [anna, second] = [0, early].map(|who| open(who, &link));
    for player in [&anna, &second] {
        player.tab.shows(".notice button", "Recover");
    }
    for player in [&anna, &second] {
        // On a slow machine, the second page has already followed the first.
        player.tab.run("document.querySelector('.notice button')?.click()");
    }
    for player in [&anna, &second] {
        player.tab.shows(".notice[role=status]", "This game was recovered");
    }
    anna.sees(".players li", &[EVERYBODY[0], NAMES[early]]);
    anna.vote(2, 1);

    let third = open(late, &link);
    anna.sees(".players li", &EVERYBODY);
    for story in ["first", "last"] {
        anna.press(&format!("fieldset:{story}-of-type > button"), "Reveal");
    }
    for player in [&anna, &second, &third] {
        player.tab.shows(".notice[role=status]", "This game was recovered");
        player.sees(".players li", &EVERYBODY);
        player.sees("fieldset:first-of-type li", &["1 Anna", "2 Bert", "3 Cleo"]);
        player.tab.shows("fieldset:first-of-type output", "Average: 2");
        player.sees("fieldset:last-of-type li", &["1 Anna", &format!("3 {}", NAMES[late])]);
        assert_eq!(player.link(), anna.link());
        assert_eq!(player.tab.run("return errors"), json!([]));
    }
    assert_ne!(anna.link(), link);
}
