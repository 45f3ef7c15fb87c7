//! Runs the conformance suite on `paxoskv/webrtc`. The interpreter and the browser share one machine of the
//! lab, which keeps WebRTC's multicast off the real network.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use paxoskv_browsers::{Kind, in_both_browsers};
use serde_json::{Value as Json, json};

use super::lab::{Lab, RELAY, command};
use super::room::long_grace;
use crate::support::bounded::bounded;

in_both_browsers!(webrtc);

fn webrtc(kind: Kind) {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (machine, browser) = lab.browser(kind);
    let grace = &long_grace()["sessionGrace"];
    let setup =
        json!({ "surface": "/webrtc", "relay": RELAY, "grace": grace, "origin": "http://127.0.0.1:8000" });
    let script = xtask::run::root().join("tests/conformance/run.mjs");
    let words = ["node", script.to_str().unwrap(), &setup.to_string()];
    let mut node = bounded(&command(&lab.network, machine, &words));
    let mut interpreter = node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    for line in BufReader::new(interpreter.stdout.take().unwrap()).lines() {
        let request: Json = serde_json::from_str(&line.unwrap()).unwrap();
        browser.open(request["url"].as_str().expect("a request to open a tab"));
        writeln!(interpreter.stdin.as_ref().unwrap(), "{}", json!({ "id": request["id"] })).unwrap();
    }
    assert!(interpreter.wait().unwrap().success(), "/webrtc does not conform; see the steps above");
}
