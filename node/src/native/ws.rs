//! The options of a node's listen address and its WebSocket links, and how they are applied.

use std::path::PathBuf;

use axum::Router;
use paxoskv_core::Seat;
#[cfg(doc)]
use paxoskv_core::Settings;
use paxoskv_transport_ws::Tls;
use paxoskv_transport_ws::address::Address;
use tokio::net::TcpListener;
use tracing::Instrument;

use super::addresses::{bind, default_address, default_to_tls};
use super::attempt::Attempt;
use super::budget::Budget;
use super::server::{ServerParts, Serving};
use super::{Listen, NativeBuilder, NativeNode, StartError};

impl NativeBuilder {
    /// Starts the node on the current Tokio runtime, and waits until it has loaded its data.
    ///
    /// The node runs until it [leaves](NativeNode::leave) or its storage fails (see [`NativeNode::stopped`]). Dropping
    /// the handle does not stop it.
    ///
    /// Dropping this future cancels the start. The next start of the same cluster and seat in this process waits until
    /// the port and the directory are free again.
    ///
    /// # Errors
    /// Returns a [`StartError`] if the configuration is invalid, or the listen address or data directory cannot be
    /// used. That includes a directory that is damaged, or belongs to another seat or cluster. Unreachable peers are
    /// not an error, because they may start later.
    pub async fn start(self) -> Result<NativeNode, StartError> {
        if self.peers.is_some() {
            let attempt = Attempt::of(&self);
            attempt.wait_for_cancelled().await;
            return Box::pin(self.start_instance(&attempt)).instrument(attempt.span()).await;
        }
        Ok(self.start_parts().await?.0)
    }

    /// Makes the node one of several instances that all have the same settings, and share out the seats themselves.
    ///
    /// Give the instances' addresses as `host:port`, or one DNS name that resolves to all of them. A single IP address
    /// or `localhost` gives a cluster of one. A string may hold several addresses, between commas or white space.
    ///
    /// ```no_run
    /// # async fn example(secret: paxoskv::Secret) -> Result<(), Box<dyn std::error::Error>> {
    /// let node = paxoskv::native("jobs").peers(["app1:7401", "app2:7401", "app3:7401"]).secret(secret).start().await?;
    /// node.ready().await?; // the next instance may now stop
    /// # Ok(()) }
    /// ```
    ///
    /// * The node listens on the first of these addresses that it can bind, or on [`listen`](Self::listen). With
    ///   neither, it is an observer.
    /// * The cluster is created once all listed instances have answered. Further instances are spares, which replace
    ///   seats that stay away or [leave](NativeNode::leave).
    /// * [`data`](Self::data) names a parent directory, which the instances of one machine can share.
    /// * With [`tls`](Self::tls) and one DNS name, a certificate for that name is enough.
    /// * With the feature `libp2p`, the addresses may all be multiaddrs, such as `/dns4/app1/tcp/7411` or
    ///   `/ip4/10.0.0.1/udp/7411/quic-v1`. The `libp2p_` options then apply, and `listen` serves only HTTP and clients.
    /// * The default [settings](Self::settings) are [`Settings::for_peers`].
    ///
    /// [`start`](Self::start) refuses options that choose a role or other addresses, such as [`seat`](Self::seat) and
    /// [`join`](Self::join).
    pub fn peers(mut self, addresses: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.peers.get_or_insert_default().extend(addresses.into_iter().map(Into::into));
        self
    }

    /// Makes the seats follow the instances, for containers without volumes and for [`memory`](Self::memory). It needs
    /// [`peers`](Self::peers). Set it on all instances.
    ///
    /// An instance that [leaves](NativeNode::leave) gives its seat to a spare. If there is none, the cluster shrinks to
    /// one seat, and later grows back to its [size](Self::cluster_size). No acknowledged write is lost as long as
    /// instances leave in order and one remains. A cluster of one does not survive the loss of that instance.
    pub fn elastic(mut self) -> Self {
        self.is_elastic = true;
        self
    }

    /// Sets the listen address, as `host:port`.
    ///
    /// Port 0 selects a free port, which [`NativeNode::address`] reports. By default, seat 1 listens on
    /// `127.0.0.1:7401`, seat 2 on port 7402 and so on, and an observer does not listen.
    pub fn listen(mut self, address: impl Into<String>) -> Self {
        self.listen = Listen::Address(address.into());
        self
    }

    /// Listens on an already bound socket.
    pub fn listener(mut self, listener: TcpListener) -> Self {
        self.listen = Listen::Listener(listener);
        self
    }

    /// Requires TLS on the listen address, with a certificate chain and a private key from PEM files.
    ///
    /// The files are reloaded when they change. The node also offers HTTP/2, advertises `wss://`, and uses TLS to
    /// [`join`](Self::join) addresses without a scheme.
    pub fn tls(mut self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some((certificate.into(), key.into()));
        self
    }

    /// Trusts the certificates in a PEM file besides the system's. Defaults to the node's own [chain](Self::tls).
    ///
    /// The file is reloaded when it changes. The node uses TLS to [`join`](Self::join) addresses without a scheme.
    pub fn ca_file(mut self, file: impl Into<PathBuf>) -> Self {
        self.ca_file = Some(file.into());
        self
    }

    /// Not part of the API: accepts a certificate for this name at any IP address. This is for the CLI.
    #[doc(hidden)]
    pub fn shared_name(mut self, name: impl Into<String>) -> Self {
        self.shared_name = Some(name.into());
        self
    }

    /// Allows web pages from an origin, such as `https://example.org`, to connect. Call it once for each origin.
    pub fn allow_origin(mut self, origin: impl Into<String>) -> Self {
        self.links.allow_origins.push(origin.into());
        self
    }

    /// Accepts requests addressed to a host name, such as `example.org`. Call it once for each name.
    ///
    /// IP addresses and `localhost` are always accepted.
    pub fn allow_host(mut self, name: impl Into<String>) -> Self {
        self.links.allow_hosts.push(name.into());
        self
    }

    /// Serves the HTTP API on the node's listen address. `GET /openapi.json` describes it.
    ///
    /// If the cluster has a secret, requests need a [pass](crate::pass) (access token).
    // See `docs/reference/http.md`.
    #[cfg(feature = "_http")]
    pub fn http(mut self) -> Self {
        self.http = true;
        self
    }

    /// Serves additional axum 0.8 routes on the node's listen address.
    ///
    /// Requests from other origins or to unknown host names are refused, as they are for links. See
    /// [`allow_origin`](Self::allow_origin) and [`allow_host`](Self::allow_host).
    pub fn routes(mut self, routes: Router) -> Self {
        self.routes = self.routes.merge(routes);
        self
    }

    pub(super) async fn bind(&mut self, seat: Option<Seat>) -> Result<Serving, StartError> {
        Ok(match (std::mem::replace(&mut self.listen, Listen::Default), seat) {
            (Listen::Listener(listener), _) => Serving::Own(listener),
            (Listen::Address(address), _) => Serving::Own(bind(&address, self.secret.is_some()).await?),
            (Listen::Shared(address, _), _) => Serving::Shared(address),
            (Listen::Default, Some(seat)) => Serving::Own(bind(&default_address(seat), true).await?),
            (Listen::Default, None) => Serving::Nothing,
            #[cfg(feature = "libp2p-behaviour")]
            (Listen::Nowhere, _) => Serving::Nothing,
        })
    }

    pub(super) async fn load_tls(&self) -> Result<Tls, StartError> {
        if let Listen::Shared(_, tls) = &self.listen {
            return Ok(tls.clone());
        }
        let mut tls = Tls::default();
        if let Some((chain, key)) = self.certificate.clone() {
            tls = tls.with_certificate(chain, key).await?;
        }
        if let Some(file) = self.ca_file.clone() {
            tls = tls.with_ca_file(file).await?;
        }
        Ok(match self.shared_name.clone().or_else(|| self.only_joined_name()) {
            Some(name) => tls.with_shared_name(&name),
            None => tls,
        })
    }

    /// The one DNS name by which an observer joins. It may stand for instances, which announce their IP addresses.
    fn only_joined_name(&self) -> Option<String> {
        let mut join = self.join.clone().filter(|_| self.seat.is_none())?;
        if self.certificate.is_some() || self.ca_file.is_some() {
            join.iter_mut().for_each(default_to_tls);
        }
        let addresses = join.iter().filter_map(|text| text.parse::<Address>().ok());
        let mut names =
            addresses.filter(|at| at.tls && !at.is_ip() && at.host != "localhost").map(|at| at.host);
        names.next().filter(|first| names.all(|other| other == *first))
    }

    pub(super) fn server_parts(&mut self, serving: Serving, tls: Tls, budget: Budget) -> ServerParts {
        let mut links = self.links.clone();
        links.link = self.link_settings();
        ServerParts {
            serving,
            links: budget.limit_ws(links),
            routes: std::mem::take(&mut self.routes),
            tls,
            budget,
            #[cfg(feature = "_http")]
            http: self.http.then(|| (self.secret.clone(), self.settings.max_value)),
        }
    }
}
