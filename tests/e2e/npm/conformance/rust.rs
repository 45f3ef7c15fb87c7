//! The conformance suite's adapter for the Rust API. `tests/rust-tabs` also compiles it for browsers.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt};
use paxoskv_core::recipes::Holding;
use paxoskv_core::{
    BucketKind, Cluster, Error, Generation, Key, Keys, Loss, Put, Session, SessionId, Value, Watched,
};
use serde_json::{Value as Json, json};

use super::json::{self, objects};

type Items = BoxStream<'static, Result<Json, Error>>;

/// Calls a builder's method for each of the listed options that the step has.
macro_rules! with {
    ($call:ident, $builder:expr $(, $option:literal => $method:ident($($convert:ident)?))*) => {{
        let mut builder = $builder;
        $(if let Some(_given) = $call.option($option) {
            builder = builder.$method($($convert(_given)?)?);
        })*
        builder
    }};
}

macro_rules! timed {
    ($call:ident, $builder:expr) => {
        with!($call, $builder, "timeout" => timeout(duration))
    };
}

macro_rules! keyed {
    ($call:ident, $builder:expr) => {
        with!($call, timed!($call, $builder), "bucket" => bucket(text))
    };
}

macro_rules! sliding {
    ($call:ident, $builder:expr) => {
        match $call.option("changeTtl") {
            Some(_) => with!($call, $builder, "ttl" => change_ttl(duration)),
            None => with!($call, $builder, "ttl" => ttl(duration)),
        }
    };
}

fn text(given: &Json) -> Result<&str, Error> {
    Ok(given.as_str().unwrap())
}

fn duration(given: &Json) -> Result<Duration, Error> {
    Ok(Duration::from_millis(given.as_u64().unwrap()))
}

fn count(given: &Json) -> Result<u32, Error> {
    Ok(given.as_u64().unwrap().try_into().unwrap())
}

fn key(given: &Json) -> Result<Key, Error> {
    Key::from_cbor(&json::to_cbor(given)?)
}

fn value(given: &Json) -> Result<Value, Error> {
    Value::from_cbor(json::to_cbor(given)?)
}

fn session(given: &Json) -> Result<SessionId, Error> {
    text(given)?.parse()
}

struct Call<'a> {
    cluster: &'a Cluster,
    method: &'a str,
    args: &'a Json,
    options: &'a Json,
    /// The name under which later steps refer to what this one opens.
    handle: &'a str,
}

impl Call<'_> {
    fn option(&self, name: &str) -> Option<&Json> {
        self.options.get(name).filter(|given| **given != false)
    }

    fn with_leases(&self, put: Put) -> Result<Put, Error> {
        let moment = |given| duration(given).map(|since| UNIX_EPOCH + since);
        let put = with!(self, keyed!(self, sliding!(self, put)),
            "erasable" => erasable(),
            "mutable" => mutable(),
            "expiresIn" => expires_in(duration),
            "until" => until(moment),
            "session" => bound_to_peer(session));
        Ok(match self.option("boundToBucket") {
            Some(bucket) => put.bound_to_key_in(text(bucket)?, key(&self.options["boundTo"])?),
            None => with!(self, put, "boundTo" => bound_to_key(key)),
        })
    }
}

/// Everything that the steps have opened.
#[derive(Default)]
pub(super) struct Adapter {
    streams: Mutex<HashMap<String, Items>>,
    holdings: Mutex<HashMap<String, Holding>>,
    sessions: Mutex<HashMap<SessionId, Arc<Session>>>,
}

impl Adapter {
    pub(super) async fn outcome(&self, cluster: &Cluster, request: Json) -> Json {
        let [method, handle] = ["method", "handle"].map(|name| request[name].as_str().unwrap());
        let (args, options) = (&request["args"], &request["options"]);
        let call = Call { cluster, method, args, options, handle };
        let result = match method {
            "watch" | "watchPrefix" | "observe" | "statuses" | "messages" => self.open_stream(&call).await,
            "lock" | "campaign" | "register" => self.acquire(&call).await,
            "next" | "close" | "release" | "detach" | "lost" | "sessionOf" => self.use_handle(&call).await,
            "openSession" | "resumeSession" => self.open_session(&call).await,
            "put" | "set" | "swap" | "update" | "get" | "erase" | "owner" => access_key(&call).await,
            _ => request_once(&call).await,
        };
        match result {
            Ok(value) => json!({ "value": value }),
            Err(error) => json!({ "code": error.code(), "message": error.to_string() }),
        }
    }

    async fn open_stream(&self, call: &Call<'_>) -> Result<Json, Error> {
        let Call { cluster, args, .. } = *call;
        let stream = match call.method {
            "watch" => {
                let from = |given: &Json| Ok::<_, Error>(Generation(given.as_u64().unwrap()));
                let watch = with!(call, cluster.watch(key(&args[0])?), "bucket" => bucket(text), "from" => from(from));
                watched(call, watch.map_ok(|state| objects::state(None, &state)))
            }
            "watchPrefix" => {
                let watch = with!(call, cluster.watch_prefix(text(&args[0])?), "bucket" => bucket(text));
                watched(call, watch.map_ok(|(key, state)| objects::state(Some(&key), &state)))
            }
            "observe" => {
                let watch = cluster.election(text(&args[0])?).observe();
                watched(call, watch.map_ok(|state| objects::state(None, &state)))
            }
            "statuses" => cluster.statuses().map(|status| Ok(objects::status(&status))).boxed(),
            _ => {
                let messages = self.holdings.lock().unwrap()[text(&args[0])?].messages();
                let echoed = messages.then(|message| async move {
                    let data = json::from_cbor(message.cbor());
                    if message.is_request() {
                        message.answer(&json!({ "echo": data })).await?;
                    }
                    Ok(data)
                });
                echoed.boxed()
            }
        };
        self.next(call.handle, stream).await
    }

    async fn next(&self, handle: &str, mut stream: Items) -> Result<Json, Error> {
        let item = stream.next().await;
        self.streams.lock().unwrap().insert(handle.to_owned(), stream);
        item.unwrap_or(Ok(Json::Null))
    }

    async fn acquire(&self, call: &Call<'_>) -> Result<Json, Error> {
        let (cluster, name) = (call.cluster, text(&call.args[0])?);
        let through = call.option("session").map(session).transpose()?;
        let through = through.map(|id| self.sessions.lock().unwrap()[&id].clone());
        let through = |_| Ok::<_, Error>(through.as_deref().unwrap());
        macro_rules! held {
            ($builder:expr) => {
                with!(call, timed!(call, $builder), "ttl" => ttl(duration), "session" => bound_to(through))
            };
        }
        let holding: Option<Holding> = match call.method {
            "lock" => {
                let lock =
                    with!(call, held!(cluster.lock(name)), "by" => held_by(value), "limit" => limit(count));
                let lock = if call.options["mode"] == "shared" { lock.shared() } else { lock };
                match (call.option("ifAvailable"), call.option("steal")) {
                    (Some(_), _) => lock.try_now().await?.map(Into::into),
                    (_, Some(_)) => Some(lock.steal().await?.into()),
                    _ => Some(lock.await?.into()),
                }
            }
            "campaign" => {
                let campaign = held!(cluster.election(name).campaign(value(&call.args[1])?));
                match call.option("steal") {
                    Some(_) => Some(campaign.steal().await?.into()),
                    None => Some(campaign.await?.into()),
                }
            }
            _ => held!(cluster.register(name, value(&call.args[1])?)).try_now().await?.map(Into::into),
        };
        let token = holding.as_ref().map(Holding::token);
        self.holdings.lock().unwrap().extend(holding.map(|holding| (call.handle.to_owned(), holding)));
        Ok(json!(token))
    }

    async fn use_handle(&self, call: &Call<'_>) -> Result<Json, Error> {
        let handle = text(&call.args[0])?;
        let take_holding = || self.holdings.lock().unwrap().remove(handle);
        let take_stream = || self.streams.lock().unwrap().remove(handle);
        match call.method {
            "next" => self.next(handle, take_stream().unwrap()).await,
            "release" => take_holding().unwrap().release().await.map(|()| Json::Null),
            "detach" => Ok(take_holding().unwrap().detach().to_string().into()),
            "sessionOf" => Ok(self.holdings.lock().unwrap()[handle].session().id().to_string().into()),
            "lost" => match take_holding().unwrap().lost().await {
                Loss::Ended => Err(Error::LeaseEnded),
                Loss::Suspended => Ok("suspended".into()),
            },
            _ => {
                drop((take_holding(), take_stream()));
                Ok(Json::Null)
            }
        }
    }

    async fn open_session(&self, call: &Call<'_>) -> Result<Json, Error> {
        let opened = match call.method {
            "openSession" => {
                with!(call, timed!(call, call.cluster.open_session()), "ttl" => ttl(duration)).await?
            }
            _ => timed!(call, call.cluster.resume_session(session(&call.args[0])?)).await?,
        };
        let id = opened.id();
        self.sessions.lock().unwrap().insert(id, Arc::new(opened));
        Ok(id.to_string().into())
    }
}

fn watched(
    call: &Call<'_>,
    states: impl Stream<Item = Result<Json, Error>> + Send + Unpin + 'static,
) -> Items {
    if call.option("onQuorum").is_none() {
        return states.boxed();
    }
    let items = call.cluster.with_quorum(states).map_ok(|item| match item {
        Watched::Change(state) => state,
        notice => json!({ "quorum": matches!(notice, Watched::Quorum) }),
    });
    items.boxed()
}

async fn access_key(call: &Call<'_>) -> Result<Json, Error> {
    let Call { cluster, args, .. } = *call;
    let key = key(&args[0])?;
    Ok(match call.method {
        "put" => objects::chosen(&call.with_leases(cluster.put(key, value(&args[1])?))?.await?),
        "set" => objects::chosen(&call.with_leases(cluster.set(key, value(&args[1])?))?.await?),
        "swap" => {
            let swap = keyed!(call, cluster.swap(key, text(&args[1])?.parse()?, value(&args[2])?));
            swap.await?.as_ref().map(objects::chosen).into()
        }
        "update" => {
            let update = keyed!(call, cluster.update(key, |old: Option<u64>| old.unwrap_or(0) + 1));
            objects::chosen(&with!(call, sliding!(call, update), "expiresIn" => expires_in(duration)).await?)
        }
        "get" => {
            let get = with!(call, keyed!(call, cluster.get(key)), "local" => local(), "wait" => wait());
            let Some(found) = get.await? else { return Ok(Json::Null) };
            let mut entry = objects::found(&found);
            if call.option("showExpiry").is_some() {
                let expiry = cluster.expiry(&found).await?;
                for (name, time) in [("expires_at", expiry.deadline), ("ttl_ms", expiry.ttl)] {
                    if let Some(time) = time {
                        entry[name] = json!(time.as_millis());
                    }
                }
            }
            entry
        }
        "erase" => {
            let version = |given| text(given).and_then(str::parse);
            with!(call, keyed!(call, cluster.erase(key)), "ifVersion" => if_version(version)).await?.into()
        }
        _ => keyed!(call, cluster.owner(key)).await?.map(|owner| owner.to_string()).into(),
    })
}

async fn request_once(call: &Call<'_>) -> Result<Json, Error> {
    let Call { cluster, args, .. } = *call;
    let name = || args[0].as_str().unwrap();
    let number = |at: usize| u8::try_from(args[at].as_u64().unwrap()).unwrap();
    let list = |keys: Keys| {
        let keys = with!(call, keys, "consistent" => consistent(), "local" => local());
        keys.map_ok(|listed| objects::listed(&listed)).try_collect::<Vec<_>>()
    };
    Ok(match call.method {
        "keys" => list(keyed!(call, cluster.keys(name()))).await?.into(),
        "erasePrefix" => {
            let report = keyed!(call, cluster.erase_prefix(name())).await?;
            json!({ "erased": report.erased, "permanent": report.permanent })
        }
        "locks" => list(timed!(call, cluster.locks())).await?.into(),
        "createBucket" => {
            let kind =
                if call.option("droppable").is_some() { BucketKind::Droppable } else { BucketKind::Plain };
            let kind = timed!(call, cluster.create_bucket(name(), kind)).await?;
            format!("{kind:?}").to_lowercase().into()
        }
        "dropBucket" => timed!(call, cluster.drop_bucket(name())).await?.into(),
        "session" => cluster.session().await?.id().to_string().into(),
        "renewSession" => json!(timed!(call, cluster.renew_session(session(&args[0])?)).await?.as_millis()),
        "endSession" => cluster.end_session(session(&args[0])?).await.map(Json::from)?,
        "monitor" => timed!(call, cluster.monitor(session(&args[0])?)).await.map(Json::from)?,
        "leader" => {
            timed!(call, cluster.election(name()).leader()).await?.as_ref().map(objects::found).into()
        }
        "whereis" => timed!(call, cluster.whereis(name())).await?.as_ref().map(objects::found).into(),
        "barrier" => {
            let barrier =
                with!(call, cluster.barrier(name(), number(1).into()), "expiresIn" => expires_in(duration));
            json!(timed!(call, barrier.wait()).await?)
        }
        "send" => timed!(call, cluster.send(session(&args[0])?, value(&args[1])?)).await.map(Json::from)?,
        "call" => {
            json::from_cbor(timed!(call, cluster.call(session(&args[0])?, value(&args[1])?)).await?.cbor())
        }
        "callLeader" => objects::found(&timed!(call, cluster.election(name()).call(value(&args[1])?)).await?),
        "status" => objects::status(&timed!(call, cluster.status()).await?),
        "replace" => timed!(call, cluster.replace(number(0))).await.map(Json::from)?,
        "resize" => timed!(call, cluster.resize(number(0))).await.map(Json::from)?,
        "releases" => {
            let seats = timed!(call, cluster.releases()).await?;
            seats.iter().map(|of| json!({ "seat": of.seat.get(), "version": of.version })).collect()
        }
        other => panic!("the Rust adapter has no method {other}"),
    })
}
