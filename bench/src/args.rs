//! The command line.

use std::ffi::OsString;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::parts::Rounds;
use crate::systems::Name;

/// Measure PaxosKV beside others, all on this machine.
#[derive(Parser, Debug)]
#[command(
    name = "cargo xtask bench",
    max_term_width = 100,
    after_help = "\
Without a part it runs `puts` to `plots`, and writes docs/benchmarks.md and its plots. `swaps`, `counter`, \
`revisions` and `sessions` each write their own section of that page. Systems that are \
missing are installed with apt-get.\n\n\
`cargo xtask bench browser` measures tabs of real headless browsers."
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) options: Options,
}

#[derive(Subcommand, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// The parts from `puts` to `plots`
    All,
    /// Puts of fresh keys, with 1, 16, 128 and 1,024 callers
    Puts,
    /// Gets of learned, absent and leased keys
    Gets,
    /// From `kill -9` of a key's holder until another has the key
    Failover,
    /// What the machine itself takes: a round trip, a sync of the disk, encoding and decoding
    Floors,
    /// Durable batches of votes: in the project's own log, and in redb and fjall
    Batches,
    /// Puts against seats, stored keys, the length of values, and watchers, as plots in docs/benchmarks
    Plots,
    /// Bind so many keys to sessions that end, and see that nothing of them is left
    Soak {
        /// How many keys
        #[arg(default_value_t = 1_000_000)]
        keys: u64,
    },
    /// Bind so many keys to sessions that end, each under a name of its own, and see that the names are forgotten
    Names {
        /// How many keys
        #[arg(default_value_t = 2_000_000)]
        keys: u64,
    },
    /// Replace the store of a seat, in a cluster with so many keys: for how long nobody's put is answered
    Changes {
        /// How many keys
        #[arg(default_value_t = 100_000)]
        keys: u64,
    },
    #[command(flatten)]
    Mutable(Mutable),
    /// Send back what comes to a port: a server that is measured
    #[command(hide = true)]
    Echo { port: u16 },
    /// Hold a key of another system until this process is killed
    #[cfg(feature = "others")]
    #[command(hide = true)]
    Hold { system: Name, key: String, addresses: Vec<String> },
}

/// The benchmarks that each write one section of the page.
#[derive(Subcommand, Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mutable {
    /// Uncontended swaps, compared with puts and with etcd's transactions
    Swaps,
    /// Clients that increment one key: throughput, fairness and the exact total
    Counter {
        /// Number of clients
        #[arg(default_value_t = 16, value_parser = clap::value_parser!(u8).range(1..))]
        clients: u8,
        /// How long they run in each placement, in seconds
        #[arg(long, value_name = "S", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3600))]
        duration: u64,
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
    /// Parses a command line, and rejects global options that would have no effect on a [`Mutable`] benchmark.
    pub(crate) fn checked(words: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let matches = Self::command().try_get_matches_from(words)?;
        let cli = Self::from_arg_matches(&matches)?;
        let unused: &[&str] = match cli.command {
            Some(Command::Mutable(Mutable::Swaps)) => &["stored"],
            Some(Command::Mutable(_)) => &["seconds", "rounds", "callers", "only", "stored"],
            _ => &[],
        };
        match unused.iter().find(|option| matches.value_source(option) == Some(ValueSource::CommandLine)) {
            Some(option) => {
                let message = format!("--{option} does not apply to this benchmark");
                Err(Self::command().error(ErrorKind::ArgumentConflict, message))
            }
            None => Ok(cli),
        }
    }
}

#[derive(Args, Clone, Debug)]
pub(crate) struct Options {
    /// How long each turn of a system is measured
    #[arg(long, global = true, value_name = "S", default_value_t = 1.0)]
    pub(crate) seconds: f64,
    /// How many turns each system has with each load
    #[arg(long, global = true, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    pub(crate) rounds: u8,
    /// How many callers there are at once, one number after the other
    #[arg(long, global = true, value_name = "N", value_delimiter = ',', default_value = "1,16,128,1024",
          value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) callers: Vec<u16>,
    /// Measure only these; nothing is written into the project then
    #[arg(long, global = true, value_name = "NAME", value_delimiter = ',')]
    pub(crate) only: Vec<Name>,
    /// How many keys a cluster is filled with to see what they cost: up to a million takes minutes, ten million half an hour and 12 GB of memory
    #[arg(long, global = true, value_name = "N", default_value_t = 100_000,
          value_parser = clap::value_parser!(u64).range(1000..=100_000_000))]
    pub(crate) stored: u64,
}

impl Options {
    pub(crate) fn rounds(&self) -> Result<Rounds> {
        let time = Duration::try_from_secs_f64(self.seconds).ok().filter(|time| !time.is_zero());
        let time = time.context("--seconds must be more than 0")?;
        Ok(Rounds { count: self.rounds.into(), time })
    }

    /// Those of the systems that were asked for.
    pub(crate) fn wanted(&self, names: &[Name]) -> Vec<Name> {
        names.iter().copied().filter(|name| self.wants(*name)).collect()
    }

    /// Whether a system was asked for.
    pub(crate) fn wants(&self, name: Name) -> bool {
        self.only.is_empty() || self.only.contains(&name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_finds_no_fault_with_the_definitions() {
        Cli::command().debug_assert();
    }

    #[test]
    fn rejects_options_without_effect() {
        let parses = |line: &str| Cli::checked(line.split(' ').map(OsString::from)).is_ok();
        assert!(parses("x swaps --seconds 2") && parses("x counter 4 --duration 2"));
        assert!(!parses("x counter --seconds 2") && !parses("x --only etcd sessions"));
    }

    #[test]
    fn options_stand_before_or_behind_the_part() {
        for line in ["x puts --rounds 2 --only ws,etcd", "x --rounds 2 --only ws --only etcd puts"] {
            let cli = Cli::try_parse_from(line.split(' ')).unwrap();
            assert_eq!((cli.command, cli.options.rounds), (Some(Command::Puts), 2));
            assert_eq!(cli.options.only, [Name::Ws, Name::Etcd]);
            assert!(cli.options.wants(Name::Ws) && !cli.options.wants(Name::Redis));
        }
    }
}
