//! Turns a builder's options into a running node.

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::Capacity;
use paxoskv_core::{Cluster, Error, Seat, Storage};
use paxoskv_links::LinkSettings;
use tracing::Instrument;

#[cfg(feature = "libp2p")]
use super::addresses::default_multiaddr;
#[cfg(feature = "_ws")]
use super::addresses::{default_to_tls, loopback_seats};
use super::attempt::Attempt;
use super::budget::{Budget, Uses};
#[cfg(feature = "disk")]
use super::folder::data_folder;
use super::links::Behaviour;
use super::running::{Kept, NativeNode, Parts};
use super::start_error::StartError;
use super::{Keep, NativeBuilder};

/// The default number of seats.
pub(super) const CLUSTER_SIZE: u8 = 3;

/// The default `auto_replace` for a node with in-memory storage.
const REPLACE_IN_MEMORY: Duration = Duration::from_secs(10);

impl NativeBuilder {
    /// Also returns the behaviour, if the node runs in an application's swarm.
    pub(super) async fn start_parts(self) -> Result<(NativeNode, Option<Behaviour>), StartError> {
        let attempt = Attempt::of(&self);
        attempt.wait_for_cancelled().await;
        Box::pin(self.assemble(&attempt)).instrument(attempt.span()).await
    }

    async fn assemble(mut self, attempt: &Attempt) -> Result<(NativeNode, Option<Behaviour>), StartError> {
        #[cfg(feature = "_ws")]
        if self.peers.is_some() {
            return Err(Error::invalid("a node in a swarm takes no `peers`: give it a seat").into());
        }
        #[cfg(feature = "_ws")]
        if self.is_elastic {
            return Err(Error::invalid("`elastic` needs `peers`: list the instances, or remove it").into());
        }
        let size = self.cluster_size.or(self.seat.map(|_| CLUSTER_SIZE));
        let seats = if self.spare || self.no_bootstrap { Seat::MAX } else { size.unwrap_or(CLUSTER_SIZE) };
        let seat = self.seat.map(|n| seat_of(n, seats)).transpose()?;
        #[cfg(feature = "_ws")]
        let (tls, serving) = (self.load_tls().await?, self.bind(seat).await?);
        let budget = self.budget();
        let kept = self.open_store(seat).await?;
        let join = self.addresses_to_join(size, seat)?;
        let mut builder = Cluster::builder(self.cluster.clone().unwrap_or_default());
        if self.cluster.is_none() {
            builder = builder.any_cluster();
        }
        if let Some(size) = size {
            builder = builder.cluster_size(size);
        }
        if let Some(seat) = seat {
            builder = builder.seat(self.stands_in.unwrap_or(seat.get()));
        }
        if let Some(quota) = self.quota {
            warn_if_unsafe(quota, &kept);
            builder = builder.quota(quota);
        }
        if let Some(timeout) = self.default_timeout {
            builder = builder.default_timeout(timeout);
        }
        if self.is_in_instance {
            builder = builder.managed_by(paxoskv_core::Manager::Instance);
        }
        if self.spare {
            builder = builder.spare();
        }
        if self.no_bootstrap || !self.spare && kept.is_successor() {
            builder = builder.no_bootstrap();
        }
        let (libp2p, behaviour) = cfg_select! {
            feature = "libp2p-behaviour" => {
                self.start_libp2p(seat, kept.path(), budget.limit_libp2p(self.link_settings())).await?
            }
            _ => (None, None),
        };
        let parts = Parts {
            seat,
            kept,
            #[cfg(feature = "_ws")]
            server: self.server_parts(serving, tls, budget),
            by_ws: self.by_ws,
            libp2p,
            #[cfg(feature = "libp2p")]
            shared: self.libp2p.shared,
            join,
        };
        let builder = if self.keeps_session_times { builder.keep_session_times() } else { builder };
        let builder = builder.settings(self.settings);
        let node = NativeNode::start(builder, parts)?.opened(attempt).await?;
        seat.inspect(|_| tracing::info!("running release {}", env!("CARGO_PKG_VERSION")));
        Ok((node, behaviour))
    }

    fn is_in_swarm(&self) -> bool {
        cfg_select! { feature = "libp2p-behaviour" => self.swarm.is_some(), _ => false }
    }

    fn has_own_swarm(&self) -> bool {
        cfg_select! { feature = "libp2p" => self.libp2p.wanted && !self.is_in_swarm(), _ => false }
    }

    /// Divides the file descriptors, and lowers the core's link limit to fit.
    pub(super) fn budget(&mut self) -> Budget {
        let uses = Uses {
            http: cfg_select! { feature = "_http" => self.http, _ => false },
            libp2p: self.is_in_swarm() || self.has_own_swarm(),
        };
        let budget = Budget::new(self.max_open_files, &self.settings, uses);
        // An invalid limit is left for the core to reject.
        if self.settings.max_links <= 1 << 16 {
            budget.limit_core(&mut self.settings);
        }
        budget
    }

    async fn open_store(&mut self, seat: Option<Seat>) -> Result<Kept, StartError> {
        let keep = std::mem::replace(&mut self.keep, Keep::Default);
        if matches!(keep, Keep::Memory(_) | Keep::NewMemory) {
            self.settings.auto_replace.get_or_insert(REPLACE_IN_MEMORY);
        }
        let kept = match (seat, keep) {
            (None, _) => Kept::Nothing,
            (Some(_), Keep::NewMemory) => Kept::Memory(MemoryStorage::new()),
            (Some(_), Keep::Memory(storage)) => Kept::Memory(storage),
            #[cfg(feature = "disk")]
            (Some(_), Keep::Folder(folder)) => Kept::folder(folder, &Attempt::of(self)).await?,
            #[cfg(feature = "disk")]
            (Some(seat), Keep::Default) => {
                let cluster = self.cluster.as_deref().unwrap_or_default();
                Kept::folder(data_folder(cluster, seat).ok_or(StartError::NoFolder)?, &Attempt::of(self))
                    .await?
            }
            #[cfg(not(feature = "disk"))]
            (Some(_), Keep::Default) => return Err(StartError::NoFolder),
        };
        Ok(kept)
    }

    fn addresses_to_join(&self, _size: Option<u8>, _seat: Option<Seat>) -> Result<Vec<String>, StartError> {
        let join = self.join.clone();
        #[cfg(feature = "_ws")]
        let join = join.or_else(|| Some(self.usual(_size, _seat)));
        let join = join.unwrap_or_default();
        join.iter().try_for_each(|address| self.check_join(address))?;
        #[cfg(feature = "_ws")]
        if self.certificate.is_some() || self.ca_file.is_some() {
            let mut join = join;
            join.iter_mut().for_each(default_to_tls);
            return Ok(join);
        }
        Ok(join)
    }

    /// The default addresses to join.
    #[cfg(feature = "_ws")]
    fn usual(&self, size: Option<u8>, own: Option<Seat>) -> Vec<String> {
        let except = own.map_or(0, Seat::get);
        let size = size.unwrap_or(CLUSTER_SIZE).max(except);
        let mut all = Vec::new();
        if self.by_ws {
            all.extend(loopback_seats(size, except));
        }
        // With a secret, seats listen on all interfaces and are discovered on the local network.
        #[cfg(feature = "libp2p")]
        if self.libp2p.wanted && self.secret.is_none() {
            all.extend(Seat::all(size).filter(|seat| seat.get() != except).map(default_multiaddr));
        }
        all
    }

    /// Checks that the address is valid for one of this node's transports.
    pub(super) fn check_join(&self, address: &str) -> Result<(), StartError> {
        let wrong =
            |reason: &str| StartError::Join { address: address.to_owned(), reason: reason.to_owned() };
        if address.trim_start().starts_with('/') {
            #[cfg(feature = "libp2p-behaviour")]
            if self.is_in_swarm() || self.has_own_swarm() {
                use paxoskv_transport_libp2p::address::{Address, missing_feature};
                let parsed = address.parse::<Address>().map_err(|error| wrong(&error.to_string()))?;
                return match missing_feature(&parsed.way).filter(|_| self.has_own_swarm()) {
                    Some(feature) => {
                        Err(wrong(&format!("enable the feature `{feature}` of paxoskv, or join over TCP")))
                    }
                    None => Ok(()),
                };
            }
            return Err(wrong("it is a multiaddr, but libp2p is not enabled on this node"));
        }
        #[cfg(feature = "_ws")]
        if self.by_ws {
            let parsed = address.parse::<paxoskv_transport_ws::address::Address>();
            return parsed.map(drop).map_err(|error| wrong(&error.to_string()));
        }
        Err(wrong("this node uses only libp2p, so it needs a multiaddr such as /ip4/10.0.0.1/tcp/7411"))
    }

    /// The link settings for every transport, derived from the core's settings. Defaults shrink to fit the memory.
    pub(super) fn link_settings(&self) -> LinkSettings {
        let (defaults, memory) = (LinkSettings::default(), crate::limits::memory_limit() as usize);
        let mut link = cfg_select! { feature = "_ws" => self.links.link.clone(), _ => defaults.clone() };
        if link.inbound_bytes == defaults.inbound_bytes {
            link.inbound_bytes = link.inbound_bytes.min(memory / 32);
        }
        if link.total_queue_bytes == defaults.total_queue_bytes {
            link.total_queue_bytes =
                link.total_queue_bytes.min((memory / 8).max(link.queue_bytes.saturating_mul(2)));
        }
        link.with_max_frame(self.settings.max_frame)
    }
}

fn warn_if_unsafe(quota: u64, kept: &Kept) {
    let safe = kept.default_quota();
    if let Some(capacity) = kept.max_quota().filter(|capacity| capacity.bytes() < quota) {
        let resource = if matches!(capacity, Capacity::Disk { .. }) { "disk" } else { "memory" };
        let bytes = capacity.bytes();
        tracing::warn!(
            "the quota of {quota} bytes is capped at {bytes}, above which the {resource} may run out"
        );
    } else if quota > safe && !matches!(kept, Kept::Nothing) {
        tracing::warn!("the quota is {quota} bytes, but memory may run out above {safe}");
    }
}

fn seat_of(n: u8, size: u8) -> Result<Seat, StartError> {
    let seat = Seat::new(n).filter(|seat| seat.get() <= size);
    seat.ok_or_else(|| {
        Error::invalid(format!("there is no seat {n} in a cluster of {size}: choose 1 to {size}")).into()
    })
}

#[cfg(all(test, feature = "_ws"))]
mod tests {
    use tokio::net::TcpListener;

    use super::*;
    use crate::native;

    #[tokio::test]
    async fn a_port_in_use_is_named() {
        let taken = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().map(|_| ());
        assert!(taken.is_ok());
        let holder = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = holder.local_addr().unwrap().to_string();
        let error = native("t").seat(1).memory().listen(&address).start().await.err().unwrap();
        assert!(matches!(&error, StartError::InUse { address: named } if *named == address), "{error}");
    }

    #[tokio::test]
    async fn listening_beyond_loopback_needs_a_secret() {
        let error = native("t").seat(1).memory().listen("0.0.0.0:0").start().await.err().unwrap();
        assert!(matches!(error, StartError::NeedsSecret { .. }), "{error}");
    }

    #[tokio::test]
    async fn there_is_no_seat_beyond_the_size() {
        for seat in [0, 4, 200] {
            let error = native("t").seat(seat).memory().listen("127.0.0.1:0").start().await.err().unwrap();
            assert!(matches!(error, StartError::Cluster(Error::InvalidArgument { .. })), "{error}");
        }
    }

    #[tokio::test]
    async fn a_wrong_address_is_an_error() {
        let error = native("t").seat(1).memory().listen("nowhere").start().await.err().unwrap();
        assert!(matches!(error, StartError::Listen { .. }), "{error}");
    }
}
