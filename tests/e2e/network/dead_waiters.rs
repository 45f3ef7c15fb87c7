//! HTTP clients whose machine goes silent while they wait for a lock.

use std::path::Path;

use paxoskv_harness::processes::{Process, instead, until};
use serde_json::Value as Json;

use super::Lab;

const NODE: &str = "10.77.1.1:7401";

#[test]
fn silent_waiters_leave_the_queue() {
    let lab = Lab::up([&[1], &[1], &[1]], &["--listen", "0.0.0.0:7401"]);
    let pass = format!("Authorization: Bearer {}", lab.run(1, &["ticket", "--for", "1h"]).done().line());
    let curl = |machine, method, query: &str, accept: &str| {
        let by = [lab.network.on(machine), instead(Path::new("curl")).to_vec()].concat();
        let (url, accept) = (format!("http://{NODE}/v1/locks/job?{query}"), format!("Accept: {accept}"));
        Process::start_by(
            &by,
            &["-sN", "--noproxy", "*", "-X", method, "-H", &pass, "-H", &accept, &url],
            b"",
        )
    };
    let request = |machine| curl(machine, "POST", "ttl=1h&wait=1h", "application/json");
    let held: Json = request(1).end().done().json();
    let _plain = request(3);
    let streamed = curl(3, "POST", "ttl=1h&wait=1h&timeout=1s", "text/event-stream");
    let connections = || lab.network.shell(1, &format!("ss -Htn src {NODE} dst 10.77.1.3")).lines().count();
    until("both have connected", || (connections() == 2).then_some(()));
    streamed.prints(streamed.printed().out.len() + 2);
    let live = request(2);

    lab.network.pull(3, 1);
    until("the node has closed both connections", || (connections() == 0).then_some(()));
    curl(1, "DELETE", &format!("session={}", held["session"].as_str().unwrap()), "*/*").end().done();
    assert_eq!(live.end().done().json()["token"], 1);
}
