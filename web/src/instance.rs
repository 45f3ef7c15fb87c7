//! The instances of `paxoskv/node`. The core makes their decisions, and JavaScript does their I/O.
// The other side is `js/node/host.js`.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;

use futures::StreamExt;
use futures::future::{Either, select};
use js_sys::{Array, Promise, Uint8Array};
use paxoskv_core::codec::Writer;
use paxoskv_core::instance::{self, Plan, Record, State};
use paxoskv_core::transport::{CloseReason, Event};
use paxoskv_core::{Cluster, Error, Seat, Transport};
use paxoskv_links::Secret;
use paxoskv_transport_ws::peers::{Peers, report_address};
use paxoskv_transport_ws::{Remote, WebSockets};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::answer::{Plain, Thrown, bytes, object};
use crate::call::Call;
use crate::native::secret;
use crate::node::Node;
use crate::ports::Clock;
use crate::setup::Setup;

#[wasm_bindgen]
extern "C" {
    /// Its methods are those of the core's `Host`. Its promises reject with errors whose `message` is shown to users.
    pub type Io;

    /// Resolves to the record, or to `undefined`.
    #[wasm_bindgen(method)]
    fn open(this: &Io) -> Promise;
    #[wasm_bindgen(method)]
    fn save(this: &Io, record: Vec<u8>) -> Promise;
    #[wasm_bindgen(method, js_name = discardStore)]
    fn discard_store(this: &Io) -> Promise;
    /// Resolves once `running` returns the new node.
    #[wasm_bindgen(method)]
    fn start(this: &Io, seat: u8, size: Option<u8>) -> Promise;
    #[wasm_bindgen(method)]
    fn running(this: &Io) -> Handle;
    /// Stops the node with the store.
    #[wasm_bindgen(method)]
    fn stop(this: &Io) -> Promise;
    /// Resolves to the IP addresses of a name.
    #[wasm_bindgen(method)]
    fn lookup(this: &Io, name: &str) -> Promise;
    #[wasm_bindgen(method)]
    fn show(this: &Io, seat: Option<u8>, is_ready: bool, has_joined: bool, waits_for: Option<String>);
    #[wasm_bindgen(method)]
    fn warn(this: &Io, text: &str);

    type Failure;

    #[wasm_bindgen(method, getter)]
    fn message(this: &Failure) -> Option<String>;
}

async fn done(promise: Promise) -> Result<JsValue, String> {
    JsFuture::from(promise)
        .await
        .map_err(|error| error.unchecked_ref::<Failure>().message().unwrap_or_default())
}

fn storage(why: String) -> Error {
    Error::Storage { why }
}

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

struct Running {
    handle: Handle,
    io: Rc<Io>,
}

impl instance::Node for Running {
    fn cluster(&self) -> &Cluster {
        &self.handle.cluster
    }

    fn dial(&self, addresses: &[String]) {
        self.handle.remote.dial(addresses);
    }

    /// JavaScript knows the reason for anything but a refusal.
    async fn ended(&self) -> Error {
        let closed = self.handle.cluster.statuses().for_each(|_| async {});
        match select(pin!(self.handle.cluster.refused()), pin!(closed)).await {
            Either::Left((refusal, _)) => refusal,
            Either::Right(_) => Error::Closed,
        }
    }

    async fn stop(&self) {
        done(self.io.stop()).await.ok();
    }
}

struct Host {
    io: Rc<Io>,
    peers: Peers,
    secret: Option<Secret>,
    clock: Clock,
    report: Rc<RefCell<Option<Vec<u8>>>>,
}

impl instance::Host for Host {
    type Node = Running;

    async fn open(&mut self) -> Result<Option<Record>, Error> {
        let record = done(self.io.open()).await.map_err(storage)?;
        let decode = || Record::decode(&Uint8Array::new(&record).to_vec()).map_err(storage);
        (!record.is_undefined()).then(decode).transpose()
    }

    async fn save(&mut self, record: &Record) -> Result<(), Error> {
        done(self.io.save(record.encode())).await.map(drop).map_err(storage)
    }

    async fn discard_store(&mut self) -> Result<(), Error> {
        done(self.io.discard_store()).await.map(drop).map_err(storage)
    }

    async fn start(&mut self, seat: Seat, size: Option<u8>) -> Result<Running, Error> {
        done(self.io.start(seat.get(), size)).await.map_err(storage)?;
        Ok(Running { handle: self.io.running(), io: Rc::clone(&self.io) })
    }

    async fn resolve(&self) -> Result<Vec<String>, String> {
        let Some(name) = self.peers.name() else { return Ok(self.peers.spelled(Vec::new())) };
        let ips: Array = done(self.io.lookup(&name.host)).await?.unchecked_into();
        Ok(self.peers.spelled(ips.iter().filter_map(|ip| ip.as_string()).collect()))
    }

    async fn ask(&self, address: &str) -> Result<Vec<u8>, String> {
        let mut transport = WebSockets::new(self.secret.clone(), self.clock.clone());
        transport.dial(&[report_address(address)?.url()]);
        loop {
            match poll_fn(|cx| transport.poll_event(cx)).await {
                Event::Frame { bytes, .. } => return Ok(bytes),
                Event::Unreachable { reason, .. } | Event::Down { reason, .. } => return Err(reason),
                Event::Up { .. } | Event::Left { .. } => {}
            }
        }
    }

    fn answer_with(&self, report: Vec<u8>) {
        self.report.replace(Some(report));
    }

    fn show(&self, state: &State) {
        self.io.show(state.seat.map(Seat::get), state.is_ready, state.has_joined, state.waits_for.clone());
    }

    fn warn(&self, text: &str) {
        self.io.warn(text);
    }
}

/// One instance, before and while it runs.
#[wasm_bindgen]
pub struct Instance {
    peers: Peers,
    plan: Plan,
    secret: Option<Secret>,
    clock: Clock,
    /// The transport that sends its report, until it runs.
    reports: Option<WebSockets<Clock>>,
    remote: Remote,
}

#[wasm_bindgen]
impl Instance {
    /// `setup` has `secret` and `autoReplace`, and `size` is the wanted number of seats.
    #[wasm_bindgen(constructor)]
    pub fn new(
        peers: Vec<String>,
        size: u8,
        setup: JsValue,
        #[wasm_bindgen(unchecked_param_type = "object")] clock: Clock,
    ) -> Result<Self, Thrown> {
        let peers = Peers::parse(&peers).map_err(|why| Error::invalid(format!("options.peers: {why}")))?;
        let setup = Setup(setup);
        let plan =
            Plan { size: peers.size(size), replace_after: setup.settings().auto_replace.unwrap_or_default() };
        let secret = secret(&setup);
        let reports = WebSockets::new(secret.clone(), clock.clone());
        Ok(Self { peers, plan, secret, clock, remote: reports.remote(), reports: Some(reports) })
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
        let (mut reports, entropy) = self.reports.take().zip(entropy.try_into().ok()).ok_or(Error::Closed)?;
        let (io, report) = (Rc::new(io), Rc::<RefCell<Option<Vec<u8>>>>::default());
        let client = Running { handle: client, io: Rc::clone(&io) };
        let (peers, secret, clock) = (self.peers.clone(), self.secret.clone(), self.clock.clone());
        let host = Host { io, peers, secret, clock: clock.clone(), report: Rc::clone(&report) };
        let running = instance::run(host, client, clock, self.plan.clone(), entropy);
        let reporting = async move {
            loop {
                if let Event::Up { link, .. } = poll_fn(|cx| reports.poll_event(cx)).await {
                    report.borrow().iter().for_each(|report| reports.send(link, report.clone()));
                    reports.close(link, CloseReason::Faulty("it is starting".into()));
                }
            }
        };
        Ok(Call::new(async move { select(pin!(running), pin!(reporting)).await.factor_first().0 }))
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
