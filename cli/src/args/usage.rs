//! Condenses clap's errors to one line: the problem, a suggestion and the usage.

use clap::error::{ContextKind, ContextValue};
use clap::{Command, CommandFactory};

use crate::failure::{Exit, Failure};

/// Converts an error from parsing `T`. `help` is the command to suggest for details.
pub(crate) fn failure<T: CommandFactory>(error: &clap::Error, help: &str) -> Failure {
    let text = error.to_string();
    let mut parts = text.split("\n\n").map(in_one_line);
    let first = parts.next().unwrap_or_default();
    let mut message = redact_ticket(error, first.strip_prefix("error: ").unwrap_or(&first));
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
    if let Some(closest) = closest(&mut all, error) {
        tip = Some(format!("a similar subcommand exists: '{}'", closest.get_name()));
        usage = Some(in_one_line(&closest.render_usage().to_string()));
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

/// The subcommand closest to an unknown one. The edit distance may be a third of its length, or 1 for short names.
fn closest<'a>(all: &'a mut Command, error: &clap::Error) -> Option<&'a mut Command> {
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let distance = |command: &&mut Command| strsim::osa_distance(command.get_name(), typed);
    let is_similar = |command: &&mut Command| distance(command) <= (command.get_name().len() / 3).max(1);
    let all = all.get_subcommands_mut().flat_map(leaves).filter(|command| !command.is_hide_set());
    all.filter(is_similar).min_by_key(distance)
}

/// The candidate that is closest to `typed`, if any is close. Case, separators and the suffix `file` are ignored.
pub(super) fn most_similar<'a, T>(typed: &str, candidates: impl Iterator<Item = (&'a str, T)>) -> Option<T> {
    let plain = |name: &str| name.to_lowercase().replace(['-', '_'], "").trim_end_matches("file").to_owned();
    let typed = plain(typed);
    let close = candidates.filter_map(|(name, candidate)| {
        let name = plain(name);
        let distance = strsim::osa_distance(&name, &typed);
        (distance <= name.len() / 4).then_some((distance, candidate))
    });
    close.min_by_key(|(distance, _)| *distance).map(|(_, candidate)| candidate)
}

/// The subcommands of `command`, or `command` itself if it has none.
fn leaves(command: &mut Command) -> Vec<&mut Command> {
    if command.has_subcommands() { command.get_subcommands_mut().collect() } else { vec![command] }
}

/// Redacts the value of `--ticket`, which is secret even if it is malformed.
fn redact_ticket(error: &clap::Error, message: &str) -> String {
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
    use crate::args::{Cli, environment};

    #[track_caller]
    fn refused(line: &str) -> String {
        let error = environment::parse::<Cli>(Cli::command(), line.split(' ')).map(drop).expect_err(line);
        let failure = failure::<Cli>(&error, "paxoskv --help");
        assert!(failure.exit == Exit::Usage && !failure.message.contains('\n'), "{failure:?}");
        failure.line(false, &[]).expect("an error")
    }

    #[test]
    fn suggests_closest_command_with_usage() {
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
    fn redacts_invalid_tickets() {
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
    fn help_hides_environment_values() {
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
