//! The metrics, from a running node. It has a certificate and a link to another seat, because some metrics need those.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::text::{paragraph, spans, table};
use crate::certificate::self_signed;
use crate::run::{command, output};
use crate::tools::CURL;

const INTRODUCTION: &str = "[Monitoring](../operations/monitoring.md) explains how to collect them, which to watch, \
    and which of them `paxoskv/node` lacks. Only a node with a certificate has those of the certificate.";

/// The metrics that appear only after a link is up, and after a request.
const LATE: [&str; 2] = ["\npaxoskv_link_relayed{", "\npaxoskv_http_requests_total{"];

const ATTEMPTS: usize = 600;
const PAUSE: Duration = Duration::from_millis(100);

pub(super) fn page(program: &Path) -> Result<String, String> {
    Ok(paragraph(INTRODUCTION) + &table(["Metric", "Type", "Labels", "Meaning"], rows(&scrape(program)?)))
}

fn rows(text: &str) -> BTreeSet<[String; 4]> {
    let families = text.split("# HELP ").filter_map(|family| {
        let (name, help) = family.lines().next()?.split_once(' ')?;
        let kind = family.lines().find_map(|line| line.strip_prefix("# TYPE ")?.rsplit(' ').next())?;
        let series = family.lines().skip(1).find(|line| !line.starts_with('#')).unwrap_or_default();
        let labels = series.split('"').filter_map(|part| part.strip_suffix('=')?.rsplit(['{', ',']).next());
        let name = format!("`{name}{}`", if kind == "counter" { "_total" } else { "" });
        Some([name, kind.to_owned(), spans(labels), help.trim_end_matches('.').to_owned()])
    });
    families.collect()
}

fn scrape(program: &Path) -> Result<String, String> {
    let directory = tempfile::tempdir().map_err(|error| error.to_string())?;
    let (chain, key) = self_signed(directory.path(), &["127.0.0.1".to_owned()])?;
    let seat = |number: &str| {
        let mut node = super::paxoskv(program);
        node.args(["node", number, "--cluster-size=2", "--memory", "--listen=127.0.0.1:0"]);
        node.arg("--tls-cert").arg(&chain).arg("--tls-key").arg(&key);
        node
    };
    // Without an address to join, the first node would dial whatever runs on the default ports.
    let silent = TcpListener::bind("127.0.0.1:0").map_err(|error| error.to_string())?;
    let nowhere = silent.local_addr().map_err(|error| error.to_string())?.to_string();
    let (_first, address) = Node::start(seat("1").args(["--join", &nowhere]))?;
    let _second = Node::start(seat("2").args(["--join", &address]))?;
    let mut curl = command(CURL.need()?);
    curl.args(["--silent", "--fail", "--max-time", "10", "--noproxy", "*", "--cacert"]).arg(&chain);
    curl.arg(format!("https://{address}/metrics"));
    for _ in 0..ATTEMPTS {
        match output(&mut curl) {
            Some(text) if LATE.iter().all(|name| text.contains(name)) => return Ok(text),
            _ => std::thread::sleep(PAUSE),
        }
    }
    Err(format!("the node at {address} did not report all metrics"))
}

/// A process that is killed when this is dropped.
struct Node(Child);

impl Node {
    /// Also returns the address that the node logs.
    fn start(node: &mut Command) -> Result<(Self, String), String> {
        let child = node.stdin(Stdio::null()).stderr(Stdio::piped()).spawn();
        let mut node = Self(child.map_err(|error| format!("cannot start a node: {error}"))?);
        let mut log = String::new();
        for line in node.0.stderr.iter_mut().flat_map(|log| BufReader::new(log).lines().map_while(Result::ok))
        {
            log = line;
            if log.contains("listening on ") {
                break;
            }
        }
        let port = log
            .split_once("127.0.0.1:")
            .and_then(|(_, rest)| rest.split([',', ' ']).next()?.parse::<u16>().ok());
        Ok((node, format!("127.0.0.1:{}", port.ok_or(format!("a node did not start: {log}"))?)))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_type_and_the_labels() {
        let text = "# HELP a Some text.\n# TYPE a counter\na_total{x=\"1\",y=\"/{key}\"} 2\n# EOF\n";
        assert_eq!(Vec::from_iter(rows(text)), [["`a_total`", "counter", "`x`, `y`", "Some text"]]);
    }
}
