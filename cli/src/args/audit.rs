//! Refuses the options, variables and configuration keys that would not do what the user probably meant.
//!
//! Commands share a file or an environment by design, so a setting for another command is only logged at level `info`.

use std::env;
use std::ffi::OsString;
use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, ValueHint};
use paxoskv::codec::Quoted;
use paxoskv::ws::peers::split;
use tracing::level_filters::LevelFilter;

use super::config::{self, Config};
use super::environment::{self, PREFIX, all_arguments, variable};
use super::{PassArgs, usage};
use crate::failure::{Exit, Failure};
use crate::system::warnings::{self, warn};

/// The options whose variable must not be empty, as it is after `PAXOSKV_BUCKET=$UNSET`. Their defaults would select
/// other data, or drop a condition, a lease or TLS.
const NEVER_EMPTY: [&str; 15] = [
    "at",
    "peers",
    "ticket",
    "cluster",
    "config",
    "data",
    "bucket",
    "if_version",
    "until",
    "ttl",
    "bound_to",
    "bound_to_bucket",
    "bound_to_session",
    "tls_cert",
    "tls_key",
];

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
        if self.command.get_name() == "ticket" {
            self.guard_secret()?;
        }
        let shell = self.has_shell().then(shell);
        let in_shell = shell.as_ref().map(all_arguments).unwrap_or_default();
        for name in environment::variables() {
            if find_variable(self.root, &name).is_none() {
                self.check_unknown(&name, &in_shell)?;
            } else if !in_shell.iter().any(|option| variable(option) == Some(name.as_str())) {
                self.check_variable(&name)?;
            }
        }
        self.check_keys(&in_shell)?;
        self.check_homes()?;
        self.check_options()
    }

    pub(crate) fn check_shell_command(&self) -> Result<(), Failure> {
        for name in environment::variables().iter().filter(|name| find_variable(self.root, name).is_some()) {
            self.check_variable(name)?;
        }
        self.check_keys(&[])?;
        self.check_options()
    }

    /// Refuses a misspelling of a variable that would apply. Any other name may belong to another program.
    fn check_unknown(&self, name: &str, in_shell: &[&Arg]) -> Result<(), Failure> {
        let overridden = environment::overridden(self.root, self.typed);
        let options = self.options().chain(in_shell.iter().copied());
        let unset = options.filter(|option| !overridden.contains(option.get_id()));
        if let Some(meant) = similar_variable(unset, name) {
            return Err(refusal(format!("{name} is not a known variable (did you mean {meant}?)")));
        }
        warn(format!("{name} is ignored: there is no such variable{}", self.suggest(name)));
        Ok(())
    }

    /// Checks a variable that some command reads.
    fn check_variable(&self, name: &str) -> Result<(), Failure> {
        match self.options().find(|option| variable(option) == Some(name)) {
            None => self.log_unread(name),
            Some(option) if !is_empty(name) => self.log_conflict(name, option),
            Some(option)
                if NEVER_EMPTY.contains(&option.get_id().as_str()) && !self.is_overridden(option) =>
            {
                return Err(refusal(format!("{name} is empty; give it a value or unset it")));
            }
            Some(_) => {}
        }
        Ok(())
    }

    /// Checks the file's keys. The shell's commands check those of `in_shell` themselves.
    fn check_keys(&self, in_shell: &[&Arg]) -> Result<(), Failure> {
        let Some(config) = self.config else { return Ok(()) };
        for key in config.keys() {
            let name = format!("{}: `{key}`", config.location(key));
            let has_key = |option: &Arg| config::name(option) == Some(key);
            match self.options().find(|option| has_key(option)) {
                Some(option) if self.is_overridden(option) => self.log_conflict(&name, option),
                Some(option) => {
                    if let Some(problem) = config.misreading(key, option) {
                        return Err(refusal(format!("{name} {problem}")));
                    }
                }
                None if in_shell.iter().copied().any(has_key) => {}
                None => self.log_unread(&name),
            }
        }
        Ok(())
    }

    /// With an unusable value, the data or the shell's history would go to another directory.
    fn check_homes(&self) -> Result<(), Failure> {
        let needs_data_home = self.options().any(|option| option.get_id() == "data")
            && !self.is_given("data")
            && !self.is_given("memory");
        for (name, is_read) in [("XDG_DATA_HOME", needs_data_home), ("XDG_STATE_HOME", self.has_shell())] {
            let Some(dir) = env::var_os(name).filter(|dir| is_read && !dir.is_empty()) else { continue };
            if let Some(problem) = environment::stray_control("", &dir.to_string_lossy()) {
                return Err(refusal(format!("{name} {problem}")));
            }
            if Path::new(&dir).is_relative() {
                return Err(refusal(format!("{name} must be an absolute path; correct it or unset it")));
            }
        }
        Ok(())
    }

    fn log_conflict(&self, name: &str, option: &Arg) {
        let id = option.get_id();
        let conflicting = environment::conflicting(&self.command, std::slice::from_ref(id));
        let wins =
            |other: &&Arg| conflicting.contains(other.get_id()) && self.is_given(other.get_id().as_str());
        if let Some(winner) = self.options().find(wins).filter(|_| !self.is_given(id.as_str())) {
            log_ignored(name, &format!("{} overrides it", shown(winner)));
        }
    }

    fn log_unread(&self, name: &str) {
        log_ignored(name, &format!("`{}` does not read it", self.command.get_name()));
    }

    fn check_options(&self) -> Result<(), Failure> {
        self.guard_ttl()?;
        for option in self.options().filter(|option| self.is_given(option.get_id().as_str())) {
            let (id, name) = (option.get_id().as_str(), shown(option));
            let source = || config::source_of(self.config, self.root, self.typed, &name);
            let origin = || source().map_or_else(|| name.clone(), |source| format!("{source}: {name}"));
            match self.why_unused(id) {
                Some(why) if source().is_some() => log_ignored(&origin(), why),
                Some(why) => return Err(refusal(format!("{name} would have no effect: {why}"))),
                None => {}
            }
            for value in self.arguments.get_raw(id).into_iter().flatten() {
                let value = value.to_string_lossy();
                // On the command line, a key or the name of a stored cluster may have any character.
                let is_name = || is_path(option) || id.ends_with("bucket") || source().is_some();
                let stray = environment::stray_control(id, &value).filter(|_| is_name());
                if let Some(problem) = stray.or_else(|| misreading(option, &value)) {
                    return Err(refusal(format!("{} {problem}", origin())));
                }
            }
        }
        Ok(())
    }

    /// The combinations in which an option means nothing. They are no conflicts, so that a file may still set it.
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
            "cluster" if self.makes_pass() => Some("a pass is valid in every cluster that has its secret"),
            "peers" if self.is_given("at") => Some("--at overrides it"),
            "peers" if self.is_given("ticket") => Some("--ticket overrides it"),
            "libp2p_listen" | "libp2p_announce" | "libp2p_relay" if self.has_websocket_peers() => {
                Some("it needs multiaddrs as --peers")
            }
            _ => None,
        }
    }

    /// Fails if the variable of `lock --ttl` suggests that a key should expire, which it would not.
    fn guard_ttl(&self) -> Result<(), Failure> {
        let instead = match self.command.get_name() {
            "put" => "until",
            "set" | "update" => "ttl",
            _ => return Ok(()),
        };
        let expires = self.is_given("ttl") || self.is_given("until");
        if env::var_os("PAXOSKV_TTL").is_none_or(|ttl| ttl.is_empty()) || expires {
            return Ok(());
        }
        Err(refusal(format!(
            "PAXOSKV_TTL applies only to `lock`, so this key would not expire; use --{instead}, or unset the variable"
        )))
    }

    /// Fails if a variable suggests that the user wants a pass, or a narrower one.
    fn guard_secret(&self) -> Result<(), Failure> {
        let pass = pass_options();
        for name in environment::variables() {
            let is_unused = |other: &str, id: &str| name == other && !self.is_given(id);
            let problem = if find_variable(&pass, &name).is_some() && is_empty(&name) {
                "is empty".into()
            } else if is_unused("PAXOSKV_PREFIX", "prefix") || is_unused("PAXOSKV_BUCKET", "bucket") {
                format!(
                    "does not apply to `ticket` (did you mean {}?)",
                    name.replace(PREFIX, "PAXOSKV_PASS_")
                )
            } else if find_variable(self.root, &name).is_none()
                && (name.starts_with("PAXOSKV_PASS_")
                    || similar_variable(pass.get_arguments(), &name).is_some())
            {
                format!("is not a known variable{}", self.suggest(&name))
            } else {
                continue;
            };
            return Err(refusal(format!(
                "{name} {problem}, so the output could permit more than you intend; limit a pass with --read-only, \
                 --metrics, --prefix or --bucket, or unset the variable"
            )));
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

    /// Whether the command line or the environment sets this option, or one that conflicts with it.
    fn is_overridden(&self, option: &Arg) -> bool {
        environment::overridden(self.root, self.typed).contains(option.get_id())
    }

    fn has_websocket_peers(&self) -> bool {
        let peers = self.arguments.try_get_raw("peers").ok().flatten().into_iter().flatten();
        let peers: Vec<String> = peers.map(|peer| peer.to_string_lossy().into_owned()).collect();
        !peers.is_empty() && !split(&peers).iter().any(|peer| peer.starts_with('/'))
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

fn refusal(message: String) -> Failure {
    Failure::new(Exit::Usage, message)
}

fn log_ignored(name: &str, why: &str) {
    tracing::info!(target: warnings::TARGET, "{name} is ignored: {why}");
}

/// Describes how a valid value differs from what the user probably meant.
fn misreading(option: &Arg, value: &str) -> Option<String> {
    if is_path(option) && (Path::new(value).starts_with("~") || value.starts_with('$')) {
        return Some(format!(
            "is {}, but `~` and variables are not expanded; write the full path, or start a literal one with ./",
            Quoted(value)
        ));
    }
    if option.get_id() != "log" {
        return None;
    }
    let is_module = |word: &str| word.contains(['=', ':', '_']) || ["", "paxoskv", "libp2p"].contains(&word);
    let word = value.split(',').find(|word| !is_module(word) && word.parse::<LevelFilter>().is_err())?;
    Some(format!(
        "has no level {}; use off, error, warn, info, debug or trace, or MODULE=LEVEL for a module",
        Quoted(word)
    ))
}

fn is_path(option: &Arg) -> bool {
    option.get_value_hint() == ValueHint::AnyPath
}

fn pass_options() -> Command {
    PassArgs::augment_args(Command::new("pass"))
}

fn is_empty(name: &str) -> bool {
    env::var_os(name).is_some_and(|value| value.is_empty())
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
