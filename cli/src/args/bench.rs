//! `bench`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::call::CallArgs;
use super::connection::ConnectionArgs;
use super::parse::seconds;

#[derive(Args, Clone, Debug)]
#[command(after_help = "\
A run writes into a droppable bucket of its own, whose name it prints first. It drops the bucket at the end, also \
after Ctrl-C or an error. It stops and fails as soon as the store is full.")]
pub(crate) struct BenchArgs {
    /// Concurrent clients, each with one request in flight
    #[arg(long, env = "PAXOSKV_CLIENTS", value_name = "N", default_value_t = 16,
          value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub(crate) clients: u32,
    /// Maximum connections to each seat
    #[arg(long, env = "PAXOSKV_CONNECTIONS", value_name = "N", default_value_t = 64,
          value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) connections: u32,
    /// Duration in seconds
    #[arg(long, env = "PAXOSKV_SECONDS", value_name = "S", default_value_t = 10.0, value_parser = seconds)]
    pub(crate) seconds: f64,
    /// Size of the key pool [default: a new 16-byte key and a 64-byte value per put]
    #[arg(long, env = "PAXOSKV_KEYS", value_name = "K", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) keys: Option<u64>,
    /// Bucket to write into and keep; a new one is droppable [default: a temporary one]
    #[arg(long, env = "PAXOSKV_BENCH_BUCKET", value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) bucket: Option<String>,
    /// Prefix for the keys of --keys, which runs with the same --bucket then share [default: unique to the run]
    #[arg(long, env = "PAXOSKV_KEYS_PREFIX", requires = "keys", requires = "bucket")]
    pub(crate) prefix: Option<String>,
    /// Percentage of gets [default: 50, or less to make room for --swaps]
    #[arg(long, env = "PAXOSKV_GETS", value_name = "PERCENT",
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) gets: Option<u8>,
    /// Percentage of erases; above 0, puts are erasable
    #[arg(long, env = "PAXOSKV_ERASES", value_name = "PERCENT", default_value_t = 0,
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) erases: u8,
    /// Percentage of swaps; above 0, puts are mutable and half of the erases are conditional
    #[arg(long, env = "PAXOSKV_SWAPS", value_name = "PERCENT", default_value_t = 0,
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) swaps: u8,
    /// Record every request and its result as JSON lines
    #[arg(long, env = "PAXOSKV_HISTORY", value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}
