//! The CLI, from its arguments to its exit status. Each module imports only those below it in this table.
//!
//! | Module | Purpose |
//! |---|---|
//! | `server` | Commands that run nodes, and the shell |
//! | `tools` | `bench`, `check`, `lock` and `ticket` |
//! | `client` | Requests to a cluster, and backups |
//! | `output` | Results, logs and errors |
//! | `args` | The command line, environment variables and the configuration file |
//! | `system` | Files and signals |
//! | `failure` | Errors and exit statuses |

mod args;
mod client;
mod failure;
mod output;
mod server;
mod system;
mod tools;

use std::time::Duration;

use clap::CommandFactory;
use clap::error::ErrorKind;

use args::config::{self, Config};
use args::{BucketCommand, Cli, Command, environment, usage};
use client::{backup, oneshot};
use failure::{Exit, Failure};
use output::logs;
use server::{bootstrap, demo, node};
use tools::{bench, check, lock, ticket};

/// Runs the program; the result is its exit status.
pub(crate) fn main() -> i32 {
    let typed: Vec<_> = std::env::args_os().collect();
    logs::report_as_json(environment::wants_json(&typed));
    let root = Cli::command();
    let config = match Config::find(&root, &typed) {
        Ok(config) => config,
        Err(failure) => return logs::report(&failure),
    };
    let words = config.as_ref().map_or_else(|| typed.clone(), |config| config.complete(&root, typed.clone()));
    let as_json = environment::wants_json(&words);
    logs::report_as_json(as_json);
    let cli = match environment::parse::<Cli>(words) {
        Ok(cli) => cli,
        Err(error) if !error.use_stderr() => return print_help(&error),
        Err(error) if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            print_help(&error);
            return Exit::Usage as i32;
        }
        Err(error) => {
            let mut failure = usage::failure::<Cli>(&error, "paxoskv --help");
            if let Some(source) = config::source(config.as_ref(), &root, &typed, &error) {
                failure.message = format!("{source}: {}", failure.message);
            }
            return logs::report(&failure);
        }
    };
    let status = start(cli, as_json).unwrap_or_else(|mut failure| {
        // Errors that are found later begin with the option, too.
        if failure.exit == Exit::Usage
            && let Some(source) = config::source_of(config.as_ref(), &root, &typed, &failure.message)
        {
            failure.message = format!("{source}: {}", failure.message);
        }
        logs::report(&failure)
    });
    logs::flush();
    status
}

/// Prints help or the version, which clap treats as errors though they are none.
fn print_help(help: &clap::Error) -> i32 {
    // A closed pipe is no reason to fail: `paxoskv help | head`.
    help.print().ok();
    Exit::Done as i32
}

fn start(cli: Cli, as_json: bool) -> Result<i32, Failure> {
    logs::init(cli.log.as_deref(), cli.command.log_filter(as_json), cli.log_format)?;
    if matches!(cli.command, Command::Node(_) | Command::Bootstrap(_)) {
        allow_many_files();
    }
    // One thread does all but the disk's work: to hand it to another costs more than most of it.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| Failure::error(format!("cannot start: the system gave no threads: {e}")))?;
    let result = runtime.block_on(run(cli.command));
    // A thread may wait for the keyboard, which must not hold up the end.
    runtime.shutdown_timeout(Duration::ZERO);
    result
}

/// A node may have a connection for each of many clients. Other programs expect a low limit, so it is raised for nodes alone.
#[cfg(unix)]
fn allow_many_files() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    if let Ok((_, most)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // Without it the node takes fewer clients.
        setrlimit(Resource::RLIMIT_NOFILE, most, most).ok();
    }
}

#[cfg(not(unix))]
fn allow_many_files() {}

async fn run(command: Command) -> Result<i32, Failure> {
    let exit = match command {
        Command::Lock(args) => return lock::run(args).await,
        #[cfg(target_os = "linux")]
        Command::Become(args) => return Err(lock::become_command(args.parent, &args.command)),
        Command::Demo(args) => demo::run(args).await,
        Command::Node(args) => node::run(args).await,
        Command::Bootstrap(args) => bootstrap::run(args).await,
        Command::Ticket(args) => ticket::run(args).await,
        Command::Backup(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Restore(args) => backup::run_restore(args).await,
        Command::Inspect(args) => backup::inspect(&args),
        Command::Check(args) => check::run(args).await,
        Command::Completions(args) => {
            // The generator panics if a write fails.
            let mut script = Vec::new();
            clap_complete::generate(args.shell, &mut Cli::command(), "paxoskv", &mut script);
            output::bytes(&script).map(|()| Exit::Done)
        }
        Command::Man(args) => clap_mangen::generate_to(Cli::command(), &args.folder)
            .map(|()| Exit::Done)
            .map_err(|e| Failure::error(format!("cannot write to {}: {e}", args.folder.display()))),
        Command::Locks(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Sessions(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Bench(args) => bench::run(args).await.map(|()| Exit::Done),
        Command::Put(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Get(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Erase(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Keys(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Owner(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Watch(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Status(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Seats(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Replace(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Resize(shot) => oneshot::run(shot.op.into(), shot.reach).await,
        Command::Bucket { command: BucketCommand::Create(shot) } => {
            oneshot::run(shot.op.into(), shot.reach).await
        }
        Command::Bucket { command: BucketCommand::Drop(shot) } => {
            oneshot::run(shot.op.into(), shot.reach).await
        }
    };
    exit.map(|exit| exit as i32)
}
