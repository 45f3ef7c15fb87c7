//! Formats results and writes them to standard output.
//!
//! | Module | Purpose |
//! |---|---|
//! | `logs` | Logs and errors on standard error |
//! | `lines` | A line queue that never blocks on its reader |
//! | `spool` | Long results, which wait for a slow reader |

pub(super) mod lines;
pub(super) mod logs;
pub(super) mod spool;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};

use bytesize::ByteSize;
use paxoskv::admin::{SavedKey, SeatRelease, SeatStatus, Status, Usage};
use paxoskv::codec::Escaped;
use paxoskv::json;
use paxoskv::json::ordered::{Json, object, objects};
use paxoskv::types::{Expiry, SessionId};
use paxoskv::{Chosen, Found};
use paxoskv_core::Health;

use super::args::CallArgs;
use super::failure::{Exit, Failure};

/// Prints one line. If the pipe is closed, as in `paxoskv keys | head`, returns a failure with status 0, which ends the
/// command silently.
///
/// A value stays exact, unless it goes to a terminal. Callers escape names.
pub(crate) fn line(text: &str) -> Result<(), Failure> {
    let line = format!("{text}\n");
    let line = if io::stdout().is_terminal() { printable(&line) } else { line };
    bytes(line.as_bytes())
}

/// Escapes the control characters of `text`, except for line breaks and tabs.
fn printable(text: &str) -> String {
    let escape = |piece: &str| {
        let (content, layout) = piece.split_at(piece.trim_end_matches(['\n', '\t']).len());
        format!("{}{layout}", Escaped(content))
    };
    text.split_inclusive(['\n', '\t']).map(escape).collect()
}

/// Prints the raw bytes or text of a value, without a newline.
pub(crate) fn content(cbor: &[u8]) -> Result<(), Failure> {
    let content = json::content(cbor);
    let message = "the value is neither bytes nor text, so it cannot be printed raw; omit --raw";
    bytes(&content.ok_or_else(|| Failure::error(message))?)
}

/// Like [`line()`], without a newline or any escaping.
pub(crate) fn bytes(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    out.write_all(bytes).and_then(|()| out.flush()).map_err(failed)
}

/// Converts an error of standard output.
pub(crate) fn failed(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::BrokenPipe => Failure::new(Exit::Done, "standard output is closed"),
        _ => Failure::error(format!("cannot write to standard output: {error}")),
    }
}

/// Prints one line on a blocking thread, so that a slow reader cannot prevent cancellation.
pub(crate) async fn line_async(text: String) -> Result<(), Failure> {
    let printing = tokio::task::spawn_blocking(move || line(&text));
    printing.await.unwrap_or_else(|e| Err(Failure::error(format!("cannot write to standard output: {e}"))))
}

/// How to print a key's value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Style {
    Plain,
    /// `G.R VALUE`, so that a script gets both from one read.
    Versioned,
    Json,
}

impl Style {
    pub(crate) fn new(call: &CallArgs, show_version: bool) -> Self {
        match (call.json, show_version) {
            (true, _) => Self::Json,
            (_, true) => Self::Versioned,
            _ => Self::Plain,
        }
    }
}

/// The result of a write.
pub(crate) fn chosen(chosen: &Chosen, style: Style) -> String {
    match style {
        Style::Json => objects::chosen(chosen).to_string(),
        Style::Plain | Style::Versioned => found(chosen.found(), style),
    }
}

/// The value that a get found, and its time limits.
pub(crate) fn with_expiry(entry: &Found, expiry: Expiry, style: Style) -> String {
    if matches!(style, Style::Json) {
        let mut object = objects::found(entry);
        objects::add_expiry(&mut object, expiry);
        return object.to_string();
    }
    let deadline = expiry.deadline.map(|at| format!("expires {}", objects::timestamp(at)));
    let ttl = expiry.ttl.map(|ttl| format!("ttl {}", humantime::format_duration(ttl)));
    let limits = deadline.into_iter().chain(ttl).reduce(|deadline, ttl| format!("{deadline}, {ttl}"));
    format!("{}\n{}", limits.as_deref().unwrap_or("no expiry"), found(entry, style))
}

/// The value that a get found.
pub(crate) fn found(found: &Found, style: Style) -> String {
    match style {
        Style::Plain => json::display(found.cbor()),
        Style::Versioned => format!("{} {}", found.version(), json::display(found.cbor())),
        Style::Json => objects::found(found).to_string(),
    }
}

/// The default value of a get; it has no generation.
pub(crate) fn default(cbor: &[u8], as_json: bool) -> String {
    if !as_json {
        return json::display(cbor);
    }
    object!({ "value": Json::from_cbor(cbor), "generation": Json::Null }).to_string()
}

/// A key in a backup.
pub(crate) fn saved(saved: &SavedKey, as_json: bool) -> String {
    if !as_json {
        return json::display_key(saved.id.key());
    }
    let value = saved.entry.as_ref().map(|entry| Json::from_cbor(entry.value.cbor()));
    let (key, generation) = (Json::from_cbor(saved.id.key()), saved.generation.0);
    let mut object = object!({ "bucket": Json::of(&saved.id.bucket()), "key": key, "value": value, "generation": generation });
    if let Some(entry) = saved.entry.as_ref().filter(|entry| entry.is_mutable()) {
        object["revision"] = entry.revision().into();
    }
    object.to_string()
}

/// A session ID.
pub(crate) fn session(id: SessionId, as_json: bool) -> String {
    if as_json { object!({ "session": id.to_string() }).to_string() } else { id.to_string() }
}

/// What `status` adds to the status, as far as the seats report it.
pub(crate) struct Details {
    pub(crate) vacant: u64,
    pub(crate) usage: Option<Usage>,
    pub(crate) health: Option<Health>,
    pub(crate) releases: Vec<SeatRelease>,
    pub(crate) warnings: Vec<String>,
}

/// The state of the cluster.
pub(crate) fn status(status: &Status, details: &Details, as_json: bool) -> String {
    let &Details { vacant, usage, ref health, ref releases, ref warnings } = details;
    let health = health.as_ref();
    if as_json {
        let mut object = objects::status_with_usage(status, usage);
        object["vacant_keys"] = vacant.into();
        health.inspect(|health| objects::add_health(&mut object, health));
        objects::add_versions(&mut object, status, releases);
        objects::add_warnings(&mut object, warnings);
        return object.to_string();
    }
    let Status { cluster, epoch, observers, seats, .. } = status;
    let cluster = Escaped(cluster);
    let mut text = format!("{status} of cluster {cluster}, epoch {}, observers: {observers}", epoch.0);
    if let Some(usage) = usage {
        text += &format!(", store: {} of {}", ByteSize(usage.store_bytes), ByteSize(usage.quota_bytes));
    }
    if vacant > 0 {
        text += &format!(", vacant keys: {vacant}");
    }
    // Scripts match the lines of a healthy cluster's seats exactly, so a common release goes in the first line.
    let versions: BTreeSet<&str> = releases.iter().filter_map(|seat| seat.version.as_deref()).collect();
    let is_mixed = versions.len() > 1;
    if let Some(version) = versions.first().filter(|_| !is_mixed) {
        text += &format!(", release: {}", Escaped(version));
    }
    for seat in seats {
        let state = Json::of(&seat.state);
        text += &format!("\n{}  {}", seat.seat, state.as_str().unwrap_or_default());
        if let Some(health) = health.filter(|_| seat.state != paxoskv::admin::SeatState::Waiting) {
            text += &problems(seat, health);
        }
        if let Some(version) = objects::version_of(seat, releases).filter(|_| is_mixed) {
            text += &format!("  release {}", Escaped(version));
        }
    }
    for warning in warnings {
        text += &format!("\nwarning: {}", Escaped(warning));
    }
    text
}

/// What the answering seat knows to be wrong with a seat.
fn problems(&SeatStatus { seat, .. }: &SeatStatus, health: &Health) -> String {
    let vote = match health.not_voting.contains(&seat) {
        _ if health.is_stalled && health.seat == seat => "  cannot vote: its disk is stalled",
        true => "  cannot vote",
        false => "",
    };
    match health.comparisons.iter().any(|other| other.seat == seat && other.differing > 0) {
        true => format!("{vote}  differs from {}: run `paxoskv check`", health.seat),
        false => vote.to_owned(),
    }
}

/// A seat with its store, the epoch in which the store took it, and its catch-up progress.
pub(crate) fn seat(seat: &SeatStatus, releases: &[SeatRelease], as_json: bool) -> String {
    let version = objects::version_of(seat, releases);
    let mut line = Json::of(seat);
    let store = seat.store.map(|store| store.to_string());
    if as_json {
        (line["store"], line["since"], line["copied"]) =
            (Json::of(&store), Json::of(&seat.since), Json::of(&seat.copied));
        line["version"] = Json::of(&version);
        return line.to_string();
    }
    let mut text = format!("{}  {}", seat.seat, line["state"].as_str().unwrap_or_default());
    if let Some(store) = store {
        text += &format!("  {store}");
    }
    if let Some(since) = seat.since {
        text += &format!("  since epoch {}", since.0);
    }
    if let Some(percent) = seat.copied.filter(|percent| *percent < 100) {
        text += &format!("  copied {percent} %");
    }
    if let Some(version) = version {
        text += &format!("  release {}", Escaped(version));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printable_text_keeps_only_its_layout() {
        assert_eq!(printable("a\tb\r\n\n\x1b[2J\u{9b}"), "a\tb\\r\n\n\\u001b[2J\\u009b");
    }
}
