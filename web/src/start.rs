//! Builds a node from the plan that JavaScript has made.
// The other side is `js/member/plan.js`.

use paxoskv_core::Error;
use wasm_bindgen::prelude::*;

use crate::answer::bytes;
use crate::call::Call;
#[cfg(feature = "ws")]
use crate::native::{self, Nodes};
use crate::node::Node;
use crate::ports::{Clock, Disk, Links, Log, Maybe, Tabs};
use crate::setup::{Setup, observer_id};

/// Resolves to a [`Node`], which does nothing until [`Node::run`] is called.
///
/// `setup` holds `seat`, `clusterSize`, `spare`, the settings and the addresses of native nodes to dial. `entropy` must
/// be 32 random bytes.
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
    let settings = setup.settings();
    #[cfg(feature = "ws")]
    let nodes = Nodes::read(&name, &setup, setup.number("seat").is_some(), &settings, &clock);
    #[cfg(feature = "webrtc")]
    let devices = crate::webrtc::transport(&setup, &settings, &clock);
    let builder = setup.builder(name, entropy).settings(settings);
    let builder = builder.storage(Log::new(disk)).transport(Maybe(links.map(Tabs::new))).timer(clock);
    Call::new(async move {
        #[cfg(feature = "node")]
        let remote = nodes.as_ref().ok().and_then(Nodes::remote);
        #[cfg(feature = "ws")]
        let builder = native::link(builder, nodes?).await?;
        #[cfg(feature = "webrtc")]
        let builder = builder.transport(Maybe(devices?));
        let (cluster, driver) = builder.build()?;
        let node = Node::new(cluster, Box::pin(driver));
        #[cfg(feature = "node")]
        let node = node.with_remote(remote);
        Ok::<_, Error>(node)
    })
}

/// Returns the incarnation of an observer started with `entropy`, as a CBOR-encoded session ID.
#[wasm_bindgen]
pub fn incarnation(entropy: &[u8]) -> JsValue {
    bytes(&observer_id(entropy))
}
