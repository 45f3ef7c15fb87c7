//! Environment variables, as scripts and compose files set them. An empty one counts as unset, and so does one that conflicts
//! with the command line. A switch's variable can be `1`, `yes` or `on` as well as `true`. Help does not show their values, since
//! a ticket has a secret.

use std::env;
use std::ffi::{OsStr, OsString};

use clap::builder::BoolishValueParser;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, Id, Parser, value_parser};

/// Values of a switch's variable with which the switch is off.
const OFF: [&str; 6] = ["0", "false", "f", "no", "n", "off"];

/// Reads a command line, and the environment with it.
pub(crate) fn parse<T: Parser>(words: impl IntoIterator<Item: Into<OsString>>) -> Result<T, clap::Error> {
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let mut command = without_conflicts(T::command(), &words);
    let mut matches = command.try_get_matches_from_mut(words)?;
    T::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut command))
}

/// The command that a line means, and what can be read of its arguments, though they may be wrong or incomplete. Their values are
/// taken as they are: to look into one can change what it names, such as a pipe with a ticket.
pub(crate) fn read(root: &Command, words: &[OsString]) -> Option<(Command, ArgMatches)> {
    let all = with_plain_values(tolerant(root.clone())).ignore_errors(true);
    innermost(root, &all.try_get_matches_from(words).ok()?)
}

/// The arguments that come from there, or from what wins over it.
pub(crate) fn given(arguments: &ArgMatches, source: ValueSource) -> Vec<Id> {
    let is_given = |id: &&Id| arguments.value_source(id.as_str()) >= Some(source);
    arguments.ids().filter(is_given).cloned().collect()
}

/// The arguments that are not left to a file: those that a command line and the environment give, and those that conflict with
/// one of these.
pub(crate) fn settled(root: &Command, words: &[OsString]) -> Vec<Id> {
    let root = without_conflicts(root.clone(), words);
    let Some((command, arguments)) = read(&root, words) else { return Vec::new() };
    let given = given(&arguments, ValueSource::EnvVariable);
    [conflicting(&command, &given), given].concat()
}

/// Whether a command line, or the environment, asks for JSON: also one that makes no sense otherwise. What comes after `--` is
/// another command's.
pub(crate) fn wants_json(words: impl IntoIterator<Item: AsRef<OsStr>>) -> bool {
    let mut own = words.into_iter().take_while(|word| word.as_ref() != "--");
    own.any(|word| word.as_ref() == "--json")
        || env::var_os("PAXOSKV_JSON").is_some_and(|value| !value.is_empty() && !is_off(&value))
}

/// Whether the variable of a switch says that it is off.
pub(crate) fn is_switched_off(switch: &Arg) -> bool {
    switch.get_env().and_then(env::var_os).is_some_and(|value| is_off(&value))
}

fn is_off(value: &OsStr) -> bool {
    OFF.iter().any(|off| value.eq_ignore_ascii_case(off))
}

pub(super) fn tolerant(command: Command) -> Command {
    command.mut_args(read_variable).mut_subcommands(tolerant)
}

/// The command without the variables that conflict with what is typed.
fn without_conflicts(root: Command, words: &[OsString]) -> Command {
    fn without(command: Command, variables: &[Id]) -> Command {
        let ignore =
            |option: Arg| if variables.contains(option.get_id()) { option.env(None) } else { option };
        command.mut_args(ignore).mut_subcommands(|inner| without(inner, variables))
    }
    let root = tolerant(root);
    match read(&root, words) {
        Some((command, arguments)) => {
            let typed = given(&arguments, ValueSource::CommandLine);
            without(root, &conflicting(&command, &typed))
        }
        None => root,
    }
}

/// The arguments of a command that cannot stand beside one of these.
fn conflicting(command: &Command, given: &[Id]) -> Vec<Id> {
    let mut found = Vec::new();
    for option in command.get_arguments() {
        // Only one of the two names the other.
        for other in command.get_arg_conflicts_with(option) {
            let (one, other) = (option.get_id(), other.get_id());
            found.extend(given.contains(one).then(|| other.clone()));
            found.extend(given.contains(other).then(|| one.clone()));
        }
    }
    found
}

fn with_plain_values(command: Command) -> Command {
    let plain = |option: Arg| match option.get_action().takes_values() {
        true => option.value_parser(value_parser!(OsString)),
        false => option,
    };
    command.mut_args(plain).mut_subcommands(with_plain_values)
}

/// The innermost command that is named, and its arguments.
fn innermost(command: &Command, matches: &ArgMatches) -> Option<(Command, ArgMatches)> {
    let (name, inner) = matches.subcommand()?;
    let command = command.find_subcommand(name)?;
    innermost(command, inner).or_else(|| Some((command.clone(), inner.clone())))
}

fn read_variable(option: Arg) -> Arg {
    let option = option.hide_env_values(true);
    let Some(value) = option.get_env().and_then(env::var_os) else { return option };
    let switch = matches!(option.get_action(), ArgAction::SetTrue);
    // A switch that is off must not conflict with other options.
    if value.is_empty() || switch && is_off(&value) {
        option.env(None)
    } else if switch {
        option.value_parser(BoolishValueParser::new())
    } else {
        option
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_asked_for_by_an_option_of_this_command() {
        assert!(wants_json(["get", "--jsn", "--json"]));
        assert!(!wants_json(["lock", "l", "--", "jq", "--json"]));
        assert!(!wants_json(["get", "json"]));
    }
}
