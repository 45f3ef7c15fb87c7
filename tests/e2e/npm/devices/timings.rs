//! The scenario of `cargo xtask bench devices`. As a test it covers the default options, and asserts no times.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use paxoskv_browsers::Call;
use paxoskv_browsers::Kind::{Chromium, Firefox};
use serde_json::{Value as Json, json};

use super::lab::{Device, Lab, RELAY};
use super::room::Room;
use super::turnover::replace_all_devices;

/// How long the benchmark lets new browsers finish their own start-up work.
const SETTLE: Duration = Duration::from_secs(5);

/// Returns the mean latency. Firefox's clock is too coarse to time a single put.
const PUTS: &str = "
    const [start, count] = [performance.now(), 50];
    for (let n = 0; n < count; n++) await cluster.put(crypto.randomUUID().slice(0, 16), 'v'.repeat(64));
    return (performance.now() - start) / count";

#[test]
fn joining_and_failover_work_with_the_default_options() {
    let file = std::env::var_os("PAXOSKV_TEST_TIMINGS");
    let rounds = std::env::var("PAXOSKV_TEST_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    let settle = if file.is_some() { SETTLE } else { Duration::ZERO };
    let mut timings = Vec::new();
    for round in 0..rounds {
        for is_relayed in [false, true] {
            let mut measured = measure(round, is_relayed, settle).to_vec();
            // This has a test of its own, and a round has six departures of each kind.
            if file.is_some() && round == 0 {
                measured.extend(replace_all_devices(is_relayed));
            }
            println!("round {round}, relayed: {is_relayed}, {measured:.1?}");
            timings.extend(
                measured
                    .into_iter()
                    .map(|(name, ms)| json!({ "name": name, "is_relayed": is_relayed, "ms": ms })),
            );
        }
    }
    if let Some(file) = file {
        std::fs::write(file, Json::from(timings).to_string()).unwrap();
    }
}

/// Times in milliseconds. All devices read this machine's clock.
fn measure(round: usize, is_relayed: bool, settle: Duration) -> [(&'static str, f64); 5] {
    let (mut lab, mut kinds) = (Lab::new(), [Chromium, Chromium, Firefox]);
    let _relay = lab.relay(&[]);
    kinds.rotate_right(round % 3);
    let [a, b, c] = kinds.map(|kind| lab.device(kind));
    let all = [&a, &b, &c];
    if is_relayed {
        all.iter().for_each(|device| lab.network.block_udp(device.machine));
    }
    let room = Room::create(&a, RELAY, json!({}));
    room.join(&b);
    b.put("second", json!(true));
    std::thread::sleep(settle);
    let [agreement, seats] = join_third(&room, all);

    let await_links = || {
        for device in all {
            device.votes();
            device.has_direct_peers(if is_relayed { 0 } else { 2 });
        }
    };
    await_links();
    let put = all.iter().map(|device| device.run(PUTS).as_f64().unwrap()).sum::<f64>() / 3.0;

    let unplugged = failover("unplugged", b.lock("unplugged"), &c, || lab.network.pull(b.machine, 1));
    lab.network.plug(b.machine, 1);
    b.put("back", json!(true));
    await_links();
    let killed = failover("killed", a.lock("killed"), &c, || drop(a));
    [("agreement", agreement), ("seats", seats), ("put", put), unplugged, killed]
}

/// The times until the last device has read the third one's value, and until the last one sees three voting seats.
fn join_third(room: &Room, [a, b, c]: [&Device; 3]) -> [f64; 2] {
    let wait = "const read = cluster.get('third', { wait: true });
        return Promise.all([read.then(Date.now), voting().then(Date.now), read])";
    let (first, second) = (a.start(wait), b.start(wait));
    let third =
        c.start(&format!("window.start = Date.now(); {} cluster.put('third', 3); {wait}", room.joining()));
    let (ends, start) = ([first, second, third].map(Call::end), c.run("return start").as_f64().unwrap());
    assert!(ends.iter().all(|end| end[2]["value"] == 3), "{ends:?}");
    [0, 1].map(|event| ends.iter().map(|end| end[event].as_f64().unwrap() - start).fold(0.0, f64::max))
}

/// The time from a fault of the holder of `token` until `waiter` has its lock.
fn failover(name: &'static str, token: u64, waiter: &Device, fault: impl FnOnce()) -> (&'static str, f64) {
    let waiting = waiter.start(&format!("return [await acquire({name:?}), Date.now()]"));
    let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64() * 1000.0;
    fault();
    let (next, end): (u64, f64) = serde_json::from_value(waiting.end()).unwrap();
    assert!(next > token, "{name}: token {next} follows {token}");
    (name, end - start)
}
