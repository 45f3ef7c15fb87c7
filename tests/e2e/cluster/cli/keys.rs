//! The JSON column of the table of keys, `core/tests/keys.tsv`, through the CLI and over HTTP.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, run};
use serde_json::json;

const TABLE: &str = include_str!("../../../../core/tests/keys.tsv");
const WARNING: &str = "ambiguous key";

/// These do not print back as typed, so they are refused, and only their encoding names the key.
const RESPELLED: [&str; 4] = ["1.0", "-0", "1e18", "1e20"];

struct Row {
    name: &'static str,
    json: &'static str,
    /// The same key by its encoding.
    encoded: String,
    warns: bool,
}

fn rows() -> impl Iterator<Item = Row> {
    TABLE.lines().filter(|line| !line.starts_with('#')).map(|line| {
        let columns: Vec<&str> = line.split('\t').collect();
        let encoded = json!({ "$cbor": columns[4].trim_start_matches('!') }).to_string();
        Row { name: columns[0], json: columns[3], encoded, warns: columns[4].starts_with('!') }
    })
}

/// The path of a key, in a bucket of the row's own.
fn path(key: &str, bucket: usize) -> String {
    let key: String = key.bytes().map(|byte| format!("%{byte:02X}")).collect();
    format!("/v1/kv/{key}?bucket={bucket}")
}

#[test]
fn the_cli_encodes_and_warns_as_the_table_says() {
    let cluster = Cluster::up(&[]);
    for (n, Row { name, json, encoded, warns }) in rows().enumerate() {
        let put =
            |key| run(&["put", "--at", &cluster.address(1), "--bucket", &n.to_string(), "--", key, "1"]);
        if RESPELLED.contains(&json) {
            assert!(put(json).failed(2).contains("would become the number"), "{name}");
        }
        let put = put(if RESPELLED.contains(&json) { encoded.as_str() } else { json });
        assert_eq!(put.status, Some(0), "{name}: {put:?}");
        assert_eq!(put.err.iter().any(|line| line.contains(WARNING)), warns, "{name}: {put:?}");
        let found = ask(&cluster.address(1), &format!("GET {}", path(&encoded, n)), &[], b"");
        assert_eq!(found.status, 200, "{name} is not stored as {encoded}");
    }
}

#[test]
fn http_encodes_as_the_table_says_and_the_node_logs_a_warning() {
    let cluster = Cluster::up(&[]);
    for (n, Row { name, json, encoded, warns }) in rows().enumerate() {
        // Only ambiguous keys go to seat 1.
        let address = cluster.address(if warns { 1 } else { 2 });
        let headers = [("content-type", "application/json")];
        let put = |key| ask(&address, &format!("PUT {}", path(key, n)), &headers, b"1").is(200).json();
        if RESPELLED.contains(&json) {
            ask(&address, &format!("PUT {}", path(json, n)), &headers, b"1").is(400);
        } else {
            assert_eq!(put(json)["won"], true, "{name}");
        }
        assert_eq!(put(&encoded)["won"], RESPELLED.contains(&json), "{name}");
    }
    for kind in ["an integer of magnitude", "a whole float", "a JavaScript Set"] {
        assert!(cluster.node(1).logs(kind).contains(WARNING));
    }
    // Lines are logged in order, so this one comes after any that the other keys caused.
    ask(&cluster.address(2), &format!("GET {}", path(r#"{"$cbor":"f7"}"#, 0)), &[], b"").is(404);
    assert!(cluster.node(2).logs(WARNING).contains("undefined"));
}
