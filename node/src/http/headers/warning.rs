//! Warnings about input that a request was not refused for, but that had no effect or was adjusted.

use std::cell::RefCell;
use std::fmt::{Debug, Display};

use axum::http::{HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};

/// Each line is a quoted string that starts with the name of the input.
const WARNING: HeaderName = HeaderName::from_static("paxoskv-warning");

/// Limits on the number of warnings and the characters in each. By default, nginx rejects over 4 KiB of headers.
const MOST: usize = 12;
const LONGEST: usize = 200;

tokio::task_local! {
    static WARNINGS: RefCell<Vec<HeaderValue>>;
}

/// Adds a warning to the response of the current request, unless it is a repeat or the response has started.
pub(in crate::http) fn warn(name: &str, what: impl Display) {
    let printable = |c| match c {
        '"' => '\'',
        ' '..='~' if c != '\\' => c,
        _ => '?',
    };
    let text: String = format!("{name:.40}: {what}").chars().take(LONGEST).map(printable).collect();
    if let Ok(line) = HeaderValue::try_from(format!("\"{text}\"")) {
        add(line);
    }
}

/// Runs part of a request outside its task, and returns the warnings to [`add`].
pub(in crate::http) fn capture<T>(work: impl FnOnce() -> T) -> (T, Vec<HeaderValue>) {
    WARNINGS.sync_scope(RefCell::default(), || (work(), WARNINGS.with(RefCell::take)))
}

pub(in crate::http) fn add(line: HeaderValue) {
    let add = |lines: &RefCell<Vec<HeaderValue>>| {
        let mut lines = lines.borrow_mut();
        match lines.len() {
            _ if lines.contains(&line) => {}
            ..MOST => lines.push(line),
            MOST => lines.push(HeaderValue::from_static("\"request: further warnings are omitted\"")),
            _ => {}
        }
    };
    WARNINGS.try_with(add).ok();
}

/// Brings the parameter `name` into its range, with a warning if that changes it.
pub(in crate::http) fn clamp<T: Ord + Debug>(name: &str, value: T, least: T, most: T) -> T {
    if value < least {
        warn(name, format_args!("raised to the minimum of {least:?}"));
    } else if value > most {
        warn(name, format_args!("lowered to the maximum of {most:?}"));
    }
    value.clamp(least, most)
}

/// Serves a request and attaches its warnings.
pub(in crate::http) async fn collect(handle: impl Future<Output = impl IntoResponse>) -> Response {
    let serve = async {
        let mut response = handle.await.into_response();
        for line in WARNINGS.with(RefCell::take) {
            response.headers_mut().append(WARNING, line);
        }
        response
    };
    WARNINGS.scope(RefCell::default(), serve).await
}
