//! A node in the application's libp2p swarm.

use std::future::{pending, ready};
use std::path::Path;

use futures::StreamExt;
use paxoskv_core::{Error, Seat, Status};
use paxoskv_links::LinkSettings;
use paxoskv_transport_libp2p::libp2p::PeerId;
use paxoskv_transport_libp2p::{Behaviour, BehaviourConfig, Fault, Libp2pTransport};

use super::{NativeBuilder, NativeNode, StartError};

const DROPPED: &str = "the swarm or its PaxosKV behaviour has been dropped: keep it until the node has left";

impl NativeBuilder {
    /// Starts the node in the application's libp2p swarm, whose peer ID is `peer`. Add the [`Behaviour`] to that swarm,
    /// or let it [replace](Behaviour::replace) that of an earlier node.
    ///
    /// The node links to the members among the swarm's peers. It needs a [`secret`](Self::secret), and opens no socket
    /// unless it is given a [`listen`](Self::listen) address for HTTP and the CLI. If the behaviour is dropped, the node
    /// [stops](NativeNode::stopped) once it has no quorum.
    ///
    /// # Errors
    /// As for [`start`](Self::start). The `libp2p_` options are refused, because they belong to the swarm.
    pub async fn start_in_swarm(mut self, peer: PeerId) -> Result<(NativeNode, Behaviour), StartError> {
        #[cfg(feature = "libp2p")]
        if self.libp2p.configures_swarm() {
            return Err(
                Error::invalid("a node in a swarm takes no `libp2p_` options: configure the swarm").into()
            );
        }
        if self.secret.is_none() {
            return Err(
                Error::invalid("a node in a swarm needs a secret, because any peer can reach it").into()
            );
        }
        #[cfg(feature = "_ws")]
        if matches!(self.listen, super::Listen::Default) {
            self.listen = super::Listen::Nowhere;
        }
        (self.swarm, self.by_ws) = (Some(peer), false);
        let (mut node, behaviour) = self.start_parts().await?;
        let behaviour = behaviour.ok_or(Error::Closed)?;
        node.faults = Some(behaviour.faults());
        tokio::spawn(node.clone().stop_when_stranded());
        Ok((node, behaviour))
    }

    pub(super) async fn start_libp2p(
        &self,
        _seat: Option<Seat>,
        _folder: Option<&Path>,
        link: LinkSettings,
    ) -> Result<(Option<Libp2pTransport>, Option<Behaviour>), StartError> {
        match (self.swarm, &self.secret) {
            (Some(peer), Some(secret)) => {
                let mut config = BehaviourConfig::new("", secret.clone());
                (config.cluster, config.link) = (self.cluster.clone(), link);
                let (behaviour, transport) = Behaviour::new(peer, config)?;
                Ok((Some(transport), Some(behaviour)))
            }
            #[cfg(feature = "libp2p")]
            _ if self.libp2p.wanted && self.libp2p.shared.is_none() => {
                Ok((Some(self.start_own_swarm(_seat, _folder, link).await?), None))
            }
            _ => Ok((None, None)),
        }
    }
}

impl NativeNode {
    /// Resolves when the node cannot work in its swarm. A refusal does not stop a seat that is in a cluster.
    pub(super) async fn swarm_fault(&self) -> Error {
        let is_fatal = |fault: &Fault| *fault == Fault::Dropped || self.cluster().id().is_none();
        match self.fault_that(is_fatal).await {
            Fault::Dropped => Error::invalid(DROPPED),
            Fault::Refused(why) => Error::Refused { why },
        }
    }

    async fn fault_that(&self, is_wanted: impl Fn(&Fault) -> bool) -> Fault {
        let Some(mut faults) = self.faults.clone() else { return pending().await };
        let found = faults.wait_for(|fault| fault.as_ref().is_some_and(&is_wanted)).await;
        match found.ok().and_then(|fault| fault.clone()) {
            Some(fault) => fault,
            None => pending().await,
        }
    }

    /// Fails the calls that would otherwise wait for ever. A single seat needs no swarm.
    async fn stop_when_stranded(self) {
        let stranded = async {
            self.fault_that(|fault| *fault == Fault::Dropped).await;
            let needs_links = |status: &Status| self.seat().is_none() || status.cluster_size > 1;
            self.cluster().statuses().any(|status| ready(!status.quorum && needs_links(&status))).await
        };
        tokio::select! {
            _ = self.ended() => {}
            true = stranded => self.leave_because(Error::invalid(DROPPED)),
        }
    }
}
