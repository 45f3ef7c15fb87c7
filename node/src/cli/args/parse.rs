//! How values of options are read.

use std::path::PathBuf;
use std::time::Duration;

use paxoskv::Secret;
use paxoskv::ticket::Ticket;
use tracing::warn;

use crate::cli::system::secret;

pub(super) fn sizes() -> clap::builder::RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(1..=i64::from(paxoskv::Seat::MAX))
}

pub(super) fn time(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|e| format!("{e}; expected a time like 500ms, 10s or 1m"))
}

pub(super) fn seconds(text: &str) -> Result<f64, String> {
    let seconds: f64 = text.trim_end_matches('s').parse().map_err(|_| "expected seconds, like 10 or 0.5")?;
    if (0.001..=1e6).contains(&seconds) { Ok(seconds) } else { Err("expected 0.001 to 1000000".into()) }
}

/// A ticket that was given, and perhaps to more people than it should.
#[derive(Clone, Debug)]
pub(crate) struct GivenTicket {
    pub(crate) ticket: Ticket,
    /// The file that it comes from, if other users can read that.
    pub(crate) open: Option<PathBuf>,
}

impl GivenTicket {
    /// The secret in the ticket. Warns if other users can read it.
    pub(crate) fn secret(&self) -> Option<Secret> {
        if let Some(file) = &self.open {
            warn!("the ticket in {} can be read by other users: chmod 600 prevents that", file.display());
        }
        Secret::new(self.ticket.secret.as_deref()?).ok()
    }
}

/// A ticket, or `@` and the name of a file with one.
pub(super) fn ticket(text: &str) -> Result<GivenTicket, String> {
    let file = text.strip_prefix('@').map(PathBuf::from);
    let read = match &file {
        Some(file) => {
            std::fs::read_to_string(file).map_err(|e| format!("cannot read it from the file: {e}"))?
        }
        None => text.to_owned(),
    };
    let ticket = read.parse().map_err(|e: paxoskv::ticket::BadTicket| e.to_string())?;
    Ok(GivenTicket { ticket, open: file.filter(|file| secret::others_can_read(file)) })
}
