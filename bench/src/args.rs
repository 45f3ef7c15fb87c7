//! The command line.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::load::Work;
use crate::part::Part;
use crate::parts::{Errand, Rounds};
use crate::systems::Name;

/// Benchmark PaxosKV and other systems on this machine.
#[derive(Parser, Debug)]
#[command(
    name = "cargo xtask bench",
    max_term_width = 100,
    after_help = "\
Without a command, this measures all --parts, saves their results in bench/results, and generates \
docs/benchmarks.md. That takes about two hours. The other benchmarks only print their results; `soak`, \
`names` and `revisions` check for leaks. Missing systems are installed with apt-get.\n\n\
`cargo xtask bench browser` measures tabs of real headless browsers, and `cargo xtask bench instances` \
compares `paxoskv/node` with redlock (in one small round with `--short`)."
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) options: Options,
}

#[derive(Subcommand, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Generate docs/benchmarks.md from the saved results, without measuring
    Page,
    /// Puts, locks and memory during a backup, a restart, a replacement and a compaction
    Maintenance {
        /// Number of keys [default: 300,000 and 3 million]
        #[arg(value_parser = clap::value_parser!(u64).range(30_000..))]
        keys: Option<u64>,
    },
    /// Memory and disk use with many short-lived clients, and one seat down for half of the run
    Clients {
        /// Number of clients
        #[arg(default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(1000..))]
        clients: u64,
        /// What each client does
        #[arg(long, value_enum, default_value = "mixed")]
        errand: Errand,
    },
    /// Measure one part of the page in this process
    #[command(hide = true)]
    Part { part: Part, directory: PathBuf },
    /// Attach keys to sessions that expire, and check for leaks
    Soak {
        /// Number of keys
        #[arg(default_value_t = 1_000_000)]
        keys: u64,
    },
    /// Attach distinct keys to sessions that expire, and check that they are compacted
    Names {
        /// Number of keys
        #[arg(default_value_t = 2_000_000)]
        keys: u64,
    },
    #[command(flatten)]
    Mutable(Mutable),
    /// Hold a key of another system until this process is killed
    #[cfg(feature = "others")]
    #[command(hide = true)]
    Hold { system: Name, key: String, addresses: Vec<String> },
}

/// Benchmarks of mutable keys and sessions.
#[derive(Subcommand, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mutable {
    /// Busy keys, locks and watches
    Contention {
        /// Measure only this
        work: Option<Work>,
        /// Measure only these of home, ws, separate, http, etcd and zookeeper
        #[arg(long, value_name = "NAME", value_delimiter = ',', hide_possible_values = true)]
        only: Vec<Name>,
    },
    /// Memory and disk use over many swaps of 1,000 keys
    Revisions {
        /// Number of swaps, rounded up to a multiple of 10,000
        #[arg(default_value_t = 10_000_000, value_parser = clap::value_parser!(u64).range(1..))]
        swaps: u64,
    },
    /// Sessions with a TTL of 10 s: wrong expiries, put latency and expiry delay
    Sessions {
        /// Number of sessions
        #[arg(default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(1..))]
        sessions: u16,
        /// How long they are held, in seconds
        #[arg(long, value_name = "S", default_value_t = 40, value_parser = clap::value_parser!(u64).range(1..=3600))]
        duration: u64,
    },
}

impl Cli {
    /// Parses a command line, and rejects global options that would have no effect.
    pub(crate) fn checked(words: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let matches = Self::command().try_get_matches_from(words)?;
        let cli = Self::from_arg_matches(&matches)?;
        let unused: &[&str] = match cli.command {
            None | Some(Command::Part { .. }) => &[],
            Some(Command::Mutable(Mutable::Contention { .. })) => &["stored", "parts"],
            Some(_) => &["parts", "warm_up", "seconds", "rounds", "stored"],
        };
        match unused.iter().find(|option| matches.value_source(option) == Some(ValueSource::CommandLine)) {
            Some(option) => {
                let message = format!("--{} does not apply to this benchmark", option.replace('_', "-"));
                Err(Self::command().error(ErrorKind::ArgumentConflict, message))
            }
            None => Ok(cli),
        }
    }
}

#[derive(Args, Clone, Debug)]
pub(crate) struct Options {
    /// Length of each turn [default: as in the page's method, otherwise 1]
    #[arg(long, global = true, value_name = "S", value_parser = seconds)]
    seconds: Option<Duration>,
    /// Number of turns per system and workload
    #[arg(long, global = true, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u8).range(1..))]
    pub(crate) rounds: u8,
    /// Warm-up time of ZooKeeper; other systems get a fifth of it
    #[arg(long, global = true, value_name = "S", default_value = "15", value_parser = seconds)]
    warm_up: Duration,
    /// Measure only these parts of the page, and reuse the saved results of the others
    #[arg(long, global = true, value_name = "PART", value_delimiter = ',')]
    pub(crate) parts: Vec<Part>,
    /// Number of keys in the large store
    #[arg(long, global = true, value_name = "N", default_value_t = 1_000_000,
          value_parser = clap::value_parser!(u64).range(1000..=100_000_000))]
    pub(crate) stored: u64,
    /// Use this `paxoskv` binary instead of building one; observers and embedded seats still use the working tree
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) program: Option<PathBuf>,
}

fn seconds(text: &str) -> Result<Duration> {
    let seconds = text.parse().ok().filter(|seconds| (0.001..=86_400.0).contains(seconds));
    seconds.map(Duration::from_secs_f64).context("expected a number of seconds from 0.001 to 86400")
}

impl Options {
    /// The rounds, with turns of this length unless `--seconds` is given.
    pub(crate) fn rounds_or(&self, turn: Duration) -> Rounds {
        Rounds { count: self.rounds.into(), time: self.seconds.unwrap_or(turn), warm_up: self.warm_up }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_are_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn rejects_options_without_effect() {
        let parses = |line: &str| Cli::checked(line.split(' ').map(OsString::from)).is_ok();
        assert!(parses("x contention --seconds 2 --only ws,etcd") && parses("x sessions 4 --duration 2"));
        assert!(!parses("x contention --stored 2000") && !parses("x --only etcd sessions"));
        assert!(parses("x --parts stall,faults") && !parses("x soak --parts stall"));
        assert!(!parses("x --parts stall --only ws") && !parses("x sessions --warm-up 1"));
    }

    #[test]
    fn accepts_options_before_and_after_the_command() {
        for line in ["x page --rounds 2", "x --rounds 2 page"] {
            let cli = Cli::try_parse_from(line.split(' ')).unwrap();
            assert_eq!((cli.command, cli.options.rounds), (Some(Command::Page), 2));
        }
    }
}
