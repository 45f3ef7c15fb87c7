//! Opens the HTML pages of the browser tutorial, and follows its steps.

use std::net::TcpStream;

use paxoskv_browsers::{Browser, Kind};
use paxoskv_harness::guide::Reader;
use paxoskv_harness::processes::until;
use serde_json::json;

#[test]
fn a_page_follows_a_key_and_another_one_reads_what_its_pass_permits() {
    let (browser, mut reader) = (Browser::start(Kind::Chromium), Reader::open("start/browser"));
    reader.follow_to("curl localhost:7401/readyz");
    until("the server of the pages", || TcpStream::connect("127.0.0.1:8000").ok());
    let tab = browser.open("http://localhost:8000/theme.html");
    tab.shows("#theme", "not set");
    for (command, theme) in [
        ("curl -X PUT 'localhost:7401/v1/kv/theme", "dark"),
        ("curl -X PUT 'localhost:7402/v1/kv/theme", "light"),
        ("curl -X DELETE localhost:7403/v1/kv/theme", "not set"),
    ] {
        reader.follow_to(command);
        tab.shows("#theme", theme);
    }

    let with_pass = reader.follow_to("echo \"http://localhost:8000/config.html#");
    tab.go(&with_pass);
    tab.shows("#config", r#"{"keys":[{"key":"config/theme","value":"dark","generation":0}]"#);
    for (method, key) in [("GET", "users/anna"), ("PUT", "config/theme")] {
        let url = format!("http://localhost:7422/v1/kv/{key}");
        let status = tab.run_with(
            "const headers = { Authorization: `Bearer ${location.hash.slice(1)}` };
             return (await fetch(given.url, { method: given.method, headers })).status",
            json!({ "url": url, "method": method }),
        );
        assert_eq!(status, 403, "{method} {key}");
    }
}
