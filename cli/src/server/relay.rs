//! `relay`: runs a room relay until it is stopped.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use axum::Router;
use axum::extract::RawQuery;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Redirect;
use axum::routing::get;
use paxoskv::StartError;
use paxoskv::ws::rooms::{Limits, RoomRelay};
use paxoskv::ws::{Guard, Server, Tls};
use tower_http::services::ServeDir;
use tower_http::set_header::SetResponseHeaderLayer;
use tracing::{info, warn};

use crate::args::RelayArgs;
use crate::failure::{Exit, Failure, IN_USE};
use crate::output;
use crate::system::signals;

/// How long the peers have to acknowledge that the relay stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

const NOT_FOUND: &str = "not found: this is a PaxosKV room relay for paxoskv/webrtc, not a node\n";

pub(crate) async fn run(args: RelayArgs) -> Result<Exit, Failure> {
    let mut server = Server::default();
    if let (Some(chain), Some(key)) = (args.tls_cert.clone(), args.tls_key.clone()) {
        server.tls = Tls::default().with_certificate(chain, key).await.map_err(StartError::from)?;
    }
    let origins = (!args.allow_origin.is_empty()).then(|| Guard::new(&args.allow_origin, &[]));
    let origins = origins.transpose().map_err(StartError::from)?;
    let page = args.web.as_deref().map(page).transpose()?.unwrap_or_default();
    let listener = paxoskv::host::bind_public(&args.listen).await.map_err(|error| match error {
        StartError::InUse { address } => {
            let message = format!("{address} is in use: stop that process, or use another port");
            Failure { code: IN_USE, ..Failure::error(message) }
        }
        other => other.into(),
    })?;
    let address = listener.local_addr().map_err(|e| Failure::error(format!("cannot listen: {e}")))?;

    let limits = limits(&args);
    // A full relay still has to send refusals and answer health checks.
    server.max_connections = limits.connections + server.max_idle;
    let relay = RoomRelay::new(limits, origins, args.trusted_proxy);
    let routes = (relay.route().merge(page))
        .route("/healthz", get("ok\n"))
        .route("/readyz", get("ok\n"))
        .fallback((StatusCode::NOT_FOUND, NOT_FOUND));

    let mut signals = signals::listen()?;
    let (ws, http) = if server.tls.has_certificate() { ("wss", "https") } else { ("ws", "http") };
    // For scripts that pass port 0. A closed pipe is no reason to stop.
    output::line(&format!("relay listening on {ws}://{address}")).ok();
    if args.web.is_some() {
        for host in page_hosts(address) {
            output::line(&format!("the page is at {http}://{host}/www/")).ok();
        }
    }
    info!("serving up to {} rooms of {} peers, listening on {address}", limits.rooms, limits.peers);
    tokio::select! {
        () = server.serve(listener, routes) => {}
        _ = signals.next() => info!("stopping"),
    }
    tokio::time::timeout(STOP_TIMEOUT, relay.stop()).await.ok();
    Ok(Exit::Done)
}

fn limits(args: &RelayArgs) -> Limits {
    // The remaining descriptors are for HTTP requests and refusals.
    let connections = args.max_connections.min(paxoskv::host::open_file_limit() / 4 * 3);
    if connections < args.max_connections {
        warn!("the open-file limit lowers --max-connections to {connections}; raise it to serve more peers");
    }
    if args.max_byte_rate < 1 << 20 {
        warn!(
            "with --max-byte-rate below 1MiB, a large value can stall a room; lower the rooms' maxValue too"
        );
    }
    Limits {
        rooms: args.max_rooms,
        peers: args.max_peers,
        connections,
        connections_per_address: args.max_per_address,
        join_rate: args.max_join_rate,
        message: args.max_message,
        message_rate: args.max_message_rate,
        byte_rate: args.max_byte_rate,
        queue: args.max_queue,
        total_queue: args.max_total_queue,
        idle_timeout: args.idle_timeout,
    }
}

/// The hosts, with ports, at which to open the page. Loopback is the last resort, because invitations contain the host.
fn page_hosts(listen: SocketAddr) -> Vec<String> {
    let mut addresses = vec![listen.ip()];
    if listen.ip().is_unspecified() {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
        let up = interfaces.iter().filter(|interface| interface.is_oper_up());
        addresses = up.map(if_addrs::Interface::ip).filter(|ip| ip.is_ipv4() && !ip.is_loopback()).collect();
    }
    if addresses.iter().all(|ip| *ip == Ipv4Addr::LOCALHOST) {
        return vec![format!("localhost:{}", listen.port())];
    }
    addresses.into_iter().map(|ip| SocketAddr::new(ip, listen.port()).to_string()).collect()
}

/// Serves `www` and `pkg`, and nothing else in `directory`.
fn page(directory: &Path) -> Result<Router, Failure> {
    if let Some(missing) = ["www", "pkg"].iter().find(|name| !directory.join(name).is_dir()) {
        let message = format!(
            "--web: {} is not a directory; run `cargo xtask web` and pass the repository's `web`",
            directory.join(missing).display()
        );
        return Err(Failure::new(Exit::Usage, message));
    }
    let files = ServeDir::new(directory);
    // Relative, for proxies with a sub-path.
    let to_page = get(async |RawQuery(query): RawQuery| {
        Redirect::temporary(&query.map_or_else(|| "www/".to_owned(), |query| format!("www/?{query}")))
    });
    let redirects = Router::new().route("/", to_page.clone()).route("/www", to_page);
    Ok(["/www/", "/www/{*file}", "/pkg/{*file}"]
        .iter()
        .fold(redirects, |routes, path| routes.route_service(path, files.clone()))
        .layer(SetResponseHeaderLayer::overriding(
            header::CACHE_CONTROL,
            HeaderValue::from_static("no-cache"),
        )))
}
