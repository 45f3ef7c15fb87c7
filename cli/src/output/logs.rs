//! Writes logs and errors to standard error, or above the shell's prompt.
//!
//! Control characters are escaped here, so that no name can forge a line or control the terminal. Only [`print()`] and
//! [`print_now`] keep line breaks, so their callers escape any names.

use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use paxoskv::codec::{Escaped, Quoted};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::format::{DefaultFields, FormatFields, Writer};
use tracing_subscriber::prelude::*;

use super::lines::Lines;
use super::printable;
use crate::args::LogFormat;
use crate::failure::{Exit, Failure};
use crate::system::warnings;

/// The queue for printing above the prompt, while there is one.
static PROMPT: Mutex<Option<Arc<Lines>>> = Mutex::new(None);

/// Whether failures are reported as JSON.
static JSON: AtomicBool = AtomicBool::new(false);

const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Installs the log subscriber. The filter is `filter`, or else `RUST_LOG`, or else `default`.
pub(crate) fn init(filter: Option<&str>, default: &str, format: LogFormat) -> Result<(), Failure> {
    let filter = filter.filter(|filter| !filter.is_empty());
    let from_environment = std::env::var("RUST_LOG").ok().map(|filter| filter.trim().to_owned());
    let from_environment = from_environment.filter(|filter| !filter.is_empty());
    let source = if filter.is_some() { "--log" } else { "RUST_LOG" };
    let filter = filter.map(str::to_owned).or(from_environment).unwrap_or_else(|| default.to_owned());
    let mut parsed: Targets = filter.parse().map_err(|e| {
        Failure::new(
            Exit::Usage,
            format!(
                "{source}: {} is not a valid log filter ({e}); try info or paxoskv=debug",
                Quoted(&filter)
            ),
        )
    })?;
    // A filter that names only other modules, perhaps for another program, must not hide warnings about the input.
    if parsed.default_level().is_none()
        && !parsed.iter().any(|(target, _)| warnings::TARGET.starts_with(target))
    {
        parsed = parsed.with_target(warnings::TARGET, LevelFilter::WARN);
    }
    let log = tracing_subscriber::fmt::layer().with_target(false);
    let variable = |name| std::env::var(name).unwrap_or_default();
    let coloured = io::stderr().is_terminal() && has_colours(&variable("NO_COLOR"), &variable("TERM"));
    let log = log.with_ansi(coloured).with_writer(move || Output(format));
    let log = match format {
        LogFormat::Text => log.fmt_fields(EscapedFields).boxed(),
        LogFormat::Json => log.json().flatten_event(true).boxed(),
    };
    tracing_subscriber::registry().with(log.with_filter(parsed)).init();
    Ok(())
}

/// Whether to use colours, given the values of `NO_COLOR` and `TERM`.
fn has_colours(no_color: &str, term: &str) -> bool {
    no_color.is_empty() && term != "dumb"
}

/// Redirects lines to the prompt's printer, or back to standard error if it is `None`.
pub(crate) fn set_prompt(printer: Option<Arc<Lines>>) {
    let before = std::mem::replace(&mut *PROMPT.lock().unwrap_or_else(PoisonError::into_inner), printer);
    if let Some(before) = before {
        before.close();
    }
}

/// Queues newline-terminated lines without blocking. They appear above the prompt if there is one.
pub(crate) fn print(lines: String) {
    queue(printable(&lines));
}

fn queue(lines: String) {
    let prompt = PROMPT.lock().unwrap_or_else(PoisonError::into_inner);
    let left = match &*prompt {
        Some(printer) => printer.push(lines).err(),
        None => Some(lines),
    };
    if let Some(lines) = left {
        to_standard_error(lines);
    }
}

/// Sets whether failures are reported as JSON or as text.
pub(crate) fn report_as_json(as_json: bool) {
    JSON.store(as_json, Ordering::Relaxed);
}

/// Prints a failure, unless its status is success, and returns the exit status.
pub(crate) fn report(failure: &Failure) -> i32 {
    if failure.exit != Exit::Done
        && let Some(line) = failure.line(JSON.load(Ordering::Relaxed), &warnings::take())
    {
        print_now(&Escaped(&line).to_string());
    }
    failure.exit as i32
}

/// Prints the warnings that were held back for a failure in JSON.
pub(crate) fn report_warnings() {
    let warnings = warnings::take();
    if !warnings.is_empty() {
        print_now(&serde_json::json!({ "warnings": warnings }).to_string());
    }
}

/// Prints a line to standard error, bypassing the prompt, and flushes it.
pub(crate) fn print_now(line: &str) {
    to_standard_error(printable(line) + "\n");
    flush();
}

/// The queue for standard error. Its thread starts with the first line.
static LINES: OnceLock<Option<Arc<Lines>>> = OnceLock::new();

/// Waits up to [`FLUSH_TIMEOUT`] for queued lines to reach standard error.
pub(crate) fn flush() {
    if let Some(Some(lines)) = LINES.get() {
        lines.flush(FLUSH_TIMEOUT);
    }
}

fn to_standard_error(lines: String) {
    match standard_error() {
        Some(thread) => drop(thread.push(lines)),
        None => write(lines),
    }
}

/// The queue for standard error, or `None` if its thread could not be spawned.
fn standard_error() -> Option<&'static Lines> {
    let start = || {
        let write = |lines| {
            write(lines);
            Ok(())
        };
        Lines::start(write).ok()
    };
    LINES.get_or_init(start).as_deref()
}

fn write(lines: String) {
    // If standard error is closed, there is no place to report that.
    io::stderr().write_all(lines.as_bytes()).ok();
}

/// Formats the fields of a text event or span. The rest of the line may have colours, so it cannot be escaped.
struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        write!(writer, "{}", Escaped(&text))
    }
}

/// The subscriber's writer. Each write is one complete event.
struct Output(LogFormat);

impl Write for Output {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let line = String::from_utf8_lossy(event);
        queue(match self.0 {
            LogFormat::Text => line.into_owned(),
            // JSON escapes only the control characters below U+0020.
            LogFormat::Json => printable(&line),
        });
        Ok(event.len())
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_color_and_dumb_terminal_disable_colours() {
        assert!(has_colours("", "xterm"));
        assert!(!has_colours("1", "xterm"));
        assert!(!has_colours("", "dumb"));
    }
}
