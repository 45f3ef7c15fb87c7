//! Reading who holds locks, leaderships and keys.

use axum::extract::{Path, State};
use axum::http::Uri;
use axum::response::Response;
use futures::StreamExt;
use paxoskv_core::codec::Reader;
use paxoskv_core::{Keys, Listed};
use serde::Deserialize;

use super::access::{Need, Rights};
use super::locks::named;
use super::problem::Problem;
use super::sessions::TimeoutQuery;
use super::warning::warn;
use super::{MOST_BYTES, Served, TIMEOUT, body, within};
use crate::json::ordered::{object, objects};
use crate::pass::Action;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct SessionsQuery {
    bucket: String,
    prefix: String,
}

/// Other parameters only get a warning, because existing clients may send them.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ClaimsQuery {
    prefix: String,
    name: Option<String>,
}

/// Lists the held locks with their fencing tokens.
pub(super) async fn locks(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let _room = served.room.for_request()?;
    list(served.cluster.locks(), "locks", &rights, &uri).await
}

/// Lists the elections that have a leader.
pub(super) async fn elections(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let _room = served.room.for_request()?;
    list(served.cluster.elections(), "elections", &rights, &uri).await
}

async fn list(claims: Keys, what: &'static str, rights: &Rights, uri: &Uri) -> Result<Response, Problem> {
    let ClaimsQuery { prefix, .. } = body::query(uri)?;
    rights.require(Need::Claim(Action::Read, &prefix))?;
    let mut scan = Scan { prefix: &prefix, bytes: 0 };
    let (held, more) = (scan.read(claims).await?, scan.is_truncated());
    let write =
        move || format!(r#"{{"{what}":{},"more":{more}}}"#, body::array(held.iter().map(objects::held)));
    Ok(body::large_json(scan.bytes, write).await)
}

/// Lists the sessions that hold keys of a bucket and, if the pass may read those, locks and leaderships.
pub(super) async fn sessions(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let SessionsQuery { bucket, prefix } = body::query(&uri)?;
    rights.require(Need::Prefix { bucket: &bucket, prefix: &prefix })?;
    let _room = served.room.for_request()?;
    let mut sources = Vec::new();
    if rights.require(Need::Claim(Action::Read, &prefix)).is_ok() {
        sources.extend([("lock", served.cluster.locks()), ("election", served.cluster.elections())]);
    }
    // Keys without an owner count towards the limit, because scanning them takes time too.
    sources.push(("key", served.cluster.keys(&prefix).bucket(&bucket)));
    let (mut scan, mut held) = (Scan { prefix: &prefix, bytes: 0 }, Vec::new());
    for (kind, keys) in sources {
        held.extend(scan.read(keys).await?.into_iter().map(|listed| (kind, listed)));
    }
    let more = scan.is_truncated();
    let write = move || object!({ "sessions": objects::sessions(held), "more": more }).to_string();
    Ok(body::large_json(scan.bytes, write).await)
}

/// Collects the held entries whose names have a prefix, until it has read `MOST_BYTES` of such names and their values.
struct Scan<'a> {
    prefix: &'a str,
    bytes: usize,
}

impl Scan<'_> {
    async fn read(&mut self, keys: Keys) -> Result<Vec<Listed>, Problem> {
        let (mut keys, mut held) = (keys.timeout(TIMEOUT), Vec::new());
        while let Some(listed) = keys.next().await.transpose()? {
            if !Reader::new(listed.key.cbor()).text().unwrap_or_default().starts_with(self.prefix) {
                continue;
            }
            self.bytes += listed.key.cbor().len() + listed.found.cbor().len();
            if self.is_truncated() {
                warn(
                    "prefix",
                    format_args!("the list stops at {} MiB: use a longer prefix", MOST_BYTES >> 20),
                );
                break;
            }
            held.extend(listed.found.owner().map(|_| listed));
        }
        Ok(held)
    }

    fn is_truncated(&self) -> bool {
        self.bytes > MOST_BYTES
    }
}

/// Returns the leader's value and fencing token.
pub(super) async fn leader(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    let name = named(name, body::query::<ClaimsQuery>(&uri)?.name.as_deref());
    rights.require(Need::Claim(Action::Read, &name))?;
    let _room = served.room.for_request()?;
    let query =
        body::query::<TimeoutQuery>(&uri).inspect_err(|_| warn("timeout", "not a duration such as 30s"));
    let timeout = within(query.ok().and_then(|query| query.timeout));
    let found = served.cluster.election(&name).leader().timeout(timeout).await?;
    let found = found.ok_or_else(|| Problem::absent(format!("the election {name:?} has no leader")))?;
    Ok(body::entry(&served.texts, &found, None).await)
}
