//! Names the options, variables and configuration keys that have no effect on a command.
//!
//! Except for [`Audit::why_unused`], the checks derive from clap's command tree, so they also cover new options.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, ValueHint};
use tracing::level_filters::LevelFilter;

use super::config::{self, Config};
use super::environment::{self, PREFIX, all_arguments};
use super::{PassArgs, usage};
use crate::failure::{Exit, Failure};
use crate::system::warnings::{self, warn};

/// The options that clients have in common and nodes lack.
const CLIENT_OPTIONS: [&str; 3] = ["at", "timeout", "json"];

/// A valid command line.
pub(crate) struct Audit<'a> {
    root: &'a Command,
    command: Command,
    /// The unparsed arguments from all sources.
    arguments: ArgMatches,
    config: Option<&'a Config>,
    /// The command line without the file's options.
    typed: &'a [OsString],
}

impl<'a> Audit<'a> {
    /// Returns `None` for a hidden command, whose parent process has done the checks.
    pub(crate) fn new(root: &'a Command, typed: &'a [OsString], config: Option<&'a Config>) -> Option<Self> {
        let words = config.map_or_else(|| typed.to_vec(), |config| config.complete(root, typed.to_vec()));
        let narrowed = environment::narrowed(root, &words);
        let (command, _) = environment::read(&narrowed, &words)?;
        let (_, arguments) = environment::read(&environment::without_conflicts(narrowed, &words), &words)?;
        (!command.is_hide_set()).then_some(Self { root, command, arguments, config, typed })
    }

    /// Checks the command line of the process. `shell` builds the commands of the shell.
    pub(crate) fn check_process(&self, shell: fn() -> Command) -> Result<(), Failure> {
        if self.command.get_name() == "ticket" && !self.makes_pass() {
            self.guard_secret()?;
        }
        let shell = self.has_shell().then(shell);
        for name in environment::variables() {
            match find_variable(self.root, &name) {
                // The shell checks these for each of its commands.
                Some(_) if shell.as_ref().is_some_and(|shell| find_variable(shell, &name).is_some()) => {}
                Some(option) => self.check_variable(&name, option),
                None => warn(format!("{name} is ignored: there is no such variable{}", self.suggest(&name))),
            }
        }
        if let Some(config) = self.config {
            config.keys().for_each(|key| self.check_key(config, key));
        }
        let needs_data_home = self.options().any(|option| option.get_id() == "data")
            && !self.is_given("data")
            && !self.is_given("memory");
        for (name, is_read) in [("XDG_DATA_HOME", needs_data_home), ("XDG_STATE_HOME", self.has_shell())] {
            if is_read
                && env::var_os(name).is_some_and(|dir| !dir.is_empty() && Path::new(&dir).is_relative())
            {
                warn(format!("{name} is ignored: it must be an absolute path"));
            }
        }
        self.check_options();
        Ok(())
    }

    pub(crate) fn check_shell_command(&self) {
        for name in environment::variables() {
            if let Some(option) = find_variable(self.root, &name) {
                self.check_variable(&name, option);
            }
        }
        self.check_options();
    }

    /// `known` is an option of any command that reads the variable.
    fn check_variable(&self, name: &str, known: &Arg) {
        let Some(option) = self.options().find(|option| variable(option) == Some(name)) else {
            return self.report_unread(name, known);
        };
        if is_empty(name) {
            if !self.is_given(option.get_id().as_str()) {
                warn(format!("{name} is ignored: it is empty; give it a value or unset it"));
            }
        } else if option.get_action().takes_values() || !environment::is_switched_off(option) {
            self.check_conflict(name, option);
        }
    }

    fn check_key(&self, config: &Config, key: &str) {
        let name = format!("{}: `{key}`", config.location(key));
        let has_key = |option: &&Arg| config::name(option) == Some(key);
        if key == config::OPTION {
            warn(format!("{name} is ignored: a file cannot include another"));
        } else if let Some(option) = self.options().find(has_key) {
            if !config.is_switched_off(key) {
                self.check_conflict(&name, option);
            }
            if !environment::overridden(self.root, self.typed).contains(option.get_id())
                && let Some(problem) = config.misreading(key, option)
            {
                warn(format!("{name} {problem}"));
            }
        } else if let Some(known) = all_arguments(self.root).into_iter().find(has_key) {
            self.report_unread(&name, known);
        }
    }

    fn check_conflict(&self, name: &str, option: &Arg) {
        let conflicting = environment::conflicting(&self.command, std::slice::from_ref(option.get_id()));
        let wins =
            |other: &&Arg| conflicting.contains(other.get_id()) && self.is_given(other.get_id().as_str());
        if let Some(winner) = self.options().find(wins) {
            warn(format!("{name} is ignored: {} overrides it", shown(winner)));
        }
    }

    fn report_unread(&self, name: &str, known: &Arg) {
        let mut message = format!("{name} is ignored: `{}` does not read it", self.command.get_name());
        let namesake = self.options().find(|own| own.get_long().is_some() && own.get_id() == known.get_id());
        if let Some(variable) = namesake.and_then(variable) {
            message += &format!("; set {variable} for its {}", shown(known));
            if self.command.get_name() == "ticket" && !self.makes_pass() {
                message += ". The output is a ticket with the cluster's secret, not a pass";
            }
        }
        report(message, self.is_shared(known));
    }

    /// Nodes and clients share a file or an environment by design, so each other's settings are not a mistake.
    fn is_shared(&self, option: &Arg) -> bool {
        if CLIENT_OPTIONS.contains(&option.get_id().as_str()) {
            // Users would expect the other two to apply to the shell's commands.
            return option.get_id() == "at" || !self.has_shell();
        }
        let node = self.root.find_subcommand("node");
        !["node", "bootstrap", "demo"].contains(&self.command.get_name())
            && node.is_some_and(|node| node.get_arguments().any(|own| own.get_env() == option.get_env()))
    }

    fn check_options(&self) {
        for option in self.options().filter(|option| self.is_given(option.get_id().as_str())) {
            let (id, name) = (option.get_id().as_str(), shown(option));
            let source = || config::source_of(self.config, self.root, self.typed, &name);
            let origin = || source().map_or_else(|| name.clone(), |source| format!("{source}: {name}"));
            if let Some(why) = self.why_unused(id) {
                let is_expected = source().is_some() && self.is_shared(option);
                report(format!("{} is ignored: {why}", origin()), is_expected);
            }
            for value in self.arguments.get_raw(id).into_iter().flatten() {
                if let Some(problem) = misreading(option, &value.to_string_lossy()) {
                    warn(format!("{} {problem}", origin()));
                }
            }
        }
    }

    /// The combinations in which an option means nothing. Released versions accept them, so they cannot be conflicts.
    fn why_unused(&self, id: &str) -> Option<&'static str> {
        match id {
            "bound_to_bucket" if !self.is_given("bound_to") => Some("it needs --bound-to"),
            "until" | "bound_to" | "bound_to_session" | "ephemeral"
                if self.command.get_name() == "update" && !self.is_given("default") =>
            {
                Some("only an update with --default creates a key")
            }
            "conflict_exit_code" if self.is_given("steal") => Some("--steal takes a lock that is held"),
            "conflict_exit_code" if !self.is_given("timeout") => Some("it needs --timeout"),
            "default" if self.is_given("wait") => Some("--wait prints a stored value or fails"),
            "at" | "peers" | "cluster" | "cluster_size" | "ca_file" | "timeout" | "max_key" | "max_value"
                if self.makes_pass() =>
            {
                Some("a pass is signed offline, and is valid wherever its secret is")
            }
            "peers" if self.is_given("at") => Some("--at overrides it"),
            "peers" if self.is_given("ticket") => Some("--ticket overrides it"),
            _ => None,
        }
    }

    /// Fails if a variable suggests that the user wants a pass. A warning would come too late for the secret.
    fn guard_secret(&self) -> Result<(), Failure> {
        let pass = pass_options();
        for name in environment::variables() {
            let problem = if find_variable(&pass, &name).is_some() && is_empty(&name) {
                "is empty".into()
            } else if name == "PAXOSKV_PREFIX" {
                // Not so for PAXOSKV_BUCKET, which scripts export for all their commands.
                "applies only to `watch` (did you mean PAXOSKV_PASS_PREFIX?)".into()
            } else if find_variable(self.root, &name).is_none()
                && (name.starts_with("PAXOSKV_PASS_")
                    || similar_variable(pass.get_arguments(), &name).is_some())
            {
                format!("is not a known variable{}", self.suggest(&name))
            } else {
                continue;
            };
            let message = format!(
                "{name} {problem}, so the output would contain the cluster's secret; for a pass use --read-only, \
                 --metrics, --prefix, --bucket or --for, and for a ticket unset the variable"
            );
            return Err(Failure::new(Exit::Usage, message));
        }
        Ok(())
    }

    fn suggest(&self, name: &str) -> String {
        let similar = similar_variable(self.options(), name);
        let similar = similar.or_else(|| similar_variable(all_arguments(self.root), name));
        similar.map_or_else(String::new, |similar| format!(" (did you mean {similar}?)"))
    }

    fn options(&self) -> impl Iterator<Item = &Arg> {
        self.command.get_arguments().chain(self.root.get_arguments())
    }

    fn is_given(&self, id: &str) -> bool {
        self.arguments.ids().any(|present| present == id)
            && self.arguments.value_source(id) >= Some(ValueSource::EnvVariable)
    }

    fn has_shell(&self) -> bool {
        match self.command.get_name() {
            "node" | "bootstrap" => self.is_given("shell"),
            name => name == "demo",
        }
    }

    fn makes_pass(&self) -> bool {
        self.command.get_name() == "ticket"
            && pass_options().get_arguments().any(|option| self.is_given(option.get_id().as_str()))
    }
}

fn report(message: String, is_expected: bool) {
    if is_expected {
        tracing::info!(target: warnings::TARGET, "{message}");
    } else {
        warn(message);
    }
}

/// Describes how a valid value differs from what the user probably meant.
fn misreading(option: &Arg, value: &str) -> Option<String> {
    match variable(option) {
        _ if option.get_value_hint() == ValueHint::AnyPath => (Path::new(value).starts_with("~")
            || value.starts_with('$'))
        .then(|| format!("is the literal path {value:?}: `~` and variables are not expanded")),
        Some("PAXOSKV_PASS_PREFIX") if value.is_empty() => {
            Some("is empty, so the pass covers every name in its bucket".into())
        }
        Some("PAXOSKV_LOG") if value.is_empty() => Some("is ignored: it is empty".into()),
        Some("PAXOSKV_LOG") => {
            let is_module =
                |word: &str| word.contains(['=', ':', '_']) || ["paxoskv", "libp2p"].contains(&word);
            let word =
                value.split(',').find(|word| !is_module(word) && word.parse::<LevelFilter>().is_err())?;
            Some(format!(
                "reads {word:?} as a module; the levels are off, error, warn, info, debug and trace"
            ))
        }
        _ => None,
    }
}

fn pass_options() -> Command {
    PassArgs::augment_args(Command::new("pass"))
}

fn is_empty(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| value.is_empty())
}

fn variable(option: &Arg) -> Option<&str> {
    option.get_env().and_then(OsStr::to_str)
}

fn find_variable<'a>(root: &'a Command, name: &str) -> Option<&'a Arg> {
    all_arguments(root).into_iter().find(|option| variable(option) == Some(name))
}

/// Compares `name` with the options' names too, because some of them differ from their variables.
fn similar_variable<'a>(options: impl IntoIterator<Item = &'a Arg>, name: &str) -> Option<&'a str> {
    let spellings = options.into_iter().filter_map(|option| {
        let variable = variable(option)?;
        let short = variable.strip_prefix(PREFIX)?;
        Some([(short, variable), (option.get_long().unwrap_or(short), variable)])
    });
    usage::most_similar(name.get(PREFIX.len()..)?, spellings.flatten())
}

/// An argument as the usage shows it: `--bucket` or `KEY`.
fn shown(option: &Arg) -> String {
    option.get_long().map_or_else(|| option.get_id().as_str().to_uppercase(), |long| format!("--{long}"))
}
