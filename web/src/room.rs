//! The seating and recovery of a room.
// The other side is `js/webrtc/seating.js`.

use paxoskv_core::codec::Writer;
use paxoskv_core::replica::{Contents, FirstStore};
use paxoskv_core::room::{self, Action, Host, Policy, Summary};
use paxoskv_core::storage::{Batch, StorageError};
use paxoskv_core::{Cluster, Error, Storage};
use wasm_bindgen::prelude::*;

use crate::answer::{Plain, object};
use crate::call::Call;
use crate::node::Node;
use crate::ports::{Disk, Log, duration};
use crate::setup::Setup;

/// See [`room::Seating`].
#[wasm_bindgen]
pub struct Seating {
    inner: room::Seating,
    node: Option<Cluster>,
}

#[wasm_bindgen]
impl Seating {
    /// `options` has `replaceAfter`, `shrinkAfter`, `shrink` and the nodes' settings.
    #[wasm_bindgen(constructor)]
    pub fn new(observer: &Node, options: JsValue) -> Self {
        let options = Setup(options);
        let time = |name| options.number(name).filter(|time| time.is_finite()).map(|time| time as u64);
        let policy = Policy {
            replace_after: time("replaceAfter"),
            shrink_after: time("shrinkAfter"),
            shrink: options.flag("shrink"),
            heartbeat: options.settings().heartbeat.as_millis() as u64,
        };
        Self { inner: room::Seating::new(policy, observer.cluster.clone()), node: None }
    }

    /// Sets the node for the next step.
    pub fn attach(&mut self, node: &Node) {
        self.node = Some(node.cluster.clone());
    }

    /// Resolves to the next action and the summary.
    pub fn step(&mut self, host: JsValue) -> Call {
        let (seating, node, host) = (self.inner.clone(), self.node.take(), Setup(host));
        let host = Host {
            now: host.number("now").unwrap_or_default() as u64,
            is_joining: host.flag("isJoining"),
            is_leaving: host.flag("isLeaving"),
            is_offline: host.flag("isOffline"),
            is_urged: host.flag("isUrged"),
            wants_copy: host.flag("wantsCopy"),
            spectators: host.number("spectators").unwrap_or_default() as u32,
        };
        Call::new(async move { Ok((seating.step(host, node.as_ref()).await?, seating.summary())) })
    }

    /// Resolves when a reply has arrived.
    pub fn replied(&self) -> Call {
        let seating = self.inner.clone();
        Call::new(async move {
            seating.replied().await;
            Ok(())
        })
    }
}

impl Plain for (Action, Summary) {
    fn write(&self, w: &mut Writer) {
        let (action, argument) = match self.0 {
            Action::Wait(time) => ("wait", time),
            Action::Inspect => ("inspect", 0),
            Action::Start(seat) => ("start", seat.get().into()),
            Action::Observe => ("observe", 0),
            Action::Stop => ("stop", 0),
            Action::Finish => ("finish", 0),
        };
        let Summary { store, holds_seat, has_copy, has_arrived, absent, current_at, gathered } = self.1;
        object(
            w,
            &[
                ("action", &action),
                ("argument", &argument),
                ("store", &store.map(|store| store.to_string())),
                ("holdsSeat", &holds_seat),
                ("hasCopy", &has_copy),
                ("hasArrived", &has_arrived),
                ("currentAt", &current_at),
                ("linked", &gathered.linked),
                ("merged", &gathered.merged),
                ("changes", &gathered.changes),
                ("absent", &absent.map(|store| store.to_string())),
            ],
        );
    }
}

/// Makes `to` the only seat of a new cluster that has the keys of `from`. Resolves to how long the old room must
/// have had no quorum before a node runs on `to`, or to `undefined` if that is not empty. `partial` is a later store of
/// the same device, which may be incomplete.
#[wasm_bindgen]
pub fn restore(
    #[wasm_bindgen(unchecked_param_type = "object")] from: Disk,
    #[wasm_bindgen(unchecked_param_type = "object")] to: Disk,
    name: String,
    entropy: &[u8],
    unix: f64,
    #[wasm_bindgen(unchecked_param_type = "object | undefined")] partial: Option<Disk>,
) -> Call {
    let entropy = entropy.try_into().unwrap_or_default();
    let failed = |error: StorageError| Error::Storage { why: error.to_string() };
    Call::new(async move {
        let mut contents = Contents::read(Log::new(from).open().await.map_err(failed)?.records)?;
        if let Some(partial) = partial {
            let records = Log::new(partial).open().await.map_err(failed)?.records;
            let later = (!records.is_empty()).then(|| Contents::read(records)).transpose()?;
            later.filter(|later| later.cluster_id.is_some()).map_or(Ok(()), |later| contents.add(later))?;
        }
        let mut log = Log::new(to);
        let loaded = log.open().await.map_err(failed)?;
        if !loaded.records.is_empty() {
            return Ok(None);
        }
        let puts = FirstStore::replacing(&name, entropy, duration(unix), &contents);
        log.apply(Batch { opening: loaded.opening, puts, removes: Vec::new() }).await.map_err(failed)?;
        Ok(Some(FirstStore::wait_for_holders(&contents)))
    })
}
