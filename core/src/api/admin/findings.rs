//! The seats that limit the cluster, as warnings and as explanations of errors.

use std::time::Duration;

use crate::api::Cluster;
use crate::api::call::{Caller, Limit};
use crate::driver::Command;
use crate::types::{Error, Finding, Severity};
use crate::wire::Report;

/// How long an explanation may delay an error.
const EXPLAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The same for errors that usually have other causes, such as seats that do not answer.
const BRIEF_TIMEOUT: Duration = Duration::from_millis(200);

impl Cluster {
    /// Returns what one seat knows about seats whose disk, memory or settings limit the cluster, and about links
    /// between seats that are relayed or missing.
    ///
    /// # Errors
    /// Like [`vacant_keys`](Self::vacant_keys).
    pub async fn warnings(&self) -> Result<Vec<String>, Error> {
        let findings = self.findings(Duration::MAX).await?.into_iter();
        Ok(findings.filter(|found| found.severity > Severity::Background).map(|found| found.text).collect())
    }

    /// Returns an error's message, followed by any seats whose disk, memory or settings can cause it, and the remedy.
    /// This asks a seat, for at most a second.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn example(cluster: paxoskv_core::Cluster) {
    /// if let Err(error) = cluster.put("key", "value").await {
    ///     eprintln!("{}", cluster.explain(&error).await);
    /// }
    /// # }
    /// ```
    pub async fn explain(&self, error: &Error) -> String {
        self.explain_code(error.code(), error.to_string()).await
    }

    /// Like [`explain`](Self::explain), for an error that has been converted. This is not a stable API.
    #[doc(hidden)]
    pub async fn explain_code(&self, code: &str, mut message: String) -> String {
        let timeout = match code {
            "StoreFull" => EXPLAIN_TIMEOUT,
            "TooLarge" | "LeaseEnded" | "Timeout" => BRIEF_TIMEOUT,
            "Overloaded" if self.counters().is_stalled => {
                return "overloaded: this node's disk is stalled; use another node".into();
            }
            _ => return message,
        };
        for found in self.findings(timeout).await.unwrap_or_default() {
            if found.causes.as_deref() == Some(code) && !message.contains(&found.text) {
                message += "; ";
                message += &found.text;
            }
        }
        message
    }

    /// Returns one seat's findings. This is not a stable API.
    #[doc(hidden)]
    pub async fn findings(&self, timeout: Duration) -> Result<Vec<Finding>, Error> {
        let caller = Caller { limit: Limit::Within(timeout), ..self.caller() };
        caller.begin().report(Report::Findings).await
    }

    /// Replaces the problems of this seat's host, which all seats then report. This is not a stable API.
    #[doc(hidden)]
    pub fn report_problems(&self, problems: Vec<String>) {
        self.shared.send(Command::Problems(problems)).ok();
    }
}
