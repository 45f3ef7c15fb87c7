//! Parses shell commands.

use std::ffi::OsString;

use clap::{Command, CommandFactory, Parser, Subcommand};

use crate::args::audit::Audit;
use crate::args::config::Config;
use crate::args::{
    BackupArgs, CreateBucketArgs, DropBucketArgs, EraseArgs, GetArgs, KeysArgs, LocksArgs, Operation,
    OwnerArgs, PutArgs, ReplaceArgs, ResizeArgs, SeatsArgs, SessionArgs, SessionsArgs, SetArgs, StatusArgs,
    SwapArgs, UpdateArgs, WatchArgs, environment, usage,
};
use crate::failure::{Exit, Failure};

/// A parsed line.
#[derive(Debug)]
pub(super) enum Line {
    Nothing,
    Exit,
    /// Help text to print.
    Help(String),
    Operation(Box<Operation>),
}

#[derive(Parser)]
#[command(
    name = "",
    no_binary_name = true,
    help_template = "{subcommands}\n\nKEY and VALUE are JSON if they parse, otherwise strings. Quote as in a \
shell: put point '{\"x\":1}'.\n`help COMMAND` shows details. Ctrl-C cancels a request, and Ctrl-D exits.",
    disable_help_flag = true
)]
struct Grammar {
    #[command(subcommand)]
    command: Commands,
}

#[derive(Subcommand)]
enum Commands {
    /// Set a key unless it has a value, and print the chosen value
    Put(PutArgs),
    /// Create a mutable key or overwrite its value
    Set(SetArgs),
    /// Replace the value of a mutable key if it has a given version (compare-and-swap)
    Swap(SwapArgs),
    /// Change the value of a mutable key atomically by piping it through a command
    Update(UpdateArgs),
    /// Print the value of a key
    Get(GetArgs),
    /// Erase a value that is mutable or was put with --erasable
    Erase(EraseArgs),
    /// Print the session that a key is attached to
    Owner(OwnerArgs),
    /// Stream changes to a key or a prefix as JSON lines
    Watch(WatchArgs),
    /// List the keys that have a value
    Keys(KeysArgs),
    /// List held locks and election leaders
    Locks(LocksArgs),
    /// List sessions and what they hold
    Sessions(SessionsArgs),
    /// Create or drop a bucket
    Bucket {
        #[command(subcommand)]
        command: BucketCommand,
    },
    /// Print this node's session ID, to which others can attach keys
    Session(SessionArgs),
    /// Print the cluster's status
    Status(StatusArgs),
    /// List the seats with their stores, releases and catch-up progress
    Seats(SeatsArgs),
    /// Permanently remove a lost store from its seat, so that a new node can take it
    Replace(ReplaceArgs),
    /// Change the number of seats; to grow, first start the new nodes with --spare
    Resize(ResizeArgs),
    /// Write a consistent snapshot to a file, without locks or the keys of clients' sessions
    Backup(BackupArgs),
    /// Leave the shell
    #[command(visible_alias = "quit")]
    Exit,
}

#[derive(Subcommand)]
enum BucketCommand {
    /// Create a bucket unless it exists, and print its kind
    Create(CreateBucketArgs),
    /// Drop a droppable bucket and all its keys atomically
    Drop(DropBucketArgs),
}

pub(crate) fn grammar() -> Command {
    Grammar::command()
}

/// The command names, for completion.
pub(super) const COMMANDS: [&str; 20] = [
    "put", "set", "swap", "update", "get", "erase", "owner", "watch", "keys", "locks", "sessions", "bucket",
    "session", "status", "seats", "replace", "resize", "backup", "help", "exit",
];

/// Splits typed or pasted text into commands. An open quote or a trailing backslash continues a command on the next
/// line.
pub(super) fn commands(text: &str) -> Vec<String> {
    let mut commands = Vec::new();
    let mut open = String::new();
    for line in text.lines() {
        open += line;
        if shlex::split(&open).is_some() {
            commands.push(std::mem::take(&mut open));
        } else {
            open += "\n";
        }
    }
    if !open.is_empty() {
        commands.push(open);
    }
    commands
}

/// Whether a command asks for JSON.
pub(super) fn wants_json(command: &str) -> bool {
    environment::wants_json(with_config(&split(command).unwrap_or_default()))
}

fn split(text: &str) -> Option<Vec<OsString>> {
    Some(shlex::split(text)?.into_iter().map(Into::into).collect())
}

/// Adds the options of the configuration file.
fn with_config(typed: &[OsString]) -> Vec<OsString> {
    Config::current().map_or_else(|| typed.to_vec(), |config| config.complete(&grammar(), typed.to_vec()))
}

/// Parses one command, with shell-style quotes, backslashes and `#` comments.
pub(super) fn parse(text: &str) -> Result<Line, Failure> {
    let Some(typed) = split(text) else {
        return Err(Failure::new(Exit::Usage, "unclosed quote or trailing backslash"));
    };
    if typed.is_empty() {
        return Ok(Line::Nothing);
    }
    let words = with_config(&typed);
    let operation = match environment::parse::<Grammar>(Grammar::command(), &words).map(|line| line.command) {
        Ok(Commands::Put(args)) => args.into(),
        Ok(Commands::Set(args)) => args.into(),
        Ok(Commands::Swap(args)) => args.into(),
        Ok(Commands::Update(args)) => args.into(),
        Ok(Commands::Get(args)) => args.into(),
        Ok(Commands::Erase(args)) => args.into(),
        Ok(Commands::Owner(args)) => args.into(),
        Ok(Commands::Watch(args)) => args.into(),
        Ok(Commands::Bucket { command: BucketCommand::Create(args) }) => args.into(),
        Ok(Commands::Bucket { command: BucketCommand::Drop(args) }) => args.into(),
        Ok(Commands::Session(args)) => args.into(),
        Ok(Commands::Keys(args)) => args.into(),
        Ok(Commands::Locks(args)) => args.into(),
        Ok(Commands::Sessions(args)) => args.into(),
        Ok(Commands::Status(args)) => args.into(),
        Ok(Commands::Seats(args)) => args.into(),
        Ok(Commands::Replace(args)) => args.into(),
        Ok(Commands::Resize(args)) => args.into(),
        Ok(Commands::Backup(args)) => args.into(),
        Ok(Commands::Exit) => return Ok(Line::Exit),
        Err(error) if !error.use_stderr() => return Ok(Line::Help(error.to_string())),
        Err(error) => return Err(usage::failure::<Grammar>(&error, "help")),
    };
    if let Some(audit) = Audit::new(&grammar(), &typed, Config::current()) {
        audit.check_shell_command()?;
    }
    Ok(Line::Operation(Box::new(operation)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_split_as_in_a_shell() {
        let Ok(Line::Operation(operation)) = parse(r#"put point '{"x": 1}' --erasable # why"#) else {
            panic!("an operation")
        };
        let Operation::Put(put) = *operation else { panic!("a put") };
        assert_eq!((&*put.key, &*put.value, put.erasable), ("point", r#"{"x": 1}"#, true));
    }

    #[test]
    fn splits_pasted_lines_into_commands() {
        assert_eq!(commands("put a b"), ["put a b"]);
        assert_eq!(
            commands("put a b\nput c d # it's\n\nget a\n"),
            ["put a b", "put c d # it's", "", "get a"]
        );
        assert_eq!(commands("put a 'b\nc'\nput d \\\ne"), ["put a 'b\nc'", "put d \\\ne"]);
        assert_eq!(commands("put a 'b\nput c d"), ["put a 'b\nput c d\n"]);
        assert!(commands("").is_empty());
    }

    #[test]
    fn ignores_comments_and_empty_lines() {
        for text in ["", "   ", "# put a b", "\t"] {
            assert!(matches!(parse(text), Ok(Line::Nothing)), "{text:?}");
        }
    }

    #[test]
    fn parses_exit_and_quit() {
        assert!(matches!(parse("exit"), Ok(Line::Exit)));
        assert!(matches!(parse("quit"), Ok(Line::Exit)));
    }

    #[test]
    fn help_lists_every_command() {
        let Ok(Line::Help(help)) = parse("help") else { panic!("help") };
        for command in COMMANDS {
            assert!(help.contains(command), "{command} in {help}");
        }
        assert!(matches!(parse("help put"), Ok(Line::Help(help)) if help.contains("--erasable")));
    }

    #[test]
    fn invalid_commands_give_one_line_usage_errors() {
        for text in ["frobnicate", "put a", "get", "put 'a b", "put a b --timeout soon"] {
            let failure = parse(text).expect_err(text);
            assert_eq!(failure.exit, Exit::Usage);
            assert!(!failure.message.contains('\n'), "{}", failure.message);
        }
    }
}
