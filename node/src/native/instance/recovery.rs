//! Recovering a cluster that has lost its quorum.

use std::fmt;

use paxoskv_core::Error;
use paxoskv_core::instance::{RecoveryPlan, Responder, plan_recovery_at, recover_at};
use paxoskv_transport_ws::WsTransport;

use super::network::Network;
use crate::native::addresses::default_to_tls;
use crate::native::{NativeBuilder, NativeNode, StartError};

/// A recovery that has been planned by [`NativeNode::recover`]. Nothing changes until it is [confirmed](Self::confirm).
///
/// `Display` says which stores survive and what may be lost. Show that to whoever decides.
#[must_use = "a recovery does nothing until it is confirmed"]
pub struct Recovery {
    plan: RecoveryPlan,
    coordinator: Coordinator,
}

/// The instance that carries a recovery out.
enum Coordinator {
    Own(Responder),
    Remote { network: Network, address: String, cluster: Option<String> },
}

impl NativeNode {
    /// Plans a new cluster from the stores of the running instances, after those of a quorum have been lost for good.
    ///
    /// A lost quorum looks like a partition, so never confirm a recovery automatically: an unreachable quorum may still
    /// be running, and both clusters would then grant the same locks.
    ///
    /// ```no_run
    /// # async fn example(node: paxoskv::NativeNode, operator_agrees: fn() -> bool) -> Result<(), paxoskv::Error> {
    /// let recovery = node.recover().await?;
    /// eprintln!("{recovery}");
    /// if operator_agrees() {
    ///     recovery.confirm().await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// * [`Error::InvalidArgument`] if the cluster has a quorum or cannot be recovered, or if the node was started
    ///   without [`peers`](NativeBuilder::peers).
    /// * [`Error::Closed`] if the node has left.
    pub async fn recover(&self) -> Result<Recovery, Error> {
        let Some(responder) = self.responder.clone() else {
            return Err(Error::invalid(
                "`recover` needs a node that was started with `peers`: with fixed seats, stop all nodes and run \
                 `paxoskv restore --from-stores`",
            ));
        };
        Ok(Recovery { plan: responder.plan_recovery().await?, coordinator: Coordinator::Own(responder) })
    }
}

impl NativeBuilder {
    /// Not part of the API: plans a recovery at the instance at `address` without starting a node, for the CLI.
    ///
    /// # Errors
    /// [`Error::Refused`] if the address gives no usable answer.
    #[doc(hidden)]
    pub async fn recover_at(self, mut address: String) -> Result<Recovery, StartError> {
        let options = cfg_select! { feature = "libp2p" => self.libp2p(), _ => self };
        options.check_join(&address)?;
        if options.ca_file.is_some() {
            default_to_tls(&mut address);
        }
        let tls = options.load_tls().await?;
        let fetcher = WsTransport::with_tls(options.links, tls)?.0.fetcher();
        let (network, cluster) = (Network { peers: None, fetcher, secret: options.secret }, options.cluster);
        let plan = plan_recovery_at(&network, &address, cluster.as_deref()).await?;
        Ok(Recovery { plan, coordinator: Coordinator::Remote { network, address, cluster } })
    }
}

impl Recovery {
    /// Returns the number of instances that have answered.
    pub fn instances(&self) -> u32 {
        self.plan.instances()
    }

    /// Returns the number of seats whose stores survive, and the size of the old cluster, which is 0 if it is unknown.
    pub fn seats(&self) -> (u32, u32) {
        self.plan.seats()
    }

    /// Returns the number of surviving stores, of seats and spares, that have had all data at some time. Without any,
    /// the new cluster may be empty.
    pub fn copies(&self) -> u32 {
        self.plan.copies()
    }

    /// Carries the recovery out, and waits until the new cluster has a quorum. That takes at least the
    /// [session grace](crate::Settings::session_grace), so that the holders of the old cluster's locks can stop.
    ///
    /// # Errors
    /// As for [`NativeNode::recover`].
    pub async fn confirm(self) -> Result<(), Error> {
        match &self.coordinator {
            Coordinator::Own(responder) => responder.recover(&self.plan).await,
            Coordinator::Remote { network, address, cluster } => {
                recover_at(network, address, cluster.as_deref(), &self.plan).await
            }
        }
    }
}

impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.plan, f)
    }
}

impl fmt::Debug for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recovery").field("plan", &self.plan).finish_non_exhaustive()
    }
}
