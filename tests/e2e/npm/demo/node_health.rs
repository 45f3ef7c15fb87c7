//! The health that a node's page opens with.

use paxoskv_browsers::{Browser, Kind, Tab};
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;
use serde_json::json;

/// Markup, and a character that reverses the text after it.
const ODD_NAME: &str = "%3Cimg%20src=x%3E%E2%80%AEgol";

/// The page is no wider than the screen, and its five panels are shown and do not overlap.
fn assert_layout(tab: &Tab) {
    for width in [360, 1280] {
        let screen = json!({ "width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false });
        tab.devtools("Emulation.setDeviceMetricsOverride", screen);
        let layout = tab.run(
            "const page = document.documentElement;
             const boxes = [...document.querySelectorAll('#health > *')].map((panel) => panel.getBoundingClientRect());
             const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
             return [page.scrollWidth - page.clientWidth, boxes.map((a) => boxes.filter((b) => overlap(a, b)).length)]",
        );
        assert_eq!(layout, json!([0, [1, 1, 1, 1, 1]]), "{width} px");
    }
}

#[test]
fn health_follows_the_cluster_and_writes_nothing() {
    let (browser, mut cluster) = (Browser::start(Kind::Chromium), Cluster::up(&["--quota", "1MiB"]));
    let node = cluster.address(1);
    let post = |path: &str, body: &[u8]| ask(&node, &format!("POST /v1/{path}"), &[], body).is(200).json();
    let session = post(&format!("locks/{ODD_NAME}?ttl=1h&by=anna"), b"")["session"].clone();
    let session = session.as_str().unwrap();
    post(&format!("elections/chair?session={session}"), b"ben");
    let tab = browser.open(&format!("http://{node}/"));
    let seat = |seat: u8, cell: &str, text: &str| {
        tab.shows(&format!("#health-seats [data-seat='{seat}'] {cell}"), text)
    };

    tab.shows("#verdict[data-level=ok] h2", "Healthy");
    for (number, link) in [(1, "this node"), (2, "direct"), (3, "direct")] {
        seat(number, ".release", env!("CARGO_PKG_VERSION"));
        seat(number, ".lag", "none");
        seat(number, ".path", link);
    }
    let address_row = "#health-seats [data-seat='3'] + .address code";
    let address = format!("ws://{}", cluster.address(3));
    tab.shows(address_row, &address);
    tab.shows("#holders-note", "2 held.");
    tab.shows("#holders tr:first-child th:not(:has(img))", r"<img src=x>\u{202e}gol");
    tab.shows("#holders tr:first-child .holder", "anna");
    tab.shows("#holders tr:first-child .kind", "exclusive lock");
    tab.shows("#holders tr:last-child", "chairleaderben");
    // The node counts every request. Only this test has posted, and the playground has not started to watch.
    let metrics = String::from_utf8(ask(&node, "GET /metrics", &[], b"").body).unwrap();
    let writes = metrics
        .lines()
        .filter(|line| line.starts_with("paxoskv_http_requests_total") && !line.contains("GET"));
    assert_eq!(writes.map(|line| line.rsplit(' ').next().unwrap()).collect::<Vec<_>>(), ["1", "1"]);
    assert!(!metrics.contains("/v1/watch"), "{metrics}");

    for number in 0..120 {
        post(&format!("locks/job-{number}-{}?session={session}", "x".repeat(200)), b"");
    }
    tab.shows("#holders-note", "122 held. These are the 100 oldest");
    assert_eq!(tab.run("return document.querySelectorAll('#holders tr').length"), 100);
    post("locks/pool?ttl=1h&limit=2", b"");
    tab.fill("#holders-prefix", "pool");
    tab.shows("#holders .kind", "counting locklimit 20 waiting");
    tab.fill("#holders-prefix", "job-119");
    tab.shows("#holders-note", "1 held with this prefix.");

    ask(&node, "PUT /v1/kv/large", &[], "v".repeat(820 << 10).as_bytes()).is(200);
    tab.shows("#findings li:first-child[data-check=quota] .tag", "problem");
    tab.shows("#store-panel:has([data-level=problem]) #store-size", "");
    let size = tab.run("return document.querySelector('#store-size').textContent");
    assert!(size.as_str().unwrap().ends_with(" KiB of 1 MiB"), "{size}");
    assert_layout(&tab);

    cluster.kill(3);
    seat(3, ".vote", "down");
    tab.shows(address_row, &address);
    tab.shows("#findings [data-check=seats] p", "seats: this node has no vote from seat 3;");
    cluster.kill(2);
    tab.shows("#verdict[data-level=problem] h2", "No quorum");
    tab.shows("#holders-note", "1 held with this prefix. This may be outdated");
    cluster.kill(1);
    tab.shows("#health[data-report=outdated] #verdict-title", "no response");
    tab.shows(
        "#holders-note",
        "Not available: the node is not responding. These are the last known holders.",
    );
    cluster.start_all();
    tab.shows("#health[data-report=current] [data-seat='3'] .vote", "up");
    tab.shows("#holders-panel:not([data-outdated]) #holders th", "job-119");
}
