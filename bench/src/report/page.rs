//! The text and layout of `docs/benchmarks.md`.

use super::machine::Machine;
use super::setups::setups;
use super::{PLOTS, tables};
use crate::load::Op;
use crate::plan::Measured;

const HEAD: &str = "\
# Benchmarks

`cargo xtask bench` generates this page. The tables come from one run on one machine, except in sections that name
their own command. They are not updated for every change. Compare figures only within one run.

All servers and the load generator share that machine's CPUs, and talk over loopback. Throughput therefore mostly
reflects CPU cost per operation, and not what a system achieves on dedicated servers.

Each client waits for a response before its next request. Keys are 16 bytes and values 64. The systems take turns in
each of `--rounds` rounds, for `--seconds` each. A cell is the median of the rounds, with their range in brackets.
Short turns are noisy, so disregard differences where ranges overlap. A seat is a voting member's slot.
";

/// The page with all that was measured. `has_plots` says whether the plots were written, too.
pub(super) fn page(measured: &Measured, machine: &Machine, has_plots: bool) -> String {
    let mut page = HEAD.to_owned();
    page += &machine.provenance();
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
        &[tables::one_put(results), tables::processor(results), tables::floors(results)],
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
    if has_plots && !measured.plots.is_empty() {
        page +=
            "\n## Plots\n\nThroughput of puts, on a logarithmic scale. Bars show the range of the rounds.\n";
        for plot in &measured.plots {
            page += &format!("\n![Puts per second against {}]({PLOTS}/{}.svg)\n", plot.axis, plot.file);
        }
    }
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
Time from `kill -9` of a key's holder until a waiting client has the key. The PaxosKV holder is a seat with default
timeouts. The others are clients with the shortest lease that default servers grant: 2 s for etcd, 4 s for ZooKeeper.

This case favours PaxosKV, which sees the connection close while the others wait for the lease to expire. A holder that
goes silent must first reach `peer_timeout`. In a separate manual test (SIGSTOP to a lock's holder, three runs,
unoptimised build), failover took 4.5 s.";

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
    fn what_is_missing_and_what_went_wrong_is_on_the_page() {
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
        let machine = Machine { facts: vec!["2 cores".into()], day: "2025-12-31".into() };
        let page = page(&measured, &machine, false);
        for text in ["* etcd: etcd is not installed", "1,805", "2 calls failed: no quorum", "* 2 cores"] {
            assert!(page.contains(text), "{text} is missing in {page}");
        }
        for text in ["## Get throughput", "## Plots", "## Failover"] {
            assert!(!page.contains(text), "{text} is in {page}");
        }
    }
}
