//! Parsers for option values.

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
            // Client commands hide most warnings, but show those of this target.
            let file = file.display();
            warn!(
                target: "paxoskv::cli::system::secret",
                "the ticket in {file} is readable by other users; run chmod 600 on it"
            );
        }
        Secret::new(self.ticket.secret.as_deref()?).ok()
    }
}

/// Parses a ticket, or reads one from `@FILE`.
pub(super) fn ticket(text: &str) -> Result<GivenTicket, String> {
    let file = text.strip_prefix('@').map(PathBuf::from);
    let read = match &file {
        Some(file) => {
            std::fs::read_to_string(file).map_err(|e| format!("cannot read the ticket file: {e}"))?
        }
        None => text.to_owned(),
    };
    let ticket = read.parse().map_err(|e: paxoskv::ticket::BadTicket| e.to_string())?;
    Ok(GivenTicket { ticket, exposed_file: file.filter(|file| secret::others_can_read(file)) })
}
