//! Reading who holds locks, leaderships and keys.

use axum::extract::{Path, State};
use axum::http::Uri;
use axum::response::Response;
use futures::future::join_all;
use futures::{StreamExt, stream};
use paxoskv_core::codec::{Quoted, Reader};
use paxoskv_core::{Keys, Listed};
use serde::Deserialize;

use super::listing::Options;
use super::locks::named;
use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::http::{Flag, MOST_BYTES, Served, Timeout, body, within};
use crate::json::ordered::objects;
use crate::pass::Action;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct SessionsQuery {
    bucket: String,
    prefix: String,
    consistent: Flag,
    local: Flag,
    timeout: Option<Timeout>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ClaimsQuery {
    prefix: String,
    consistent: Flag,
    local: Flag,
    timeout: Option<Timeout>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LeaderQuery {
    name: Option<String>,
    timeout: Option<Timeout>,
}

/// Lists the held locks with their fencing tokens.
pub(super) async fn locks(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let _permit = served.permits.for_request()?;
    list(served.cluster.locks(), "locks", &rights, &uri).await
}

/// Lists the elections that have a leader.
pub(super) async fn elections(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let _permit = served.permits.for_request()?;
    list(served.cluster.elections(), "elections", &rights, &uri).await
}

async fn list(claims: Keys, what: &'static str, rights: &Rights, uri: &Uri) -> Result<Response, Problem> {
    let ClaimsQuery { prefix, consistent, local, timeout } = body::query(uri)?;
    rights.require(Need::Claim(Action::Read, &prefix))?;
    let options = Options { consistent, local, timeout };
    let scan = Scan::read(vec![(what, claims)], &prefix, options).await?;
    let more = scan.is_truncated();
    let write = move || {
        let held = body::array(scan.held.iter().map(|(_, listed)| objects::held(listed)));
        format!(r#"{{"{what}":{held},"more":{more}}}"#)
    };
    Ok(body::large_json(scan.bytes, write).await)
}

/// Lists the sessions that hold keys of a bucket and, if the pass may read those, locks and leaderships.
pub(super) async fn sessions(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let SessionsQuery { bucket, prefix, consistent, local, timeout } = body::query(&uri)?;
    rights.require(Need::Prefix { bucket: &bucket, prefix: &prefix })?;
    let _permit = served.permits.for_request()?;
    let mut sources = Vec::new();
    if rights.require(Need::Claim(Action::Read, &prefix)).is_ok() {
        sources.extend([("lock", served.cluster.locks()), ("election", served.cluster.elections())]);
    }
    // Keys without an owner count towards the limit, because scanning them takes time too.
    sources.push(("key", served.cluster.keys(&prefix).bucket(&bucket)));
    let scan = Scan::read(sources, &prefix, Options { consistent, local, timeout }).await?;
    let more = scan.is_truncated();
    let write = move || {
        let sessions = body::array(objects::sessions(scan.held).into_iter());
        format!(r#"{{"sessions":{sessions},"more":{more}}}"#)
    };
    Ok(body::large_json(scan.bytes, write).await)
}

/// The held entries whose names have a prefix, each with its kind.
#[derive(Default)]
struct Scan {
    held: Vec<(&'static str, Listed)>,
    /// The size of the names and values that were read. The scan stops at `MOST_BYTES`.
    bytes: usize,
}

impl Scan {
    async fn read(
        sources: Vec<(&'static str, Keys)>,
        prefix: &str,
        options: Options,
    ) -> Result<Self, Problem> {
        let (kinds, listings): (Vec<_>, Vec<_>) = sources.into_iter().unzip();
        // The listings start together, so that they share one round trip.
        let started = join_all(listings.into_iter().map(|keys| options.apply(keys).into_future())).await;
        let mut scan = Self::default();
        for (kind, (first, keys)) in kinds.into_iter().zip(started) {
            let mut items = stream::iter(first).chain(keys);
            while let Some(listed) = items.next().await.transpose()? {
                if !Reader::new(listed.key.cbor()).text().unwrap_or_default().starts_with(prefix) {
                    continue;
                }
                scan.bytes += listed.key.cbor().len() + listed.found.cbor().len();
                if scan.is_truncated() {
                    break;
                }
                scan.held.extend(listed.found.owner().map(|_| (kind, listed)));
            }
        }
        Ok(scan)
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
    let query: LeaderQuery = body::query(&uri)?;
    let name = named(name, query.name.as_deref())?;
    rights.require(Need::Claim(Action::Read, &name))?;
    let _permit = served.permits.for_request()?;
    let subject = format!("election {}", Quoted(&name));
    let found = served.cluster.election(&name).leader().timeout(within(query.timeout)).await;
    let found = found.map_err(|error| Problem::from(error).naming(&subject))?;
    let found = found.ok_or_else(|| Problem::absent(format!("the {subject} has no leader")))?;
    Ok(body::entry(&served.texts, &found, None).await)
}
