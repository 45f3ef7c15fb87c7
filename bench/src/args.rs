//! The command line.

use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Args, Parser, Subcommand};

use crate::parts::Rounds;
use crate::systems::Name;

/// Measure PaxosKV beside others, all on this machine.
#[derive(Parser, Debug)]
#[command(
    name = "cargo xtask bench",
    max_term_width = 100,
    after_help = "\
Without a part it measures everything, and writes docs/benchmarks.md and its plots. Systems that are \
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
    /// All parts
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
    /// Send back what comes to a port: a server that is measured
    #[command(hide = true)]
    Echo { port: u16 },
    /// Hold a key of another system until this process is killed
    #[cfg(feature = "others")]
    #[command(hide = true)]
    Hold { system: Name, key: String, addresses: Vec<String> },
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
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn clap_finds_no_fault_with_the_definitions() {
        Cli::command().debug_assert();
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
