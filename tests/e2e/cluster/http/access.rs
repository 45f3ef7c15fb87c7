//! Every operation of the OpenAPI description against every kind of pass. A node serves no other API routes.

use std::net::TcpStream;

use paxoskv_harness::http::{Answer, ask, send};
use paxoskv_harness::processes::{Cluster, run, write_secret};
use serde_json::{Value as Json, json};
use tokio_tungstenite::tungstenite::{ClientRequestBuilder, client};

use crate::http::sessions::{body_for, session_of};

const BUCKETS: [&str; 3] = ["", "team", "other"];
const NAMES: [&str; 2] = ["ours/a", "theirs/a"];

/// One method of one path.
pub(crate) struct Operation {
    /// Such as `GET /v1/kv/{key}`.
    pub(crate) route: String,
    pub(crate) description: Json,
}

impl Operation {
    pub(crate) fn all(address: &str) -> Vec<Self> {
        let mut all = Vec::new();
        for (path, methods) in
            ask(address, "GET /openapi.json", &[], b"").json()["paths"].as_object().unwrap()
        {
            for (method, description) in methods.as_object().unwrap().clone() {
                all.push(Self { route: format!("{} {path}", method.to_uppercase()), description });
            }
        }
        all
    }

    /// The names of the parameters in `query` or `header`.
    pub(crate) fn parameters(&self, place: &str) -> Vec<&str> {
        let all = self.description["parameters"].as_array().into_iter().flatten();
        let here = all.filter(|parameter| parameter["in"] == place);
        here.flat_map(|parameter| ["name", "x-alias"].map(|field| parameter[field].as_str()))
            .flatten()
            .collect()
    }

    pub(crate) fn request(&self, name: &str, session: &str, query: &str) -> String {
        format!(
            "{}?{query}",
            self.route.replace("{key}", name).replace("{name}", name).replace("{id}", session)
        )
    }

    pub(crate) fn body(&self) -> &'static [u8] {
        if self.description["requestBody"].is_null() { b"" } else { b"1" }
    }

    fn id(&self) -> &str {
        self.description["operationId"].as_str().unwrap()
    }
}

/// A pass, and what it was issued for.
#[derive(Debug)]
struct Holder {
    authorization: String,
    write: bool,
    /// The bucket and the prefix.
    scope: Option<(&'static str, &'static str)>,
}

impl Holder {
    fn new(cluster: &Cluster, write: bool, scope: Option<(&'static str, &'static str)>) -> Self {
        let (bucket, prefix) = scope.unwrap_or_default();
        let given = [["--for", "1h"], ["--bucket", bucket], ["--prefix", prefix]];
        let mut options: Vec<_> =
            given.into_iter().filter(|[_, value]| !value.is_empty()).flatten().collect();
        options.extend((!write).then_some("--read-only"));
        Self { authorization: bearer(cluster, &options), write, scope }
    }

    fn reads(&self, bucket: &str, name: &str) -> bool {
        self.scope.is_none_or(|(own, prefix)| own == bucket && name.starts_with(prefix))
    }

    /// The documented rights, written independently of the node's check.
    fn may(&self, operation: &Operation, bucket: &str, name: &str, owns_session: bool) -> bool {
        let uses_session = self.write && (owns_session || self.scope.is_none());
        match operation.id() {
            "status" | "check" | "metrics" => self.scope.is_none(),
            "get" | "keys" | "watch" | "watchMany" | "watchSocket" | "sessions" => self.reads(bucket, name),
            "put" | "erase" | "erasePrefix" => self.write && self.reads(bucket, name),
            "locks" | "elections" | "leader" => self.reads("", name),
            "lock" | "unlock" | "campaign" | "resign" => uses_session && self.reads("", name),
            "openSession" => self.write,
            "renewSession" | "closeSession" => uses_session,
            other => panic!("state here which passes may use the operation {other}"),
        }
    }

    /// The body of a watch is its first event.
    fn ask(&self, cluster: &Cluster, request: &str, body: &[u8]) -> Answer {
        let headers = [("authorization", self.authorization.as_str())];
        let mut response = send(&cluster.address(1), request, &headers, body).response();
        match response.head.header("content-type") {
            Some("text/event-stream") => {
                Answer { body: response.next_event().1.to_string().into(), ..response.head }
            }
            _ => response.read_to_end(),
        }
    }

    fn open_session(&self, cluster: &Cluster) -> String {
        session_of(&self.ask(cluster, "POST /v1/sessions?ttl=1h", b""))
    }

    /// Opens a watch of every key and prefix on one socket.
    fn check_socket(&self, cluster: &Cluster, operation: &Operation) {
        let url = operation.route.replace("GET ", &format!("ws://{}", cluster.address(1)));
        let request = ClientRequestBuilder::new(url.parse().unwrap()).with_sub_protocol("paxoskv.watch");
        let stream = TcpStream::connect(cluster.address(1)).unwrap();
        let (mut socket, _) =
            client(request.with_sub_protocol(self.authorization.replace("Bearer ", "")), stream).unwrap();
        let subjects = pairs(&BUCKETS, &NAMES).flat_map(|pair| [("key", pair), ("prefix", pair)]);
        for (watch, (kind, (bucket, name))) in subjects.enumerate() {
            socket.send(json!({ "watch": watch, "bucket": bucket, kind: name }).to_string().into()).unwrap();
            let read =
                || serde_json::from_slice::<Json>(&socket.read().unwrap().into_data()).unwrap_or_default();
            let is_reply = |message: &Json| message["watch"] == watch && message["event"] != "quorum";
            let reply = std::iter::repeat_with(read).take(20).find(is_reply).unwrap();
            match self.may(operation, bucket, name, false) {
                true => assert_eq!(reply["data"]["value"], marker(bucket, name), "{self:?}: {reply}"),
                false => assert_eq!(reply["data"]["status"], 403, "{self:?}: {reply}"),
            }
        }
    }

    /// Tries an operation on every bucket and name that it can address.
    fn check(&self, cluster: &Cluster, operation: &Operation, session: &str, owns_session: bool) {
        if operation.id() == "watchSocket" {
            return self.check_socket(cluster, operation);
        }
        let known = operation.parameters("query");
        let buckets = if known.contains(&"bucket") { &BUCKETS[..] } else { &[""] };
        let names = match operation.route.contains("{key}") || operation.route.contains("{name}") {
            true => &NAMES[..],
            false if operation.id() == "erasePrefix" => &["our", "ours/", "theirs/"],
            false if known.contains(&"prefix") => &["", "our", "ours/", "theirs/"],
            false => &[""],
        };
        for (bucket, name) in pairs(buckets, names) {
            let wait = if ["lock", "campaign"].contains(&operation.id()) { "0s" } else { "" };
            let given = [("bucket", bucket), ("prefix", name), ("session", session), ("wait", wait)];
            let given = given.iter().filter(|(name, value)| known.contains(name) && !value.is_empty());
            let query: Vec<_> = given.map(|(name, value)| format!("{name}={value}")).collect();
            let request = operation.request(name, session, &query.join("&"));
            let answer = self.ask(cluster, &request, operation.body());
            let body = String::from_utf8_lossy(&answer.body);
            let may = self.may(operation, bucket, name, owns_session);
            let expected = if may { &[200, 201, 204, 404, 409][..] } else { &[403] };
            assert!(expected.contains(&answer.status), "{request} with {self:?}: {} {body}", answer.status);
            for (bucket, name) in pairs(&BUCKETS, &NAMES).filter(|(bucket, name)| !self.reads(bucket, name)) {
                assert!(!body.contains(&marker(bucket, name)), "{request} leaks to {self:?}: {body}");
            }
        }
    }
}

fn pairs<'a>(buckets: &'a [&'a str], names: &'a [&'a str]) -> impl Iterator<Item = (&'a str, &'a str)> {
    buckets.iter().flat_map(move |bucket| names.iter().map(move |name| (*bucket, *name)))
}

/// The value of a key, lock or election, from which a leak can be recognised.
fn marker(bucket: &str, name: &str) -> String {
    format!("private:{bucket}:{name}")
}

fn bearer(cluster: &Cluster, options: &[&str]) -> String {
    let file = cluster.folder().join("secret");
    let issued = run(&[&["ticket", "--secret-file", file.to_str().unwrap()], options].concat());
    format!("Bearer {}", issued.done().line())
}

fn guarded_node() -> Cluster {
    let mut cluster = Cluster::new(&[]);
    let file = cluster.folder().join("secret");
    write_secret(&file, "0123456789abcdef");
    let arguments = cluster.arguments(1).with("--secret-file", file.display()).with("--cluster-size", 1);
    cluster.start_by(&arguments).logs("[quorum:yes]");
    cluster
}

/// The operations that need a pass.
fn guarded_operations(cluster: &Cluster) -> Vec<Operation> {
    let is_public = |operation: &Operation| ["health", "ready", "openapi"].contains(&operation.id());
    let (public, guarded): (Vec<_>, _) = Operation::all(&cluster.address(1)).into_iter().partition(is_public);
    for operation in public {
        ask(&cluster.address(1), &operation.route, &[], b"").is(200);
    }
    guarded
}

#[test]
fn every_route_permits_exactly_what_each_pass_covers() {
    let cluster = &guarded_node();
    let admin = Holder::new(cluster, true, None);
    let session = admin.open_session(cluster);
    for (bucket, name) in pairs(&BUCKETS, &NAMES) {
        let value = marker(bucket, name);
        let write = |request: String, body: &str| {
            admin.ask(cluster, &format!("{request}&session={session}"), body.as_bytes())
        };
        write(format!("PUT /v1/kv/{name}?bucket={bucket}"), &value).is(200);
        if bucket.is_empty() {
            write(format!("POST /v1/locks/{name}?by={value}"), "").is(200);
            write(format!("POST /v1/elections/{name}?wait=1m"), &value).is(200);
        }
    }
    let operations = guarded_operations(cluster);
    for scope in [Some(("team", "")), Some(("team", "ours/")), Some(("", "ours/")), None] {
        let [reader, writer] = &[false, true].map(|write| Holder::new(cluster, write, scope));
        for (holder, owns_session) in [(reader, true), (writer, true), (writer, false)] {
            for operation in &operations {
                let session = if owns_session { writer } else { &admin }.open_session(cluster);
                holder.check(cluster, operation, &session, owns_session);
            }
        }
    }
    // Names in the query are checked like those in the path.
    let ours = Holder::new(cluster, true, Some(("", "ours/")));
    ours.ask(cluster, "GET /v1/elections/-?name=ours/a", b"").is(200);
    for request in ["GET /v1/elections/-?name=", "POST /v1/locks/-?name=", "PUT /v1/kv/ours/b?bound_to="] {
        ours.ask(cluster, &format!("{request}theirs/a"), body_for(request)).is(403);
    }
    for request in [
        "PUT /v1/kv/ours/b?bound_to=ours/a&bound_to_bucket=team",
        "POST /v1/locks/ours/a?steal=true",
        "POST /v1/elections/ours/a?steal=true",
    ] {
        ours.ask(cluster, request, body_for(request)).is(403);
    }
    let listed =
        Holder::new(cluster, false, Some(("team", ""))).ask(cluster, "GET /v1/sessions?bucket=team", b"");
    assert_eq!(listed.json()["sessions"][0]["holds"].as_array().unwrap().len(), NAMES.len());
}

#[test]
fn every_route_challenges_a_request_without_a_valid_pass() {
    let cluster = &guarded_node();
    let (valid, expired) = (bearer(cluster, &["--for", "1h"]), bearer(cluster, &["--for", "0s"]));
    let altered = valid.replace("pass1.", "pass1.A");
    let (missing, invalid) =
        (r#"Bearer realm="paxoskv""#, r#"Bearer realm="paxoskv", error="invalid_token""#);
    for operation in guarded_operations(cluster) {
        for (given, challenge) in [
            (None, missing),
            (Some("Basic YTpi"), missing),
            (Some(&*altered), invalid),
            (Some(&*expired), invalid),
        ] {
            let header = given.map(|given| ("authorization", given));
            let get = operation.request("a", "a", "");
            for request in [get.replace("GET ", "HEAD "), get] {
                let answer = ask(&cluster.address(1), &request, header.as_slice(), b"");
                assert_eq!(
                    (answer.status, answer.header("www-authenticate")),
                    (401, Some(challenge)),
                    "{request}"
                );
            }
        }
    }
    ask(
        &cluster.address(1),
        "GET /v1/status",
        &[("authorization", &valid.replace("Bearer", "bEARER "))],
        b"",
    )
    .is(200);
}
