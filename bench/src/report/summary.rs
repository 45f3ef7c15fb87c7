//! The printed report of the benchmarks that are not on the page.

use super::setups::setups;
use super::tables;
use crate::load::Op;
use crate::plan::Measured;

pub(super) fn summary(measured: &Measured) -> String {
    let mut page = "\nA cell is the median of the rounds, with their range in brackets.\n".to_owned();
    if !measured.missing.is_empty() {
        page += "\nThese systems could not be started:\n\n";
        measured.missing.iter().for_each(|(name, why)| page += &format!("* {}: {why}\n", name.title()));
    }
    let results = &measured.results;
    section(&mut page, "Put throughput", PUTS, &[tables::rates(results, Op::Put, "puts/s")]);
    section(
        &mut page,
        "Put latency and CPU time",
        ONE_PUT,
        &[tables::one_put(results), tables::cpu_time(results), tables::floors(results)],
    );
    section(
        &mut page,
        "Get throughput",
        GETS,
        &[
            tables::rates(results, Op::GetAbsent, "gets/s, absent keys"),
            tables::rates(results, Op::GetLeased, "gets/s, leased keys"),
            tables::network_gets(results),
            tables::cached_gets(results),
        ],
    );
    section(&mut page, "Log writes", BATCHES, &[tables::batches(&measured.batches)]);
    section(&mut page, "Failover", FAILOVER, &[tables::failovers(&measured.failovers)]);
    section(&mut page, "Stored keys", STORED, &[tables::stored(&measured.stored)]);
    page += &setup(measured);
    let faults: Vec<&String> =
        [&results.faults, &measured.batches.faults, &measured.failovers.faults, &measured.faults]
            .into_iter()
            .flatten()
            .collect();
    if !faults.is_empty() {
        page += "\n## Errors\n\n";
        faults.iter().for_each(|fault| page += &format!("* {fault}\n"));
    }
    page
}

const PUTS: &str = "\
Each put writes a new key. The systems differ in [durability](#system-configurations). *At home* means that the client
runs in the key's home seat, and *elsewhere* in another seat.";

const ONE_PUT: &str = "\
The rows from TCP echo onwards are baselines for this machine. Server CPU time is the sum over all servers. Ratios
compare turns of the same round.";

const GETS: &str = "\
*Absent* keys have no value, and *leased* keys are attached to a client's session. PaxosKV reads both from a quorum.
Gets are linearizable, except with NATS.

*Permanent* keys never change, so a PaxosKV client caches them. The 1,000 keys of this test fit in that cache. Those
figures measure a local lookup, and are not comparable with the other systems' network reads.";

const BATCHES: &str = "\
Time to write and sync a batch of 120-byte votes, in PaxosKV's log and in two embedded databases.";

const FAILOVER: &str = "\
Time from a signal to a key's holder until a waiting client has the key. PaxosKV has its default timeouts. The others
have the shortest lease that default servers grant: 2 s for etcd, 4 s for ZooKeeper.";

const STORED: &str = "\
Memory and disk use of one node in a three-node cluster, and its restart time after being killed. *Rewritten* excludes
the log's obsolete records and preallocated space. Figures without a range were measured once.";

/// Adds a section, if any of its tables has rows.
fn section(page: &mut String, title: &str, text: &str, tables: &[String]) {
    let tables: Vec<&String> = tables.iter().filter(|table| !table.is_empty()).collect();
    if !tables.is_empty() {
        *page += &format!("\n## {title}\n\n{text}\n");
        tables.iter().for_each(|table| *page += &format!("\n{table}"));
    }
}

fn setup(measured: &Measured) -> String {
    let setups = setups(&measured.results.all_names());
    if setups.is_empty() {
        return String::new();
    }
    let mut text = "\n## System configurations\n".to_owned();
    for setup in setups {
        text += &format!(
            "\n**{} {}**\n\n* Servers: {}.\n* Durability: {}.\n* Clients: {}.\n",
            setup.title, setup.version, setup.servers, setup.durable, setup.client
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{Figures, Workload};
    use crate::systems::Name;

    #[test]
    fn reports_missing_systems_and_errors() {
        let mut measured = Measured::default();
        measured.missing.push((Name::Etcd, "etcd is not installed".into()));
        let figures = Figures {
            count: 10,
            per_second: 1805.0,
            errors: 2,
            error: Some("no quorum".into()),
            ..Figures::default()
        };
        measured.results.add(Workload::new(Op::Put, 16), Name::Ws, Ok(figures));
        let page = summary(&measured);
        for text in ["* etcd: etcd is not installed", "1,805", "2 calls failed: no quorum"] {
            assert!(page.contains(text), "{text} is missing in {page}");
        }
        for text in ["## Get throughput", "## Failover"] {
            assert!(!page.contains(text), "{text} is in {page}");
        }
    }
}
