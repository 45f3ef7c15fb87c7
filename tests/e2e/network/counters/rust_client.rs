//! Increments the shared counter, sets one key and competes for a lock, through the Rust API.

use std::time::{Duration, Instant};

use futures::future::{join_all, join3};
use paxoskv::Secret;
use serde_json::json;

/// The environment variable that turns the test's process into this client.
pub(super) const SECRET_FILE: &str = "COUNTER_SECRET_FILE";

/// Sets share a swap only if two wait behind a third.
const OBSERVERS: usize = 3;

/// The clients of each observer, which combines their updates.
const CLIENTS: usize = 2;

/// Runs until standard input ends. Calls have no timeout, so that every outcome is known.
#[tokio::main(flavor = "current_thread")]
pub(super) async fn run(secret_file: &str, addresses: &[String]) {
    let input = std::thread::spawn(|| std::io::read_to_string(std::io::stdin()));
    let started = Instant::now();
    let now = || started.elapsed().as_secs_f64();
    let increment = async |_| {
        let secret = Secret::new(&std::fs::read(secret_file).unwrap()).unwrap();
        let builder = paxoskv::native("nemesis").secret(secret);
        let node =
            addresses.iter().fold(builder, |builder, address| builder.join(address)).start().await.unwrap();
        let client = async |_| {
            while !input.is_finished() {
                let chosen =
                    node.cluster().update("counter", |old: Option<u64>| old.unwrap_or(0) + 1).await.unwrap();
                println!("{}", json!({ "event": "won", "value": chosen.value::<u64>().unwrap() }));
                tokio::time::sleep(Duration::from_millis(fastrand::u64(..10))).await;
            }
        };
        let setter = async {
            while !input.is_finished() {
                let from = now();
                let revision = node.cluster().set("shared", &0).await.unwrap().revision();
                println!("{}", json!({ "event": "set", "revision": revision, "from": from, "to": now() }));
                tokio::time::sleep(Duration::from_millis(fastrand::u64(..10))).await;
            }
        };
        let holder = async {
            while !input.is_finished() {
                let guard = node.cluster().lock("rust").await.unwrap();
                let (token, from) = (guard.token().0, now());
                tokio::time::sleep(Duration::from_millis(fastrand::u64(..50))).await;
                let hold =
                    json!({ "event": "held", "lock": "rust", "token": token, "from": from, "to": now() });
                if guard.is_held() {
                    println!("{hold}");
                }
            }
        };
        join3(join_all((0..CLIENTS).map(client)), setter, holder).await;
        node.leave().await;
    };
    join_all((0..OBSERVERS).map(increment)).await;
}
