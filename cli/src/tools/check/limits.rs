//! Reports the seats whose disk, memory, settings, links or certificate limit the cluster.

use paxoskv_core::Severity;

use super::stores::Client;
use super::{Finding, releases};

pub(super) async fn check(client: &Client<'_>, given: &[String]) -> Vec<(String, Finding)> {
    let Some(findings) = client.at(given, async |cluster| cluster.findings(client.limit).await.ok()).await
    else {
        return vec![("limits".to_owned(), Err("not checked, because no seat answered".to_owned()))];
    };
    if findings.is_empty() {
        let why = "not checked, because the seat has no cluster yet";
        return vec![("limits".to_owned(), Ok(why.to_owned()))];
    }
    let judge = |found: paxoskv_core::Finding| match found.severity {
        Severity::Background => None,
        Severity::Warning => Some((found.topic, Ok(format!("warning: {}", found.text)))),
        _ => Some((found.topic, Err(found.text))),
    };
    findings.into_iter().filter(|found| found.topic != releases::TOPIC).filter_map(judge).collect()
}
