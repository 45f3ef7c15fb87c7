//! Creates a transport with a swarm of its own.

use std::collections::HashSet;
use std::time::Duration;

use futures::future::BoxFuture;
use libp2p::multiaddr::Protocol;
use paxoskv_links::runtime::{spawn, timeout};

use super::driver::Driver;
use super::platform::{check_free, swarm};
use crate::behaviour::{Behaviour, Libp2pTransport, Role, describe};
use crate::config::{Libp2pConfig, Reachability};
use crate::error::SetupError;
use crate::peers::Peers;

/// How long start-up waits for the listeners to report their addresses.
const LISTENING: Duration = Duration::from_secs(1);

/// The same for a listener on all IPv6 addresses, beside others. Many hosts have none.
const LISTENING_ON_IPV6: Duration = Duration::from_millis(100);

impl Libp2pTransport {
    /// Creates a transport with a swarm of its own, and starts listening on [`Libp2pConfig::listen`].
    ///
    /// # Errors
    ///
    /// Returns an error if called outside a Tokio runtime, if a listen address is invalid, not allowed or unavailable,
    /// or if libp2p fails to initialise.
    pub async fn new(config: Libp2pConfig) -> Result<Self, SetupError> {
        Self::with_reachability(config, Reachability::default()).await
    }

    /// Like [`new`](Self::new), for a node that others cannot reach at its listen addresses.
    ///
    /// # Errors
    ///
    /// As for [`new`](Self::new). Relays and announced addresses need a secret.
    pub async fn with_reachability(
        config: Libp2pConfig,
        reachability: Reachability,
    ) -> Result<Self, SetupError> {
        boxed(config, reachability).await
    }
}

/// Boxing makes the swarm compile once, in this crate, instead of in every crate that awaits it.
fn boxed(
    config: Libp2pConfig,
    reachability: Reachability,
) -> BoxFuture<'static, Result<Libp2pTransport, SetupError>> {
    Box::pin(start(config, reachability))
}

async fn start(config: Libp2pConfig, reachability: Reachability) -> Result<Libp2pTransport, SetupError> {
    let (peers, Libp2pConfig { cluster, secret, link, .. }) = (Peers::default(), config.clone());
    let role = Role { cluster, secret, waits_at_relays: config.wait_at_relays, owns_swarm: true };
    let (me, pause) = (config.identity.peer_id(), config.unauthenticated_pause);
    let (behaviour, transport) = Behaviour::with(me, role, link, pause, peers.clone())?;
    let listen = config.listeners()?;
    reachability.check(&config)?;
    let mut swarm = swarm(&config, &peers, behaviour)?;
    let (mut expected, mut optional, is_alone) = (HashSet::new(), HashSet::new(), listen.len() == 1);
    for address in listen {
        check_free(&address)?;
        let is_any_ipv6 = matches!(address.iter().next(), Some(Protocol::Ip6(ip)) if ip.is_unspecified());
        let listener = swarm.listen_on(address.clone());
        let listener = listener.map_err(|error| SetupError::Listen { address, reason: describe(&error) })?;
        if is_any_ipv6 && !is_alone { &mut optional } else { &mut expected }.insert(listener);
    }
    reachability.addresses().for_each(|address| swarm.add_external_address(address));
    let mut driver = Driver::new(swarm, peers, &config, &reachability.relays);
    // If the network is not up yet, addresses are reported later.
    let _ = timeout(LISTENING, driver.listening(expected)).await;
    let _ = timeout(LISTENING_ON_IPV6, driver.listening(optional)).await;
    spawn(driver.run());
    Ok(transport)
}
