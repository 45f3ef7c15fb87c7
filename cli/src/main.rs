//! The `paxoskv` binary, from its arguments to its exit status. Each module imports only those below it in this table.
//!
//! | Module | Purpose |
//! |---|---|
//! | `server` | Commands that run nodes or a room relay, and the shell |
//! | `tools` | `bench`, `check`, `lock` and `ticket` |
//! | `client` | Requests to a cluster, and backups |
//! | `output` | Results, logs and errors |
//! | `args` | The command line, environment variables and the configuration file |
//! | `system` | Files, signals and warnings |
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

use args::audit::Audit;
use args::config::{self, Config};
use args::{BucketCommand, Cli, Command, environment, groups, usage};
use client::{backup, oneshot};
use failure::{Exit, Failure};
use output::logs;
use server::{bootstrap, demo, node, relay, shell};
use system::warnings;
use tools::{bench, check, lock, ticket};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    std::process::exit(exit_status());
}

fn exit_status() -> i32 {
    system::arenas::limit();
    let typed: Vec<_> = std::env::args_os().collect();
    logs::report_as_json(environment::wants_json(&typed));
    let root = Cli::command();
    let config = match environment::check_characters(&root).and_then(|()| Config::find(&root, &typed)) {
        Ok(config) => config.map(Config::install),
        Err(failure) => return logs::report(&failure),
    };
    let words = config.map_or_else(|| typed.clone(), |config| config.complete(&root, typed.clone()));
    let as_json = environment::wants_json(&words);
    logs::report_as_json(as_json);
    let parsed = environment::parse::<Cli>(groups::in_help(root, &words), words);
    // This reuses the memory of the first tree. Page faults are most of a short command's CPU time.
    let root = Cli::command();
    let cli = match parsed {
        Ok(cli) => cli,
        Err(error) if !error.use_stderr() => return print_help(&error),
        Err(error) if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            print_help(&error);
            return Exit::Usage as i32;
        }
        Err(error) => {
            let mut failure = usage::failure::<Cli>(&error, "paxoskv --help");
            if let Some(source) = config::source(config, &root, &typed, &error) {
                failure.message = format!("{source}: {}", failure.message);
            }
            return logs::report(&failure);
        }
    };
    let audit = Audit::new(&root, &typed, config);
    let status = start(cli, audit, as_json).unwrap_or_else(|mut failure| {
        // Usage errors found after parsing also start with the option's name.
        if failure.exit == Exit::Usage
            && let Some(source) = config::source_of(config, &root, &typed, &failure.message)
        {
            failure.message = format!("{source}: {}", failure.message);
        }
        logs::report(&failure)
    });
    logs::report_warnings();
    logs::flush();
    status
}

/// Prints help or the version, which clap reports as errors.
fn print_help(help: &clap::Error) -> i32 {
    // A closed pipe is no reason to fail: `paxoskv help | head`.
    help.print().ok();
    Exit::Done as i32
}

fn start(cli: Cli, audit: Option<Audit<'_>>, as_json: bool) -> Result<i32, Failure> {
    logs::init(cli.log.as_deref(), cli.command.log_filter(as_json), cli.log_format)?;
    let is_server = matches!(cli.command, Command::Node(_) | Command::Bootstrap(_) | Command::Relay(_));
    warnings::hold(as_json && !is_server && !matches!(cli.command, Command::Demo(_)));
    if let Some(audit) = audit {
        audit.check_process(shell::grammar)?;
    }
    if is_server {
        raise_open_file_limit();
        disable_huge_pages();
    }
    // Everything except disk I/O runs on one thread: a hand-off costs more than most of the tasks.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| Failure::error(format!("cannot start the async runtime: {e}")))?;
    #[cfg(unix)]
    if is_server {
        runtime.block_on(async { system::signals::reload_on_hangup() })?;
    }
    let result = runtime.block_on(run(cli.command));
    if is_server {
        server::leave::exit_within(server::leave::STALLED_EXIT_TIMEOUT);
    }
    // A thread blocked on standard input must not delay the exit.
    runtime.shutdown_timeout(Duration::ZERO);
    result
}

/// Raises the open file limit, because a node may serve many clients. Only servers do this: other programs, such as a
/// lock's command, expect a low limit.
#[cfg(unix)]
fn raise_open_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    if let Ok((_, most)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // On failure, the node just accepts fewer clients.
        setrlimit(Resource::RLIMIT_NOFILE, most, most).ok();
    }
}

#[cfg(not(unix))]
fn raise_open_file_limit() {}

/// Huge pages make unused memory resident. A virtual machine may also return them to its host in bulk when a seat
/// exits, which stalls the other processes' disk writes. The allocator asks for none, but a kernel can be set to use
/// them always. Child processes inherit this setting.
fn disable_huge_pages() {
    #[cfg(target_os = "linux")]
    if std::env::var_os("MIMALLOC_ALLOW_THP").is_none() {
        nix::sys::prctl::set_thp_disable(true).ok();
    }
}

async fn run(command: Command) -> Result<i32, Failure> {
    let exit = match command {
        Command::Lock(args) => return lock::run(args).await,
        #[cfg(target_os = "linux")]
        Command::Become(args) => return Err(lock::become_command(args.parent, &args.command)),
        #[cfg(unix)]
        Command::Keep(args) => lock::keep(args).await,
        Command::Demo(args) => demo::run(args).await,
        Command::Node(args) => node::run(args).await,
        Command::Bootstrap(args) => bootstrap::run(args).await,
        Command::Relay(args) => relay::run(args).await,
        Command::Ticket(args) => ticket::run(args).await,
        Command::Backup(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Restore(args) => backup::run_restore(args).await,
        Command::Recover(args) => client::recover::run(args).await,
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
        Command::Locks(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Sessions(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Bench(args) => bench::run(args).await.map(|()| Exit::Done),
        Command::Put(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Set(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Swap(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Update(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Get(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Erase(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Keys(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Owner(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Watch(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Status(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Seats(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Replace(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Resize(shot) => oneshot::run(shot.op.into(), shot.connection).await,
        Command::Bucket { command: BucketCommand::Create(shot) } => {
            oneshot::run(shot.op.into(), shot.connection).await
        }
        Command::Bucket { command: BucketCommand::Drop(shot) } => {
            oneshot::run(shot.op.into(), shot.connection).await
        }
    };
    exit.map(|exit| exit as i32)
}
