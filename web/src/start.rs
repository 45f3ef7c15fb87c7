//! Puts a node together, as a plan of `js/lib/plan.js` says.

use js_sys::Reflect;
use paxoskv_core::{Cluster, Error, Incarnation, SessionId, Settings};
use wasm_bindgen::prelude::*;

use crate::answer::bytes;
use crate::call::Call;
#[cfg(feature = "ws")]
use crate::native::{self, Nodes};
use crate::node::Node;
use crate::ports::{Clock, Disk, Links, Log, Maybe, Tabs, duration};

/// An object, whose properties are read by their names.
pub(crate) struct Setup(JsValue);

impl Setup {
    pub(crate) fn get(&self, name: &str) -> JsValue {
        Reflect::get(&self.0, &name.into()).unwrap_or_default()
    }

    fn number(&self, name: &str) -> Option<f64> {
        self.get(name).as_f64()
    }

    fn flag(&self, name: &str) -> bool {
        self.get(name).as_bool() == Some(true)
    }

    fn settings(&self) -> Settings {
        let mut settings = Settings {
            auto_replace: self.number("autoReplace").map(duration),
            first_seat_founds: self.flag("firstSeatFounds"),
            yields_to_newer: true,
            ..Settings::default()
        };
        for (name, setting) in [
            ("sessionGrace", &mut settings.session_grace),
            ("suspendAfter", &mut settings.suspend_after),
            ("peerTimeout", &mut settings.peer_timeout),
            ("heartbeat", &mut settings.heartbeat),
        ] {
            *setting = self.number(name).map_or(*setting, duration);
        }
        for (name, setting) in [("maxKey", &mut settings.max_key), ("maxValue", &mut settings.max_value)] {
            *setting = self.number(name).map_or(*setting, |size| size as usize);
        }
        // A frame has to carry a key and a value at least.
        let least = settings.max_key.saturating_add(settings.max_value).saturating_add(4096);
        settings.max_frame = settings.max_frame.max(least);
        settings
    }
}

/// Resolves to a node that does not run yet. `setup` has its `seat`, the `clusterSize`, whether it is a `spare`, its settings, and the
/// native nodes that it dials. `entropy` are 32 random bytes.
#[wasm_bindgen]
pub fn start(
    name: String,
    setup: JsValue,
    entropy: &[u8],
    #[wasm_bindgen(unchecked_param_type = "object | undefined")] links: Option<Links>,
    #[wasm_bindgen(unchecked_param_type = "object")] disk: Disk,
    #[wasm_bindgen(unchecked_param_type = "object")] clock: Clock,
) -> Call {
    let setup = Setup(setup);
    let (seat, settings) = (setup.number("seat"), setup.settings());
    #[cfg(feature = "ws")]
    let nodes = Nodes::read(&name, &setup, seat.is_some(), &settings, &clock);
    let mut builder = Cluster::builder(name).settings(settings);
    if let Ok(entropy) = entropy.try_into() {
        builder = builder.entropy(entropy);
    }
    if let Some(size) = setup.number("clusterSize") {
        builder = builder.cluster_size(size as u8);
    }
    if let Some(seat) = seat {
        builder = builder.seat(seat as u8);
    }
    if setup.flag("spare") {
        builder = builder.spare();
    }
    let builder = builder.storage(Log::new(disk)).transport(Maybe(links.map(Tabs::new))).timer(clock);
    Call::new(async move {
        #[cfg(feature = "ws")]
        let builder = native::link(builder, nodes?).await?;
        let (cluster, driver) = builder.build()?;
        Ok::<_, Error>(Node::new(cluster, Box::pin(driver)))
    })
}

/// The name of the node without a seat that is started with this entropy, in the form of a session's id.
#[wasm_bindgen]
pub fn incarnation(entropy: &[u8]) -> JsValue {
    let incarnation = entropy.try_into().ok().map(Incarnation::of_observer);
    bytes(&incarnation.map(|incarnation| SessionId { incarnation, n: 0 }))
}
