//! The configuration file.
//!
//! The file is TOML, and its keys are the option names. The command line overrides the environment, which overrides the
//! file. This also applies to options that conflict, such as `--ticket` and `--cluster`.

use std::any::TypeId;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use clap::error::{ContextKind, ContextValue};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, Command, ValueHint};
use toml::de::DeTable;
use toml::{Table, Value};

use super::{environment, usage};
use crate::failure::{Exit, Failure};
use crate::system::text_file;

/// The option that names the file.
const OPTION: &str = "config";

/// The file of this process.
static CURRENT: OnceLock<Config> = OnceLock::new();

/// A parsed configuration file.
pub(crate) struct Config {
    path: PathBuf,
    text: String,
    settings: Table,
}

impl Config {
    /// Reads the file named by `--config` or `PAXOSKV_CONFIG`, if any.
    pub(crate) fn find(root: &Command, words: &[OsString]) -> Result<Option<Self>, Failure> {
        let Some((_, arguments)) = environment::read(root, words) else { return Ok(None) };
        let Some(path) = arguments.try_get_one::<OsString>(OPTION).ok().flatten().map(PathBuf::from) else {
            return Ok(None);
        };
        if path.as_os_str().is_empty() {
            return Err(Failure::new(Exit::Usage, "--config is empty; give it the name of a file"));
        }
        let invalid = |what: String| Failure::new(Exit::Usage, format!("{}{what}", path.display()));
        let text = text_file::read(&path).map_err(|error| invalid(format!(": {error}")))?;
        let settings: Table = text.parse().map_err(|error: toml::de::Error| {
            let line = error.span().map_or(1, |span| 1 + text[..span.start].matches('\n').count());
            invalid(format!(", line {line}: {}", error.message()))
        })?;
        let config = Self { path, text, settings };
        let known: Vec<&str> = environment::all_arguments(root).into_iter().filter_map(name).collect();
        if let Some(key) = config.keys().find(|key| !known.contains(key)) {
            let mut why = format!("{}: there is no option --{key} that a file can set", config.location(key));
            if let Some(similar) = usage::most_similar(key, known.iter().map(|name| (*name, name))) {
                why += &format!(" (did you mean `{similar}`?)");
            }
            return Err(Failure::new(Exit::Usage, why));
        }
        if config.settings.contains_key(OPTION) {
            let why = format!("{}: a file cannot include another; merge the two", config.location(OPTION));
            return Err(Failure::new(Exit::Usage, why));
        }
        Ok(Some(config))
    }

    /// Makes this the [`current`](Self::current) file.
    pub(crate) fn install(self) -> &'static Self {
        CURRENT.get_or_init(|| self)
    }

    /// The file of this process, which also applies to the commands of its shell.
    pub(crate) fn current() -> Option<&'static Self> {
        CURRENT.get()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.settings.keys().map(String::as_str)
    }

    /// Describes how the value that `option` gets from the file differs from what the user probably meant.
    pub(super) fn misreading(&self, key: &str, option: &Arg) -> Option<String> {
        let value = self.settings.get(key)?;
        let values = match value {
            Value::Array(all) if all.is_empty() && ["at", "peers"].contains(&key) => {
                return Some("is empty; list the nodes, or remove the key".into());
            }
            Value::Array(all) if matches!(option.get_action(), ArgAction::Append) => all.as_slice(),
            Value::Array(_) => return Some("takes one value; remove its brackets".into()),
            one => std::slice::from_ref(one),
        };
        let numbers = [TypeId::of::<u8>(), TypeId::of::<u32>(), TypeId::of::<u64>(), TypeId::of::<f64>()];
        let takes_number = numbers.iter().any(|number| option.get_value_parser().type_id() == *number);
        values.iter().find_map(|value| match value {
            Value::Table(_) | Value::Array(_) => {
                Some("cannot be a section or a nested value; write it as a string".into())
            }
            Value::String(path) if option.get_value_hint() == ValueHint::AnyPath => self.misplaced(path),
            Value::String(ticket) if key == "ticket" => self.misplaced(ticket.strip_prefix('@')?),
            Value::String(_) => None,
            _ => {
                let (typed, read) = (self.as_typed(key)?, to_argument(value));
                (!takes_number && typed != read)
                    .then(|| format!("would be read as {read}; quote it to keep {typed}"))
            }
        })
    }

    fn as_typed(&self, key: &str) -> Option<&str> {
        let table = DeTable::parse(&self.text).ok()?.into_inner();
        let (_, value) = table.iter().find(|(name, _)| name.get_ref() == key)?;
        self.text.get(value.span())
    }

    /// Explains a relative path that may have been meant to start at the file's directory.
    fn misplaced(&self, path: &str) -> Option<String> {
        let used = Path::new(".").canonicalize().ok()?.join(path);
        let beside = self.path.canonicalize().ok()?.parent()?.join(path);
        (used != beside && (beside.exists() || !used.exists())).then(|| {
            format!(
                "would be {}, because relative paths start at the working directory; write an absolute path",
                used.display()
            )
        })
    }

    /// Adds the file's options to `words`, except those that the command line or the environment overrides.
    pub(crate) fn complete(&self, root: &Command, words: Vec<OsString>) -> Vec<OsString> {
        let Some((command, _)) = environment::read(root, &words) else { return words };
        let overridden = environment::overridden(root, &words);
        let all = command.get_arguments().chain(root.get_arguments().filter(|option| option.is_global_set()));
        let mut added = Vec::new();
        for option in all.filter(|option| !overridden.contains(option.get_id())) {
            let Some((name, value)) = name(option).and_then(|name| self.settings.get_key_value(name)) else {
                continue;
            };
            match value {
                Value::Boolean(on) if matches!(option.get_action(), ArgAction::SetTrue) => {
                    let is_on = *on && !environment::is_switched_off(option);
                    added.extend(is_on.then(|| format!("--{name}")));
                }
                Value::Array(all) => {
                    added.extend(all.iter().map(|one| format!("--{name}={}", to_argument(one))))
                }
                one => added.push(format!("--{name}={}", to_argument(one))),
            }
        }
        // Arguments after `--` belong to another command.
        let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
        let (own, rest) = words.split_at(end);
        [own, &added.into_iter().map(OsString::from).collect::<Vec<_>>(), rest].concat()
    }

    /// The path and line number of a setting.
    pub(super) fn location(&self, name: &str) -> String {
        let has = |line: &str| {
            let name_of = line.trim_start().trim_start_matches(['"', '\'', '[']);
            name_of.split([' ', '\t', '=', '"', '\'', ']', '.']).next() == Some(name)
        };
        let line = self.text.lines().position(has).map_or(0, |at| at + 1);
        format!("{}, line {line}", self.path.display())
    }
}

/// Names the variable or file line that an invalid value came from. Returns `None` for the command line.
pub(crate) fn source(
    config: Option<&Config>,
    root: &Command,
    words: &[OsString],
    error: &clap::Error,
) -> Option<String> {
    match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(shown)) => source_of(config, root, words, shown),
        _ => None,
    }
}

/// Like [`source`], for a message that starts with an argument, such as `--timeout` or `[SEAT|_]`.
pub(crate) fn source_of(
    config: Option<&Config>,
    root: &Command,
    words: &[OsString],
    shown: &str,
) -> Option<String> {
    let long = shown.split([' ', '=', ':']).next()?.strip_prefix("--");
    let setting = long.unwrap_or_default();
    let (command, arguments) = environment::read(root, words)?;
    let mut all = command.get_arguments().chain(root.get_arguments());
    let is_match = |argument: &&Arg| match long {
        Some(long) => argument.get_long() == Some(long),
        // The seat is the only positional argument with a variable.
        None => argument.get_value_names().is_some_and(|names| shown == format!("[{}]", names[0])),
    };
    let argument = all.find(is_match)?;
    match arguments.value_source(argument.get_id().as_str()) {
        Some(ValueSource::CommandLine) => None,
        Some(ValueSource::EnvVariable) => argument.get_env().map(|name| name.to_string_lossy().into_owned()),
        _ => config
            .filter(|config| config.settings.contains_key(setting))
            .map(|config| config.location(setting)),
    }
}

/// The option's key in the file. An option whose variable has a non-standard name has no key, because it differs in
/// meaning from other commands' options of the same name.
pub(super) fn name(option: &Arg) -> Option<&str> {
    let name = option.get_long()?;
    let variable = format!("PAXOSKV_{}", name.replace('-', "_").to_uppercase());
    (option.get_env()? == &*variable).then_some(name)
}

fn to_argument(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::*;
    use crate::args::{Cli, Command};

    fn config(text: &str) -> Result<Config, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("paxoskv.toml");
        std::fs::write(&path, text).unwrap();
        let words = ["paxoskv", "node", "1", "--config", path.to_str().unwrap()].map(OsString::from);
        Config::find(&Cli::command(), &words).map(Option::unwrap).map_err(|failure| failure.message)
    }

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn command_line_overrides_file() {
        let config =
            config("cluster = 'demo'\ncluster-size = 5\nmemory = true\njoin = ['a:1', 'b:2']\njson = true\n")
                .unwrap();
        let complete = |line: &str| config.complete(&Cli::command(), words(line));
        let Ok(Command::Node(node)) =
            Cli::try_parse_from(complete("paxoskv node 1 --cluster other")).map(|cli| cli.command)
        else {
            panic!("a node")
        };
        assert_eq!((&*node.cluster, node.cluster_size, node.memory), ("other", 5, true));
        assert_eq!(node.join, ["a:1", "b:2"]);
        assert_eq!(
            complete("paxoskv lock l -- sh --json"),
            words("paxoskv lock l --json --cluster=demo --cluster-size=5 -- sh --json")
        );
    }

    #[test]
    fn drops_settings_that_conflict_with_command_line() {
        for (text, line, expected) in [
            ("data = 'd'\nlisten = 'a:1'", "paxoskv node 1 --memory", "--listen=a:1"),
            ("memory = true", "paxoskv node 1 --data d", ""),
            ("cluster = 'shop'\nsecret-file = 's'", "paxoskv node --ticket t", ""),
            ("ticket = 't'", "paxoskv node 1 --cluster shop", ""),
            ("ticket = 't'", "paxoskv node 1", "--ticket=t"),
            ("prefix = 'p'", "paxoskv watch k", ""),
            ("prefix = 'p'", "paxoskv watch", "--prefix=p"),
            // These would turn the ticket into a pass, or write among the application's keys.
            ("prefix = 'p'\nbucket = 'b'", "paxoskv ticket", ""),
            ("prefix = 'p'\nbucket = 'b'", "paxoskv bench", ""),
            // These would lead to another cluster.
            ("at = ['a:1']", "paxoskv status --peers b:2", ""),
            ("ticket = 't'", "paxoskv status --peers b:2", ""),
            // These would make keys disappear.
            ("prefix = 'p'", "paxoskv erase", ""),
            ("ttl = '5s'", "paxoskv set k v", ""),
            // Conflicts within the file are left for clap to reject.
            ("data = 'd'\nmemory = true", "paxoskv node 1", "--data=d --memory"),
        ] {
            let expected = format!("{line} {expected}");
            let complete = config(text).unwrap().complete(&Cli::command(), words(line));
            assert_eq!(complete, words(expected.trim_end()), "{text}");
        }
        let both = config("data = 'd'\nmemory = true").unwrap();
        let complete = both.complete(&Cli::command(), words("paxoskv node 1"));
        assert_eq!(
            Cli::try_parse_from(complete).unwrap_err().kind(),
            clap::error::ErrorKind::ArgumentConflict
        );
        assert!(config("for = '30d'").is_err(), "a file must not create a pass");
    }

    #[test]
    fn errors_include_line_number() {
        for (text, expected) in
            [("cluster = 'a'\nsize = 3", "line 2: there is no option --size"), ("memory = \n", "line 1: ")]
        {
            let invalid = config(text).err().expect("invalid file");
            assert!(invalid.contains(expected), "{invalid}");
        }
        let config = config("\ncluster-size = 99").unwrap();
        let (root, typed) = (Cli::command(), words("paxoskv node 1"));
        let error = Cli::try_parse_from(config.complete(&root, typed.clone())).unwrap_err();
        assert!(source(Some(&config), &root, &typed, &error).unwrap().ends_with("paxoskv.toml, line 2"));
        assert_eq!(source(Some(&config), &root, &words("paxoskv node 1 --cluster-size=99"), &error), None);
    }
}
