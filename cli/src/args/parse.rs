//! Parsers for option values.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use paxoskv::codec::Quoted;
use paxoskv::ticket::Ticket;
use paxoskv::ws::address::Address;
use paxoskv::ws::peers::split;
use paxoskv::{Generation, KeyVersion, Secret};

use crate::system::secret;
use crate::system::text_file;
use crate::system::warnings::warn;

pub(super) fn sizes() -> clap::builder::RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(1..=i64::from(paxoskv::admin::Seat::MAX))
}

/// The most holders of a counting lock.
pub(super) fn limit(text: &str) -> Result<u32, String> {
    let holders = text.parse().ok().filter(|holders| *holders > 0);
    holders.ok_or_else(|| format!("expected a whole number from 1 to {}", u32::MAX))
}

pub(super) fn time(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|e| format!("{e}; expected a time like 500ms, 10s or 1m"))
}

pub(super) fn bytes(text: &str) -> Result<u64, &'static str> {
    let bytes = text.parse::<bytesize::ByteSize>().ok().map(|size| size.as_u64());
    bytes.filter(|bytes| *bytes > 0).ok_or("expected a size above 0, like 500MB or 2GiB")
}

pub(super) fn ttl(text: &str) -> Result<Duration, String> {
    let allowed = Duration::from_secs(1)..=Duration::from_secs(24 * 3_600);
    Some(time(text)?).filter(|ttl| allowed.contains(ttl)).ok_or_else(|| "expected 1s to 24h".into())
}

pub(super) fn version(text: &str) -> Result<KeyVersion, &'static str> {
    text.parse().map_err(|_| "expected GENERATION.REVISION, like 0.3; `get --show-version` prints it")
}

/// Validates a list of addresses. An empty one would send the command to whichever cluster has the default ports.
pub(super) fn peers(text: &str) -> Result<String, String> {
    let peers = split(&[text.to_owned()]);
    if peers.is_empty() {
        return Err("expected at least one address, such as app1:7401".into());
    }
    for peer in &peers {
        validate_address(peer).map_err(|why| format!("{} is not an address: {why}", Quoted(peer)))?;
    }
    Ok(text.to_owned())
}

fn validate_address(address: &str) -> Result<(), String> {
    if !address.starts_with('/') {
        return address.parse::<Address>().map(drop).map_err(|error| error.to_string());
    }
    cfg_select! {
        feature = "libp2p" => {
            address.parse::<paxoskv::libp2p::address::Address>().map(drop).map_err(|error| error.to_string())
        }
        _ => Err("it is a multiaddr, but this build has no libp2p".to_owned()),
    }
}

/// The value of `erase --if-version`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Condition {
    /// Any revision of this generation.
    Generation(Generation),
    Version(KeyVersion),
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Generation(generation) => write!(f, "generation {generation}"),
            Self::Version(version) => version.fmt(f),
        }
    }
}

pub(super) fn condition(text: &str) -> Result<Condition, &'static str> {
    let generation = |_| text.parse().map(|number| Condition::Generation(Generation(number)));
    version(text)
        .map(Condition::Version)
        .or_else(generation)
        .map_err(|_| "expected GENERATION or GENERATION.REVISION, like 0.3; `get --show-version` prints it")
}

pub(super) fn seconds(text: &str) -> Result<f64, String> {
    let seconds: f64 = text.trim_end_matches('s').parse().map_err(|_| "expected seconds, like 10 or 0.5")?;
    if (0.001..=1e6).contains(&seconds) { Ok(seconds) } else { Err("expected 0.001 to 1000000".into()) }
}

/// The value of `--ticket`.
#[derive(Clone, Debug)]
pub(crate) struct GivenTicket {
    pub(crate) ticket: Ticket,
    /// The ticket's file, if other users can read it.
    pub(crate) exposed_file: Option<PathBuf>,
}

impl GivenTicket {
    /// Returns the ticket's secret, and warns if other users can read its file.
    pub(crate) fn secret(&self) -> Option<Secret> {
        if let Some(file) = &self.exposed_file {
            warn(format!("the ticket in {} is readable by other users; run chmod 600 on it", file.display()));
        }
        Secret::new(self.ticket.secret.as_deref()?).ok()
    }
}

/// Parses a ticket, or reads one from `@FILE`.
pub(super) fn ticket(text: &str) -> Result<GivenTicket, String> {
    let file = text.strip_prefix('@').map(PathBuf::from);
    let read = match &file {
        Some(file) => text_file::read(file).map_err(|e| format!("cannot read the ticket file: {e}"))?,
        // `$(cat FILE)` keeps a byte order mark.
        None => text_file::decode(text.as_bytes())?,
    };
    // Mail programs and terminals wrap long lines.
    let read: String = read.split_whitespace().collect();
    if read.starts_with("room1.") || read.starts_with("room2.") {
        return Err("this is the ticket of a room, which only browsers can join, with paxoskv/webrtc".into());
    }
    let ticket = read.parse().map_err(|e: paxoskv::ticket::BadTicket| e.to_string())?;
    Ok(GivenTicket { ticket, exposed_file: file.filter(|file| secret::others_can_read(file)) })
}
