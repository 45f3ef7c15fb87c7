//! Links to native nodes over WebSocket and, with the `libp2p` feature, over libp2p.

use js_sys::{Array, Uint8Array};
use paxoskv_core::{Builder, Error, Settings, Transport};
use paxoskv_links::Secret;
use paxoskv_transport_ws::WebSockets;
use wasm_bindgen::prelude::*;

#[cfg(feature = "libp2p")]
use crate::answer::Thrown;
use crate::ports::{Clock, Maybe};
use crate::setup::Setup;

/// The native nodes that a node dials.
pub(crate) struct Nodes {
    addresses: Vec<String>,
    sockets: Option<WebSockets<Clock>>,
    #[cfg(feature = "libp2p")]
    libp2p: Option<paxoskv_transport_libp2p::Libp2pConfig>,
}

impl Nodes {
    /// Reads the options `ws`, `libp2p` and `secret`.
    ///
    /// Seats must link to each other, even across browsers, so they wait for connections at relays. An observer needs
    /// only the nodes that it dials.
    #[cfg_attr(
        not(feature = "libp2p"),
        expect(unused_variables, reason = "only libp2p needs the cluster name")
    )]
    pub(crate) fn read(
        cluster: &str,
        setup: &Setup,
        is_seated: bool,
        settings: &Settings,
        clock: &Clock,
    ) -> Result<Self, Error> {
        let secret = secret(setup)?;
        let mut addresses = Vec::new();
        let has_sockets = read::<paxoskv_transport_ws::address::Address>(setup, "ws", &mut addresses)?;
        // An instance gets its addresses later, and is reached through its own listener.
        let (has_sockets, is_seated) =
            if cfg!(feature = "node") { (true, false) } else { (has_sockets, is_seated) };
        let sockets =
            has_sockets.then(|| WebSockets::new(secret.clone(), clock.clone()).max_frame(settings.max_frame));
        #[cfg(feature = "node")]
        let sockets = sockets.map(|sockets| sockets.with_dialler(setup.get("dialler")));
        Ok(Self {
            sockets: sockets.map(|sockets| if is_seated { sockets.wait_at_relays() } else { sockets }),
            #[cfg(feature = "libp2p")]
            libp2p: read::<paxoskv_transport_libp2p::address::Address>(setup, "libp2p", &mut addresses)?
                .then(|| {
                    let mut config = paxoskv_transport_libp2p::Libp2pConfig::default();
                    config.cluster = Some(cluster.to_owned());
                    config.secret = secret;
                    config.link = config.link.with_max_frame(settings.max_frame);
                    config.wait_at_relays = is_seated;
                    config
                }),
            addresses,
        })
    }

    #[cfg(feature = "node")]
    pub(crate) fn remote(&self) -> Option<paxoskv_transport_ws::Remote> {
        self.sockets.as_ref().map(WebSockets::remote)
    }
}

/// Fails if the secret consists of line endings only, because the links would then be unprotected.
pub(crate) fn secret(setup: &Setup) -> Result<Option<Secret>, Error> {
    let given = setup.get("secret").dyn_into::<Uint8Array>().ok();
    let secret = given.map(|bytes| Secret::new(&bytes.to_vec())).transpose();
    secret.map_err(|why| Error::invalid(format!("options.secret: {why}")))
}

/// Checks that each address in `option` parses as `A`, and appends it. Returns whether there were any.
fn read<A>(setup: &Setup, option: &str, addresses: &mut Vec<String>) -> Result<bool, Error>
where
    A: std::str::FromStr<Err: std::fmt::Display>,
{
    let given: Array = setup.get(option).unchecked_into();
    for address in given.iter().filter_map(|address| address.as_string()) {
        address
            .parse::<A>()
            .map_err(|why| Error::invalid(format!("options.{option}: \"{address}\": {why}")))?;
        addresses.push(address);
    }
    Ok(given.length() > 0)
}

/// Adds the transports and addresses of `nodes` to `builder`.
pub(crate) async fn link<S, T: Transport, C>(
    builder: Builder<S, T, C>,
    nodes: Nodes,
) -> Result<Builder<S, impl Transport, C>, Error> {
    let builder = builder.dial(nodes.addresses).transport(Maybe(nodes.sockets));
    #[cfg(feature = "libp2p")]
    let builder = builder.transport(Maybe(match nodes.libp2p {
        Some(config) => Some(
            paxoskv_transport_libp2p::Libp2pTransport::new(config)
                .await
                .map_err(|why| Error::Refused { why: why.to_string() })?,
        ),
        None => None,
    }));
    Ok(builder)
}

/// Does nothing. JavaScript checks for this export to detect a build with WebSocket support.
#[wasm_bindgen(js_name = hasWebSockets)]
pub fn has_web_sockets() {}

/// Parses a ticket into a CBOR object with `cluster`, `clusterSize`, `addresses` and `secret`.
#[cfg(feature = "libp2p")]
#[wasm_bindgen(js_name = readTicket)]
pub fn read_ticket(text: &str) -> Result<JsValue, Thrown> {
    use paxoskv_core::codec::Writer;
    use paxoskv_links::ticket::Ticket;

    use crate::answer::{Plain, bytes, object};

    struct Read(Ticket);

    impl Plain for Read {
        fn write(&self, w: &mut Writer) {
            let Ticket { cluster, cluster_size, addresses, secret } = &self.0;
            let secret: Option<Vec<u32>> =
                secret.as_ref().map(|all| all.iter().copied().map(u32::from).collect());
            let size = u32::from(*cluster_size);
            object(
                w,
                &[
                    ("cluster", cluster),
                    ("clusterSize", &size),
                    ("addresses", addresses),
                    ("secret", &secret),
                ],
            );
        }
    }

    Ok(bytes(&Read(text.parse().map_err(|why| Error::invalid(format!("options.ticket: {why}")))?)))
}
