//! Exit statuses and error messages.

use std::ffi::OsStr;
use std::io;

use paxoskv::codec::Escaped;
use paxoskv::json::ordered::{Json, object};
#[cfg(feature = "libp2p")]
use paxoskv::libp2p::SetupError;
use paxoskv::storage::StorageError;
use paxoskv::{Cluster, Error, StartError};

/// The prefixes of tickets and passes in lower case, each with the least length of its secret rest. A shorter rest is
/// part of a name, such as `room1.example.org`.
const CREDENTIALS: [(&str, usize); 4] = [("paxoskv:", 1), ("pass1.", 48), ("room1.", 48), ("room2.", 48)];

/// The error code for a port or store that another process has open.
pub(super) const IN_USE: &str = "InUse";

/// The exit status of the process. Scripts depend on these values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    Done = 0,
    Error = 1,
    Usage = 2,
    Absent = 3,
    Unavailable = 4,
    LeaseEnded = 5,
    /// The key does not have the expected version.
    Conflict = 6,
    /// The command exists but cannot be executed, as in a shell.
    CannotRun = 126,
    /// The command was not found, as in a shell.
    NoCommand = 127,
}

/// An error that ends a command.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    /// What happened, and what to do.
    pub(crate) message: String,
    /// The machine-readable error code, as in the libraries and the HTTP API.
    pub(crate) code: &'static str,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        let code = match exit {
            Exit::Usage => "InvalidArgument",
            Exit::Absent => "Absent",
            Exit::Unavailable => "Timeout",
            Exit::LeaseEnded => "LeaseEnded",
            Exit::Conflict => "Conflict",
            Exit::Done | Exit::Error | Exit::CannotRun | Exit::NoCommand => "Failed",
        };
        Self { exit, message: message.into(), code }
    }

    pub(crate) fn error(message: impl Into<String>) -> Self {
        Self::new(Exit::Error, message)
    }

    /// A well-formed request that the cluster's state does not allow. It has the libraries' code, but status 1.
    pub(crate) fn not_allowed(message: String) -> Self {
        Self { exit: Exit::Error, ..Self::new(Exit::Usage, message) }
    }

    pub(crate) fn absent(key: &str) -> Self {
        Self::new(Exit::Absent, format!("{key} has no value; set one with `put`"))
    }

    /// Converts a spawn error, with the exit status that a shell would use.
    pub(crate) fn cannot_run(program: &OsStr, error: &io::Error) -> Self {
        let exit = if error.kind() == io::ErrorKind::NotFound { Exit::NoCommand } else { Exit::CannotRun };
        Self::new(exit, format!("cannot run {}: {error}", program.to_string_lossy()))
    }

    /// Adds the seats whose disk or settings can cause this failure.
    pub(crate) async fn with_cause(self, cluster: &Cluster) -> Self {
        Self { message: cluster.explain_code(self.code, self.message).await, ..self }
    }

    /// Formats the line for standard error, or returns `None` if the status is success. Only JSON has `warnings`.
    pub(crate) fn line(&self, as_json: bool, warnings: &[String]) -> Option<String> {
        let kind = match self.exit {
            Exit::Done => return None,
            Exit::Absent => "absent",
            Exit::Conflict => "conflict",
            _ => "error",
        };
        let message = Escaped(&redact_credentials(&self.message)).to_string();
        if as_json {
            let mut line = object!({ "error": message, "code": self.code, "status": self.exit as i32 });
            if !warnings.is_empty() {
                line["warnings"] = Json::of(&warnings);
            }
            return Some(line.to_string());
        }
        Some(format!("{kind}: {message}"))
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let exit = match &error {
            Error::NoQuorum { .. } | Error::Timeout { .. } => Exit::Unavailable,
            Error::LeaseEnded => Exit::LeaseEnded,
            Error::TooLarge { .. } | Error::InvalidArgument { .. } | Error::Undecodable { .. } => Exit::Usage,
            _ => Exit::Error,
        };
        let message = match &error {
            Error::TooLarge { what, .. } if what == "key" || what == "value" => {
                format!("{error}; the limit is --max-{what} at the nodes, or here if that is not the default")
            }
            _ => error.to_string(),
        };
        Self { code: error.code(), ..Self::new(exit, message) }
    }
}

impl From<StartError> for Failure {
    fn from(error: StartError) -> Self {
        let needs_secret =
            |error: &StartError| Self::new(Exit::Usage, format!("{error} (use --secret-file FILE)"));
        match error {
            StartError::Cluster(error) => error.into(),
            #[cfg(feature = "libp2p")]
            StartError::Libp2p(SetupError::NeedsSecret(_)) => needs_secret(&error),
            #[cfg(feature = "libp2p")]
            StartError::Libp2p(SetupError::Address(_))
            | StartError::Announce { .. }
            | StartError::Relay { .. } => Self::new(Exit::Usage, error.to_string()),
            #[cfg(feature = "libp2p")]
            StartError::Libp2p(SetupError::InUse { .. }) => {
                Self::error(format!("{error} (--libp2p-listen MULTIADDR)"))
            }
            StartError::NeedsSecret { .. } => needs_secret(&error),
            StartError::Links(_) | StartError::Tls(_) | StartError::Join { .. } => {
                Self::new(Exit::Usage, error.to_string())
            }
            StartError::InUse { .. } => {
                Self { code: IN_USE, ..Self::error(format!("{error} (--listen HOST:PORT)")) }
            }
            StartError::Storage(StorageError::InUse(_)) => {
                Self { code: IN_USE, ..Self::error(error.to_string()) }
            }
            StartError::NoFolder => Self::error(format!("{error} (--data DIR or --memory)")),
            other => Self::error(other.to_string()),
        }
    }
}

/// Redacts every ticket and pass in `text`.
pub(super) fn redact_credentials(text: &str) -> String {
    CREDENTIALS.iter().fold(text.to_owned(), |text, (prefix, least)| redact(&text, prefix, *least))
}

fn redact(text: &str, prefix: &str, least: usize) -> String {
    let (mut shown, mut rest) = (String::new(), text);
    while let Some(start) = rest.to_ascii_lowercase().find(prefix) {
        let (before, after) = rest.split_at(start + prefix.len());
        shown += before;
        rest = after.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "-_.".contains(c));
        let token = &after[..after.len() - rest.len()];
        shown += if token.len() < least { token } else { "…" };
    }
    shown + rest
}

#[cfg(test)]
mod tests {
    use paxoskv::types::Subject;

    use super::*;

    #[test]
    fn maps_errors_to_exit_statuses() {
        let effect = paxoskv::Effect::Unknown;
        for (error, exit) in [
            (
                Error::NoQuorum {
                    connected: 1,
                    quorum: 2,
                    cluster_size: 3,
                    effect,
                    subject: Subject::default(),
                },
                Exit::Unavailable,
            ),
            (Error::timeout(effect), Exit::Unavailable),
            (Error::LeaseEnded, Exit::LeaseEnded),
            (Error::TooLarge { what: "key".into(), size: 2, limit: 1 }, Exit::Usage),
            (Error::invalid("no"), Exit::Usage),
            (Error::Closed, Exit::Error),
            (Error::Refused { why: "no".into() }, Exit::Error),
        ] {
            let failure = Failure::from(error.clone());
            assert_eq!((failure.exit, failure.code), (exit, error.code()), "{error}");
        }
    }

    #[test]
    fn redacts_tickets_and_passes() {
        assert_eq!(redact_credentials("a PAXOSKV:AB2, b"), "a PAXOSKV:…, b");
        let rest = "a-b_c.".repeat(10);
        assert_eq!(redact_credentials(&format!("'pass1.{rest}' room2.{rest}")), "'pass1.…' room2.…");
        for harmless in ["no PAXOSKV: ticket", "room1.example.org:7401", "pass1.txt"] {
            assert_eq!(redact_credentials(harmless), harmless);
        }
    }

    #[test]
    fn formats_one_line_of_text_or_json() {
        let failure = Failure::new(Exit::Absent, "\"k\"\nhas no value");
        assert_eq!(failure.line(false, &[]).as_deref(), Some(r#"absent: "k"\nhas no value"#));
        let json = r#"{"error":"\"k\"\\nhas no value","code":"Absent","status":3}"#;
        assert_eq!(failure.line(true, &[]).as_deref(), Some(json));
        assert_eq!(Failure::new(Exit::Done, "").line(true, &[]), None);
    }
}
