//! Options from environment variables.
//!
//! A variable counts as unset if it conflicts with the command line, or if it is empty and the audit allows that. A
//! flag's variable accepts `1`, `yes` and `on` as well as `true`. Help hides the values, because a ticket contains the
//! secret.

use std::env;
use std::ffi::{OsStr, OsString};

use clap::builder::BoolishValueParser;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, Id, Parser, value_parser};
use paxoskv::codec::Quoted;

use crate::failure::{Exit, Failure};

/// Values that turn a flag off.
const OFF: [&str; 6] = ["0", "false", "f", "no", "n", "off"];

pub(super) const PREFIX: &str = "PAXOSKV_";

/// Options that override each other from a source of higher precedence, but that one source may set together.
const ALTERNATIVES: [(&str, &str); 2] = [("peers", "at"), ("peers", "ticket")];

/// The sorted names of the variables that appear to be meant as options.
pub(super) fn variables() -> Vec<String> {
    let names = env::vars_os().filter_map(|(name, value)| {
        let name = name.to_string_lossy().into_owned();
        let upper = name.to_ascii_uppercase();
        let rest = upper.strip_prefix(PREFIX)?;
        // Kubernetes sets these for a service whose name starts with `paxoskv`.
        let is_service = ["_SERVICE_HOST", "_SERVICE_PORT", "_PORT_"].iter().any(|part| name.contains(part))
            || name.ends_with("_PORT") && value.as_encoded_bytes().starts_with(b"tcp://");
        let is_option = !is_service && rest != "FENCING_TOKEN" && !rest.starts_with("TEST_");
        is_option.then_some(if cfg!(windows) { upper } else { name })
    });
    let mut names: Vec<String> = names.collect();
    names.sort_unstable();
    names
}

/// Refuses control characters in the options' variables. A shell keeps the carriage returns of a file that it reads.
pub(crate) fn check_characters(root: &Command) -> Result<(), Failure> {
    for name in variables() {
        let value = env::var_os(&name).unwrap_or_default();
        let options = all_arguments(root).into_iter();
        let mut readers = options.filter(|option| variable(option) == Some(name.as_str()));
        let problem = |option: &Arg| stray_control(option.get_id().as_str(), &value.to_string_lossy());
        if let Some(problem) = readers.find_map(problem) {
            return Err(Failure::new(Exit::Usage, format!("{name} {problem}")));
        }
    }
    Ok(())
}

/// Describes a control character that does not belong in a value of the option `id`. The value may be a secret.
pub(super) fn stray_control(id: &str, value: &str) -> Option<String> {
    let allowed = match id {
        // White space in these has no effect.
        "at" | "join" | "peers" | "ticket" => "\t\r\n",
        "default" => "\t\n",
        _ => "",
    };
    let stray = value.chars().find(|c| c.is_control() && !allowed.contains(*c))?;
    let advice = if stray == '\r' { "convert its file's Windows line endings" } else { "remove it" };
    Some(format!("has the control character {}; {advice}", Quoted(&stray.to_string())))
}

pub(super) fn variable(option: &Arg) -> Option<&str> {
    option.get_env().and_then(OsStr::to_str)
}

/// The arguments of a command and of all its subcommands.
pub(super) fn all_arguments(command: &Command) -> Vec<&Arg> {
    command.get_arguments().chain(command.get_subcommands().flat_map(all_arguments)).collect()
}

/// Parses a command line together with the environment. `root` is the command of `T`.
pub(crate) fn parse<T: Parser>(
    root: Command,
    words: impl IntoIterator<Item: Into<OsString>>,
) -> Result<T, clap::Error> {
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let mut command = without_conflicts(root, &words);
    let mut matches = command.try_get_matches_from_mut(words)?;
    T::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut command))
}

/// Finds the subcommand and its arguments, even if they are invalid or incomplete. Values stay unparsed, because
/// parsing can have side effects, such as draining a pipe that holds a ticket.
pub(crate) fn read(root: &Command, words: &[OsString]) -> Option<(Command, ArgMatches)> {
    let all = with_raw_values(tolerant(narrowed(root, words))).ignore_errors(true);
    innermost(root, &all.try_get_matches_from(words).ok()?)
}

/// A copy for [`read`], with only the subcommands that `words` can select. Copying them all would take a short command
/// more CPU time than its request.
pub(super) fn narrowed(root: &Command, words: &[OsString]) -> Command {
    Command::new("paxoskv")
        .no_binary_name(root.is_no_binary_name_set())
        .disable_help_flag(root.is_disable_help_flag_set())
        .args(root.get_arguments().cloned())
        .subcommands(root.get_subcommands().filter(|command| is_named(command, words)).cloned())
}

pub(super) fn is_named(command: &Command, words: &[OsString]) -> bool {
    command.get_all_aliases().chain([command.get_name()]).any(|name| words.iter().any(|word| word == name))
}

/// Changes the global arguments, and those of the subcommands that `words` can select.
fn mut_named_args(command: Command, words: &[OsString], change: &dyn Fn(Arg) -> Arg) -> Command {
    command.mut_args(change).mut_subcommands(|inner| match is_named(&inner, words) {
        true => mut_named_args(inner, words, change),
        false => inner,
    })
}

/// The arguments that come from `source` or from a source of higher precedence.
pub(crate) fn given(arguments: &ArgMatches, source: ValueSource) -> Vec<Id> {
    let is_given = |id: &&Id| arguments.value_source(id.as_str()) >= Some(source);
    arguments.ids().filter(is_given).cloned().collect()
}

/// The arguments that a file cannot set: those given on the command line or in the environment, and those that conflict
/// with them.
pub(crate) fn overridden(root: &Command, words: &[OsString]) -> Vec<Id> {
    let root = without_conflicts(narrowed(root, words), words);
    let Some((command, arguments)) = read(&root, words) else { return Vec::new() };
    let given = given(&arguments, ValueSource::EnvVariable);
    [conflicting(&command, &given), given].concat()
}

/// Whether the command line, even an invalid one, or the environment requests JSON. Ignores arguments after `--`.
pub(crate) fn wants_json(words: impl IntoIterator<Item: AsRef<OsStr>>) -> bool {
    let mut own = words.into_iter().take_while(|word| word.as_ref() != "--");
    own.any(|word| word.as_ref() == "--json")
        || env::var_os("PAXOSKV_JSON").is_some_and(|value| !value.is_empty() && !is_off(&value))
}

/// Whether a flag's variable explicitly turns it off.
pub(crate) fn is_switched_off(flag: &Arg) -> bool {
    flag.get_env().and_then(env::var_os).is_some_and(|value| is_off(&value))
}

fn is_off(value: &OsStr) -> bool {
    OFF.iter().any(|off| value.eq_ignore_ascii_case(off))
}

pub(super) fn tolerant(command: Command) -> Command {
    command.mut_args(read_variable).mut_subcommands(tolerant)
}

/// Removes the variables that conflict with the command line.
pub(super) fn without_conflicts(root: Command, words: &[OsString]) -> Command {
    let root = mut_named_args(root, words, &read_variable);
    match read(&root, words) {
        Some((command, arguments)) => {
            let ignored = conflicting(&command, &given(&arguments, ValueSource::CommandLine));
            let ignore =
                |option: Arg| if ignored.contains(option.get_id()) { option.env(None) } else { option };
            mut_named_args(root, words, &ignore)
        }
        None => root,
    }
}

/// The arguments that conflict with any of `given`.
pub(super) fn conflicting(command: &Command, given: &[Id]) -> Vec<Id> {
    let mut found = Vec::new();
    for (one, other) in ALTERNATIVES.map(|(one, other)| (Id::from(one), Id::from(other))) {
        found.extend(given.contains(&one).then(|| other.clone()));
        found.extend(given.contains(&other).then_some(one));
    }
    for option in command.get_arguments() {
        // A conflict is declared on only one of the two arguments.
        for other in command.get_arg_conflicts_with(option) {
            let (one, other) = (option.get_id(), other.get_id());
            found.extend(given.contains(one).then(|| other.clone()));
            found.extend(given.contains(other).then(|| one.clone()));
        }
    }
    found
}

fn with_raw_values(command: Command) -> Command {
    let plain = |option: Arg| match option.get_action().takes_values() {
        true => option.value_parser(value_parser!(OsString)),
        false => option,
    };
    command.mut_args(plain).mut_subcommands(with_raw_values)
}

/// The innermost subcommand and its arguments.
fn innermost(command: &Command, matches: &ArgMatches) -> Option<(Command, ArgMatches)> {
    let (name, inner) = matches.subcommand()?;
    let command = command.find_subcommand(name)?;
    innermost(command, inner).or_else(|| Some((command.clone(), inner.clone())))
}

fn read_variable(option: Arg) -> Arg {
    let option = option.hide_env_values(true);
    let Some(value) = option.get_env().and_then(env::var_os) else { return option };
    let flag = matches!(option.get_action(), ArgAction::SetTrue);
    // A flag that is off must not conflict with other options.
    if value.is_empty() || flag && is_off(&value) {
        option.env(None)
    } else if flag {
        option.value_parser(BoolishValueParser::new())
    } else {
        option
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_json_flag_before_two_dashes() {
        assert!(wants_json(["get", "--jsn", "--json"]));
        assert!(!wants_json(["lock", "l", "--", "jq", "--json"]));
        assert!(!wants_json(["get", "json"]));
    }
}
