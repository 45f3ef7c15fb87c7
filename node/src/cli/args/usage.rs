//! Command lines that make no sense, in one line: what is wrong, what is probably meant, and how the command is used.

use clap::error::{ContextKind, ContextValue};
use clap::{Command, CommandFactory};

use crate::cli::failure::{Exit, Failure};

/// The failure of a line of this grammar; `help` is the command that tells more.
pub(crate) fn failure<T: CommandFactory>(error: &clap::Error, help: &str) -> Failure {
    let text = error.to_string();
    let mut parts = text.split("\n\n").map(in_one_line);
    let first = parts.next().unwrap_or_default();
    let mut message = hide_ticket(error, first.strip_prefix("error: ").unwrap_or(&first));
    let (mut tip, mut usage) = (None, None);
    for part in parts {
        match part.strip_prefix("tip: ") {
            Some(text) => tip = Some(text.to_owned()),
            None if part.starts_with("Usage: ") => usage = Some(part),
            None => {}
        }
    }
    let mut all = T::command();
    all.build();
    if let Some(meant) = meant(&mut all, error) {
        tip = Some(format!("a similar subcommand exists: '{}'", meant.get_name()));
        usage = Some(in_one_line(&meant.render_usage().to_string()));
    }
    if let Some(tip) = tip {
        message += &format!("; {tip}");
    }
    if let Some(usage) = usage {
        message += &format!(". {usage}");
    }
    Failure::new(Exit::Usage, format!("{message} (see `{help}`)"))
}

fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The command that was probably meant by one that there is not: the most similar one, if no more than a third of its letters
/// differ, or one.
fn meant<'a>(all: &'a mut Command, error: &clap::Error) -> Option<&'a mut Command> {
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let distance = |command: &&mut Command| strsim::osa_distance(command.get_name(), typed);
    let is_similar = |command: &&mut Command| distance(command) <= (command.get_name().len() / 3).max(1);
    let all = all.get_subcommands_mut().flat_map(with_inner).filter(|command| !command.is_hide_set());
    all.filter(is_similar).min_by_key(distance)
}

/// The commands of a command, or itself where it has none.
fn with_inner(command: &mut Command) -> Vec<&mut Command> {
    if command.has_subcommands() { command.get_subcommands_mut().collect() } else { vec![command] }
}

/// The message without the value of --ticket, which is a secret even where it is not whole.
fn hide_ticket(error: &clap::Error, message: &str) -> String {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let value = context(ContextKind::InvalidValue);
    if context(ContextKind::InvalidArg).starts_with("--ticket") && !value.is_empty() {
        return message.replace(&value, "…");
    }
    message.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::Cli;
    use crate::cli::args::environment;

    #[track_caller]
    fn refused(line: &str) -> String {
        let error = environment::parse::<Cli>(line.split(' ')).map(drop).expect_err(line);
        let failure = failure::<Cli>(&error, "paxoskv --help");
        assert!(failure.exit == Exit::Usage && !failure.message.contains('\n'), "{failure:?}");
        failure.line(false).expect("an error")
    }

    #[test]
    fn the_nearest_command_and_its_usage_are_named() {
        for (line, words) in [
            ("paxoskv gte k", &["'gte'", "'get'", "Usage: paxoskv get [OPTIONS] <KEY>"][..]),
            ("paxoskv bucket creat b", &["'creat'", "'create'", "Usage: paxoskv bucket create"]),
            ("paxoskv put k", &["<VALUE>", "Usage: paxoskv put"]),
            ("paxoskv put k v --erasble", &["--erasble", "'--erasable'", "Usage: paxoskv put"]),
            ("paxoskv frobnicate", &["'frobnicate'", "Usage: paxoskv", "paxoskv --help"]),
        ] {
            let message = refused(line);
            for word in words {
                assert!(message.contains(word), "{word} in {message}");
            }
        }
    }

    #[test]
    fn a_ticket_is_not_shown_where_it_is_wrong() {
        for line in [
            "paxoskv node --ticket PAXOSKV:SECRET",
            "paxoskv node --ticket=SECRET",
            "paxoskv node PAXOSKV:SECRET",
            "paxoskv paxoskv:SECRET",
            "paxoskv node 1 --paxoskv:SECRET",
        ] {
            let message = refused(line);
            assert!(!message.contains("SECRET") && message.contains('…'), "{message}");
        }
    }

    #[test]
    fn help_shows_no_values_of_the_environment() {
        fn check(command: &mut Command) {
            let help = command.render_long_help().to_string();
            assert!(!help.contains("[env: PAXOSKV_TICKET="), "{help}");
            for option in command.get_arguments().filter(|option| option.get_env().is_some()) {
                assert!(option.is_hide_env_values_set(), "{option}");
            }
            command.get_subcommands_mut().for_each(check);
        }
        check(&mut environment::tolerant(Cli::command()));
    }
}
