//! `relay`.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::RangedU64ValueParser;
use paxoskv::ws::rooms::Proxy;
use paxoskv_links::room::MAX_PAYLOAD;

use super::parse::ttl;

const UNITS: [(&str, usize); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

#[derive(Args, Debug)]
#[command(after_help = "\
The relay has no secret, stores nothing and does not vote. Pages use it with `createRoom({ relay })` from \
`paxoskv/webrtc`. A SIZE is a number of bytes, or ends in KiB, MiB or GiB.")]
pub(crate) struct RelayArgs {
    /// Listen address; port 0 selects a free port
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR", default_value = "127.0.0.1:7400")]
    pub(crate) listen: String,
    /// Certificate chain (PEM) for wss:// and https://; reloaded when it changes
    #[arg(long, env = "PAXOSKV_TLS_CERT", value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Private key (PEM) of the certificate
    #[arg(long, env = "PAXOSKV_TLS_KEY", value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Also serve a page from DIR/www, and the npm package from DIR/pkg
    #[arg(long, env = "PAXOSKV_WEB", value_name = "DIR")]
    pub(crate) web: Option<PathBuf>,
    /// Web origin that may connect, such as https://example.org; repeatable [default: any]
    #[arg(long, env = "PAXOSKV_ALLOW_ORIGIN", value_name = "URL", value_delimiter = ',')]
    pub(crate) allow_origin: Vec<String>,
    /// Address or network of a proxy whose X-Forwarded-For names the client; repeatable
    #[arg(long, env = "PAXOSKV_TRUSTED_PROXY", value_name = "IP[/BITS]", value_delimiter = ',')]
    pub(crate) trusted_proxy: Vec<Proxy>,
    /// Limit on rooms
    #[arg(long, env = "PAXOSKV_MAX_ROOMS", value_name = "N", default_value_t = 1024, value_parser = count())]
    pub(crate) max_rooms: usize,
    /// Limit on peers in one room, besides 20 places for seats; at most 1024
    #[arg(long, env = "PAXOSKV_MAX_PEERS", value_name = "N", default_value_t = 32,
          value_parser = count().range(1..=1024))]
    pub(crate) max_peers: usize,
    /// Limit on WebSocket connections
    #[arg(long, env = "PAXOSKV_MAX_CONNECTIONS", value_name = "N", default_value_t = 4096, value_parser = count())]
    pub(crate) max_connections: usize,
    /// Limit on connections from one IPv4 address or IPv6 /64 network
    #[arg(long, env = "PAXOSKV_MAX_PER_ADDRESS", value_name = "N", default_value_t = 128, value_parser = count())]
    pub(crate) max_per_address: usize,
    /// Limit on new connections per second from one address
    #[arg(long, env = "PAXOSKV_MAX_JOIN_RATE", value_name = "N", default_value_t = 50, value_parser = count())]
    pub(crate) max_join_rate: usize,
    /// Limit on a message's payload, from 64KiB to 512KiB; peers split larger values
    #[arg(long, env = "PAXOSKV_MAX_MESSAGE", value_name = "SIZE", default_value = "64KiB",
          value_parser = size(MAX_PAYLOAD..=512 << 10))]
    pub(crate) max_message: usize,
    /// Limit on messages per second from one peer
    #[arg(long, env = "PAXOSKV_MAX_MESSAGE_RATE", value_name = "N", default_value_t = 20_000, value_parser = count())]
    pub(crate) max_message_rate: usize,
    /// Limit on bytes per second from one peer, which is slowed down to it; at least 64KiB
    #[arg(long, env = "PAXOSKV_MAX_BYTE_RATE", value_name = "SIZE", default_value = "16MiB",
          value_parser = size(MAX_PAYLOAD..=usize::MAX))]
    pub(crate) max_byte_rate: usize,
    /// Limit on data queued for one peer; at least 1MiB
    #[arg(long, env = "PAXOSKV_MAX_QUEUE", value_name = "SIZE", default_value = "16MiB",
          value_parser = size(1 << 20..=usize::MAX))]
    pub(crate) max_queue: usize,
    /// Limit on data queued for all peers; at least 1MiB
    #[arg(long, env = "PAXOSKV_MAX_TOTAL_QUEUE", value_name = "SIZE", default_value = "256MiB",
          value_parser = size(1 << 20..=usize::MAX))]
    pub(crate) max_total_queue: usize,
    /// Disconnect a peer after this much silence, from 1s to 24h
    #[arg(long, env = "PAXOSKV_IDLE_TIMEOUT", value_name = "TIME", default_value = "20s", value_parser = ttl)]
    pub(crate) idle_timeout: Duration,
}

fn count() -> RangedU64ValueParser<usize> {
    (1..=1_000_000_000).into()
}

fn size(allowed: RangeInclusive<usize>) -> impl Fn(&str) -> Result<usize, String> + Clone {
    move |text| {
        let with_unit = UNITS.iter().find_map(|(name, unit)| Some((text.strip_suffix(name)?, *unit)));
        let (number, unit) = with_unit.unwrap_or((text, 1));
        match number.trim().parse().ok().and_then(|number| unit.checked_mul(number)) {
            None => Err("expected a size like 65536, 64KiB or 16MiB".into()),
            Some(size) if size < *allowed.start() => {
                Err(format!("expected at least {}KiB", allowed.start() >> 10))
            }
            Some(size) if size > *allowed.end() => {
                Err(format!("expected at most {}KiB", allowed.end() >> 10))
            }
            Some(size) => Ok(size),
        }
    }
}
