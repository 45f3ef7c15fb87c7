//! The instances of `paxoskv/node`. The core makes their decisions, and JavaScript does their I/O.
//!
//! | Module | Contents |
//! |---|---|
//! | `io` | The JavaScript object that does the I/O |
//! | `host` | The store and the nodes |
//! | `metrics` | The metrics |
//! | `network` | Finding peers, and sending them requests |
//! | `recovery` | Recovering from a lost quorum |
// The other side is `js/node/host.js`.

mod host;
mod io;
mod metrics;
mod network;
mod recovery;

use std::pin::pin;
use std::rc::Rc;

use futures::future::{Either, select};
use host::{Host, Running};
use io::{Io, storage};
use network::Network;
use paxoskv_core::codec::Writer;
use paxoskv_core::instance::{self, Plan, Record, Responder};
use paxoskv_core::{Cluster, Error};
use paxoskv_links::Secret;
use paxoskv_transport_ws::peers::Peers;
use paxoskv_transport_ws::{Remote, WebSockets};
pub use recovery::Recovery;
use wasm_bindgen::prelude::*;

use crate::answer::{Plain, Thrown, bytes, object};
use crate::call::Call;
use crate::native::secret;
use crate::node::Node;
use crate::ports::Clock;
use crate::setup::Setup;

/// A node's cluster and transport.
#[wasm_bindgen]
pub struct Handle {
    cluster: Cluster,
    remote: Remote,
}

#[wasm_bindgen]
impl Node {
    /// Returns a handle for [`Instance`].
    pub fn handle(&self) -> Result<Handle, Thrown> {
        Ok(Handle { cluster: self.cluster.clone(), remote: self.remote.clone().ok_or(Error::Closed)? })
    }

    /// Passes in a socket that a peer has opened.
    pub fn accept(&self, socket: JsValue) {
        self.remote.iter().for_each(|remote| remote.accept(socket.clone()));
    }

    /// Sets the addresses that this node announces.
    pub fn advertise(&self, addresses: Vec<String>) {
        self.remote.iter().for_each(|remote| remote.advertise(addresses.clone()));
    }

    /// Whether the seats have found that this node runs on a copy of a store.
    #[wasm_bindgen(js_name = isCopied)]
    pub fn is_copied(&self) -> bool {
        self.cluster.counters().is_copied
    }
}

/// One instance, before and while it runs.
#[wasm_bindgen]
pub struct Instance {
    peers: Peers,
    plan: Plan,
    secret: Option<Secret>,
    clock: Clock,
    dialler: JsValue,
    responder: Responder,
    /// The transport for its report and its peers' requests, until it runs.
    reports: Option<WebSockets<Clock>>,
    remote: Remote,
}

#[wasm_bindgen]
impl Instance {
    /// `setup` has `secret`, `dialler`, `autoReplace`, `elastic` and `noBootstrap`. `size` is the wanted number of
    /// seats.
    #[wasm_bindgen(constructor)]
    pub fn new(
        peers: Vec<String>,
        size: u8,
        setup: JsValue,
        #[wasm_bindgen(unchecked_param_type = "object")] clock: Clock,
    ) -> Result<Self, Thrown> {
        let peers = Peers::parse(&peers).map_err(|why| Error::invalid(format!("options.peers: {why}")))?;
        let setup = Setup(setup);
        let secret = secret(&setup)?;
        let plan = Plan {
            size: peers.size(size),
            wanted_size: size,
            replace_after: setup.settings().auto_replace.unwrap_or_default(),
            is_elastic: setup.flag("elastic"),
            may_create: !setup.flag("noBootstrap"),
            has_weak_secret: secret.as_ref().is_some_and(Secret::is_weak),
            peers: peers.configured(),
        };
        let reports = WebSockets::new(secret.clone(), clock.clone());
        let (responder, remote) = (Responder::default(), reports.remote());
        let dialler = setup.get("dialler");
        Ok(Self { peers, plan, secret, clock, dialler, responder, remote, reports: Some(reports) })
    }

    /// Returns the CBOR of `{ isName, listed: { host, port }[] }`.
    pub fn peers(&self) -> JsValue {
        bytes(&self.peers)
    }

    /// Passes in a socket on which a peer wants the report.
    pub fn accept(&self, socket: JsValue) {
        self.remote.accept(socket);
    }

    /// Runs until `client` has left. `entropy` must be 32 random bytes.
    pub fn run(
        &mut self,
        #[wasm_bindgen(unchecked_param_type = "object")] io: Io,
        client: Handle,
        entropy: &[u8],
    ) -> Result<Call, Thrown> {
        let (reports, entropy) = self.reports.take().zip(entropy.try_into().ok()).ok_or(Error::Closed)?;
        let (io, responder, clock) = (Rc::new(io), self.responder.clone(), self.clock.clone());
        let (peers, secret, plan) = (self.peers.clone(), self.secret.clone(), self.plan.clone());
        let client = Running { handle: client, io: Rc::clone(&io) };
        let network = Network {
            io: Rc::clone(&io),
            peers,
            secret,
            clock: clock.clone(),
            dialler: self.dialler.clone(),
        };
        Ok(Call::new(async move {
            let serving = responder.serve(reports, clock.clone());
            let running =
                instance::run(Host { io }, network, responder.clone(), client, clock, plan, entropy);
            match select(pin!(running), pin!(serving)).await {
                Either::Left((result, _)) => result,
                Either::Right((never, _)) => match never {},
            }
        }))
    }
}

impl Plain for Peers {
    fn write(&self, w: &mut Writer) {
        struct Listed(String, u32);

        impl Plain for Listed {
            fn write(&self, w: &mut Writer) {
                object(w, &[("host", &self.0), ("port", &self.1)]);
            }
        }

        let listed: Vec<Listed> =
            self.listed().iter().map(|peer| Listed(peer.host.clone(), peer.port.into())).collect();
        object(w, &[("isName", &self.name().is_some()), ("listed", &listed)]);
    }
}

impl Plain for Record {
    fn write(&self, w: &mut Writer) {
        let (has_cluster, is_seated) = (self.has_cluster(), self.is_seated());
        object(w, &[("cluster", &self.cluster()), ("hasCluster", &has_cluster), ("isSeated", &is_seated)]);
    }
}

/// Returns the record of a new directory. `id` must be 16 random bytes.
#[wasm_bindgen(js_name = newRecord)]
pub fn new_record(cluster: &str, id: &[u8], has_cluster: bool) -> Result<Vec<u8>, Thrown> {
    Ok(Record::adopting(cluster, id.try_into().unwrap_or_default(), &[], has_cluster)?.encode())
}

/// Returns the CBOR of a record's `{ cluster, hasCluster, isSeated }`.
#[wasm_bindgen(js_name = readRecord)]
pub fn read_record(record: &[u8]) -> Result<JsValue, Thrown> {
    Ok(bytes(&Record::decode(record).map_err(storage)?))
}
