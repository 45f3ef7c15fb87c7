//! What the JavaScript needs of the WebAssembly to run a tab's nodes.
//!
//! These classes share a namespace with the application's exports, so their names have a prefix.
// The other side is `js/member`.

use std::cell::{Cell, OnceCell};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use futures::task::AtomicWaker;
use futures::{FutureExt, StreamExt};
use paxoskv_core::{Cluster, Error};
use wasm_bindgen::prelude::*;

use crate::answer::{Answer, Thrown, bytes};
use crate::call::{Call, Items};
use crate::ports::{self, Clock, Disk, Links, Log, Maybe, Tabs};
use crate::setup::{self, Setup};

/// The node that takes the application's calls. It has no seat, so it outlasts the tab's changes of seats.
#[derive(Default)]
pub(super) struct Observer {
    pub(super) cluster: OnceCell<Cluster>,
    default_timeout: Option<Duration>,
    is_paused: Cell<bool>,
    driver: AtomicWaker,
}

impl Observer {
    pub(super) fn new(default_timeout: Option<Duration>) -> Self {
        Self { default_timeout, ..Self::default() }
    }
}

/// Stands in for the npm package's WebAssembly module.
#[wasm_bindgen(private, skip_typescript)]
pub struct PaxosKvBindings(pub(super) Rc<Observer>);

#[wasm_bindgen]
impl PaxosKvBindings {
    pub fn start(
        &self,
        name: String,
        setup: JsValue,
        entropy: &[u8],
        links: Option<Links>,
        disk: Disk,
        clock: Clock,
    ) -> Call {
        let setup = Setup(setup);
        let observer = setup.number("seat").is_none().then(|| Rc::clone(&self.0));
        let mut builder = setup.builder(name, entropy).settings(setup.settings());
        if let Some(timeout) = observer.as_ref().and_then(|observer| observer.default_timeout) {
            builder = builder.default_timeout(timeout);
        }
        let builder = builder.storage(Log::new(disk)).transport(Maybe(links.map(Tabs::new))).timer(clock);
        Call::new(async move {
            let (cluster, driver) = builder.build()?;
            let mut driver = driver.boxed_local();
            if let Some(observer) = observer {
                observer.cluster.set(cluster.clone()).ok();
                driver = pausable(observer, driver);
            }
            Ok::<_, Error>(PaxosKvNode { cluster: cluster.without_default_timeout(), driver: Some(driver) })
        })
    }

    /// Pauses or resumes the observer. Otherwise a lock request would queue again in the moment before its page
    /// freezes, and could be granted to a page that cannot use it.
    pub fn pause(&self, is_paused: bool) {
        self.0.is_paused.set(is_paused);
        self.0.driver.wake();
    }

    pub fn incarnation(&self, entropy: &[u8]) -> JsValue {
        bytes(&setup::observer_id(entropy))
    }

    pub fn checksum(&self, key: &[u8], value: &[u8]) -> Vec<u8> {
        ports::checksum(key, value)
    }
}

type Driver = LocalBoxFuture<'static, Result<(), Error>>;

fn pausable(observer: Rc<Observer>, mut driver: Driver) -> Driver {
    Box::pin(poll_fn(move |cx| {
        if observer.is_paused.get() {
            observer.driver.register(cx.waker());
            return Poll::Pending;
        }
        driver.poll_unpin(cx)
    }))
}

/// The lifecycle methods of the npm package's `Node`.
#[wasm_bindgen(private, skip_typescript)]
pub struct PaxosKvNode {
    cluster: Cluster,
    driver: Option<Driver>,
}

impl Answer for PaxosKvNode {
    fn into_js(self) -> JsValue {
        self.into()
    }
}

#[wasm_bindgen]
impl PaxosKvNode {
    pub fn run(&mut self) -> Result<Call, Thrown> {
        Ok(Call::new(self.driver.take().ok_or(Error::Closed)?))
    }

    pub fn refused(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { Err::<(), _>(cluster.refused().await) })
    }

    pub fn leave(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { cluster.leave().map(Ok).await })
    }

    #[wasm_bindgen(js_name = leaveNow)]
    pub fn leave_now(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { cluster.leave_now().map(Ok).await })
    }

    pub fn statuses(&self) -> Items {
        Items::new(self.cluster.statuses().map(Ok))
    }

    /// Called when the page freezes. Other tabs then end these sessions, so their guards must count as lost first.
    #[wasm_bindgen(js_name = openSessions)]
    pub fn abandon_sessions(&self) -> JsValue {
        bytes(&self.cluster.abandon_sessions())
    }

    #[wasm_bindgen(js_name = endSession)]
    pub fn end_session(&self, session: &str) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.end_session(session.parse()?)))
    }
}
