//! The label of a session that was opened over HTTP, from which any node can tell who may use the session.

use paxoskv_core::recipes::delegated::session_info;
use paxoskv_core::{Cluster, SessionId};
use serde::{Deserialize, Serialize};

use crate::http::Deadline;
use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::pass::Pass;

/// The scope of the opening request's pass, without its signature. Labels are stored and read by other releases, so
/// only optional fields may be added.
#[derive(Serialize, Deserialize)]
pub(super) struct Label {
    /// What the request asked for: `session`, `lock` or `election`. As the first field, it states
    /// [`LossNotice::BySession`](paxoskv_core::recipes::delegated::LossNotice).
    http: String,
    bucket: String,
    prefixes: Vec<String>,
}

impl Label {
    pub(super) fn new(kind: &str, rights: &Rights) -> Self {
        let Pass { bucket, prefixes, .. } = rights.owner();
        Self { http: kind.into(), bucket, prefixes }
    }
}

/// Checks that the request may use a TTL session, and fails with `ended` if the check finds no such session.
///
/// A session that was not opened over HTTP needs an unrestricted pass.
pub(super) async fn authorise(
    cluster: &Cluster,
    id: SessionId,
    rights: &Rights,
    deadline: Deadline,
    ended: fn() -> Problem,
) -> Result<(), Problem> {
    if rights.require(Need::SessionOf(&Pass::full())).is_ok() {
        return Ok(());
    }
    let info = session_info(cluster, id, deadline.left()).await?.ok_or_else(ended)?;
    let owner = match info.label.and_then(|label| label.decode().ok()) {
        Some(Label { bucket, prefixes, .. }) => Pass { bucket, prefixes, ..Pass::full() },
        None => Pass::full(),
    };
    rights.require(Need::SessionOf(&owner))
}

#[cfg(test)]
mod tests {
    use paxoskv_core::Value;
    use paxoskv_core::recipes::delegated::LossNotice;

    use super::Label;

    #[test]
    fn makes_a_thief_end_the_session() {
        let label = Label { http: "lock".into(), bucket: String::new(), prefixes: Vec::new() };
        assert_eq!(LossNotice::of_label(&Value::new(&label).unwrap()), LossNotice::BySession);
    }
}
