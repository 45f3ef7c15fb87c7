//! The command line. The doc comments here are the `--help` texts.
//!
//! Every option has an environment variable, normally `PAXOSKV_` and its name.
//!
//! | Module | Purpose |
//! |---|---|
//! | `config`, `environment` | Options from a TOML file and from environment variables |
//! | `audit` | Refusing settings that would not do what the user meant |
//! | `groups` | The groups of commands in the help |
//! | `usage` | One-line usage errors |
//! | `parse` | Parsers for option values |
//! | the others | The arguments of each command |

pub(super) mod audit;
mod backup;
mod bench;
mod call;
mod check;
pub(super) mod config;
mod connection;
pub(super) mod environment;
pub(super) mod groups;
mod limits;
mod lock;
mod node;
mod operation;
mod parse;
mod recover;
mod relay;
mod ticket;
pub(super) mod usage;
mod write;

use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueEnum};

pub(crate) use backup::{InspectArgs, RestoreArgs};
pub(crate) use bench::BenchArgs;
pub(crate) use call::CallArgs;
pub(crate) use check::{CheckArgs, CompletionsArgs, ManArgs};
pub(crate) use connection::ConnectionArgs;
#[cfg(target_os = "linux")]
pub(crate) use lock::BecomeArgs;
#[cfg(unix)]
pub(crate) use lock::KeepArgs;
pub(crate) use lock::LockArgs;
pub(crate) use node::{BootstrapArgs, DemoArgs, NodeArgs, SeatArg, TransportArg};
pub(crate) use operation::{
    BackupArgs, CreateBucketArgs, DropBucketArgs, GetArgs, KeysArgs, ListingArgs, LocksArgs, OneShot,
    Operation, OwnerArgs, ReplaceArgs, ResizeArgs, SeatsArgs, SessionArgs, SessionsArgs, StatusArgs,
    WatchArgs,
};
pub(crate) use parse::Condition;
pub(crate) use recover::RecoverArgs;
pub(crate) use relay::RelayArgs;
pub(crate) use ticket::{PassArgs, TicketArgs};
pub(crate) use write::{EraseArgs, FormArgs, LeaseArgs, PutArgs, SetArgs, SwapArgs, UpdateArgs};

/// A replicated key-value store for leader election, locks and configuration.
#[derive(Parser, Debug)]
#[command(name = "paxoskv", version, max_term_width = 100)]
pub(crate) struct Cli {
    /// Log filter, such as `info` or `paxoskv_core=debug`; overrides RUST_LOG
    #[arg(long, global = true, env = "PAXOSKV_LOG", value_name = "FILTER")]
    pub(crate) log: Option<String>,
    /// Log format
    #[arg(long, global = true, env = "PAXOSKV_LOG_FORMAT", default_value = "text")]
    pub(crate) log_format: LogFormat,
    /// TOML file of options, which the command line and the environment override; relative paths in it start at the
    /// working directory
    #[arg(id = "config", long = "config", global = true, env = "PAXOSKV_CONFIG", value_name = "FILE")]
    pub(crate) _config: Option<PathBuf>,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable text
    Text,
    /// One JSON object per line
    Json,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run an in-memory cluster in one process, with a shell
    Demo(DemoArgs),
    /// Run a node
    Node(NodeArgs),
    /// Run the first node of a new cluster, and make a ticket for the others
    Bootstrap(BootstrapArgs),
    /// Run a room relay, which introduces browsers to each other and forwards their encrypted traffic
    Relay(RelayArgs),
    /// Set a key unless it has a value, and print the chosen value
    Put(OneShot<PutArgs>),
    /// Create a mutable key or overwrite its value
    Set(OneShot<SetArgs>),
    /// Replace the value of a mutable key if it has a given version (compare-and-swap)
    Swap(OneShot<SwapArgs>),
    /// Change the value of a mutable key atomically by piping it through a command
    Update(OneShot<UpdateArgs>),
    /// Print the value of a key
    Get(OneShot<GetArgs>),
    /// Erase a value that is mutable or was put with --erasable
    Erase(OneShot<EraseArgs>),
    /// Print the session that a key is attached to
    Owner(OneShot<OwnerArgs>),
    /// Stream changes to a key or a prefix as JSON lines
    Watch(OneShot<WatchArgs>),
    /// List the keys that have a value
    Keys(OneShot<KeysArgs>),
    /// Create or drop a bucket
    #[command(subcommand_required = true, arg_required_else_help = false)]
    Bucket {
        #[command(subcommand)]
        command: BucketCommand,
    },
    /// Run a command while holding a lock
    Lock(LockArgs),
    /// List held locks and election leaders
    Locks(OneShot<LocksArgs>),
    /// List sessions and what they hold
    Sessions(OneShot<SessionsArgs>),
    /// Execute a command that is killed when its parent exits
    #[cfg(target_os = "linux")]
    #[command(hide = true)]
    Become(BecomeArgs),
    /// Run a command, and kill it and its descendants when a pipe closes
    #[cfg(unix)]
    #[command(name = "as-keeper", hide = true)]
    Keep(KeepArgs),
    /// Print the cluster's status
    Status(OneShot<StatusArgs>),
    /// List the seats with their stores, releases and catch-up progress
    Seats(OneShot<SeatsArgs>),
    /// Permanently remove a lost store from its seat, so that a new node can take it
    Replace(OneShot<ReplaceArgs>),
    /// Change the number of seats; to grow, first start the new nodes with --spare
    Resize(OneShot<ResizeArgs>),
    /// Make a working cluster from the running instances, after a quorum's data is lost for good
    Recover(RecoverArgs),
    /// Write a consistent snapshot to a file, without locks or the keys of clients' sessions
    Backup(OneShot<BackupArgs>),
    /// Create a new cluster from a backup or from surviving data directories
    Restore(RestoreArgs),
    /// Summarise a backup or a data directory
    Inspect(InspectArgs),
    /// Print a join ticket, which contains the secret, or a pass (HTTP access token)
    Ticket(TicketArgs),
    /// Diagnose problems with the disk, connectivity, clocks, stored entries, port and secret
    Check(CheckArgs),
    /// Measure throughput and latency
    Bench(BenchArgs),
    /// Generate shell completions
    Completions(CompletionsArgs),
    /// Generate man pages
    Man(ManArgs),
}

#[derive(Subcommand, Debug)]
pub(crate) enum BucketCommand {
    /// Create a bucket unless it exists, and print its kind
    Create(OneShot<CreateBucketArgs>),
    /// Drop a droppable bucket and all its keys atomically
    Drop(OneShot<DropBucketArgs>),
}

impl Command {
    /// The default log filter. Servers log their state; other commands print only their results.
    pub(crate) fn log_filter(&self, as_json: bool) -> &'static str {
        match self {
            Self::Node(NodeArgs { shell: false, .. })
            | Self::Bootstrap(BootstrapArgs { shell: false, .. })
            | Self::Relay(_) => "warn,paxoskv=info",
            Self::Node(_) | Self::Bootstrap(_) | Self::Demo(_) => "warn",
            Self::Restore(_) if !as_json => "warn",
            // The last line reports the error. Text output also includes warnings about the input.
            _ if as_json => "error",
            _ => "error,paxoskv::input=warn,paxoskv::keys=warn",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;
    use std::time::Duration;

    use clap::CommandFactory;

    use super::*;

    fn parse(line: &str) -> Result<Command, clap::Error> {
        Cli::try_parse_from(line.split(' ')).map(|cli| cli.command)
    }

    #[test]
    fn clap_definitions_are_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_option_has_an_environment_variable() {
        let root = Cli::command();
        let nested = root.get_subcommands().flat_map(clap::Command::get_subcommands);
        for command in root.get_subcommands().chain(nested) {
            // These differ in meaning from other commands' options of the same name. A variable set for those must not
            // create a pass, change its permissions, or make keys disappear.
            let is_exception = |long| match command.get_name() {
                "ticket" => ["read-only", "metrics", "prefix", "bucket", "for"].contains(&long),
                "bench" => ["prefix", "bucket"].contains(&long),
                "erase" => long == "prefix",
                "set" | "update" => long == "ttl",
                _ => false,
            };
            for option in command.get_arguments() {
                let Some(long) = option.get_long().filter(|long| !is_exception(long)) else { continue };
                let expected = format!("PAXOSKV_{}", long.replace('-', "_").to_uppercase());
                assert_eq!(
                    option.get_env().and_then(|name| name.to_str()),
                    Some(&*expected),
                    "--{long} of {}",
                    command.get_name()
                );
            }
        }
    }

    #[test]
    fn parses_node_arguments() {
        let Ok(Command::Node(node)) = parse("paxoskv node 2") else { panic!("a node") };
        assert_eq!(node.seat, Some(SeatArg::Seat(2)));
        let Ok(Command::Node(node)) = parse("paxoskv node _ --shell --join a:1,b:2 --join c:3") else {
            panic!("a node")
        };
        assert_eq!(node.seat, Some(SeatArg::Lowest));
        assert_eq!(node.join, ["a:1", "b:2", "c:3"]);
        for invalid in ["", "0", "32", "x", "-1"] {
            assert!(parse(&format!("paxoskv node {invalid}")).is_err(), "{invalid}");
        }
        let Ok(Command::Node(node)) = parse("paxoskv node --spare --memory") else { panic!("a node") };
        assert_eq!((node.seat, node.common.auto_replace), (None, Some(Duration::from_secs(10))));
        let Ok(Command::Node(node)) = parse("paxoskv node 1") else { panic!("a node") };
        assert_eq!(node.common.auto_replace, None);
    }

    #[test]
    fn negative_numbers_are_keys_and_values() {
        let Ok(Command::Put(put)) = parse("paxoskv put -1 -2.5 --timeout 500ms --json") else {
            panic!("a put")
        };
        assert_eq!((&*put.op.key, &*put.op.value), ("-1", "-2.5"));
        assert_eq!(put.op.call.timeout, Some(Duration::from_millis(500)));
        assert!(put.op.call.json);
    }

    #[test]
    fn a_value_can_be_a_dash() {
        let Ok(Command::Put(put)) = parse("paxoskv put k -") else { panic!("a put") };
        assert_eq!(put.op.value, "-");
    }

    #[test]
    fn watch_takes_a_key_or_a_prefix() {
        let Ok(Command::Watch(watch)) = parse("paxoskv watch k --from 2 --at a:1") else { panic!("a watch") };
        assert_eq!((watch.op.key.as_deref(), watch.op.from), (Some("k"), Some(2)));
        for invalid in ["", " k --prefix p", " --prefix p --from 1"] {
            assert!(parse(&format!("paxoskv watch{invalid}")).is_err(), "{invalid}");
        }
    }

    #[test]
    fn lock_requires_a_command_after_two_dashes() {
        let Ok(Command::Lock(lock)) = parse("paxoskv lock l --timeout 1s -- sh -c x --at") else {
            panic!("a lock")
        };
        assert_eq!(
            (&*lock.name, lock.command),
            ("l", ["sh", "-c", "x", "--at"].map(OsString::from).to_vec())
        );
        for invalid in ["lock l", "lock l sh", "lock -- sh"] {
            assert!(parse(&format!("paxoskv {invalid}")).is_err(), "{invalid}");
        }
    }

    #[test]
    fn data_conflicts_with_memory() {
        assert!(parse("paxoskv node 1 --data d --memory").is_err());
    }
}
