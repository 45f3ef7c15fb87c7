//! The CLI's commands and options, from the help that clap prints.

use std::path::Path;

use super::text::{from_plain, paragraph, spans, table};
use crate::markdown::anchor;
use crate::run::output;

const INTRODUCTION: &str = "The [CLI reference](cli.md) has the rules for configuration files, exit statuses and \
    signals. An option's environment variable is `PAXOSKV_` and its name, as in `PAXOSKV_SECRET_FILE` for \
    `--secret-file`, unless the tables name another.";

/// An option that at least this many commands have in the same form is described once.
const COMMON: usize = 15;

/// The indentation of the description of an option.
const DESCRIPTION: &str = "          ";

/// The help of one command.
#[derive(Default)]
pub(super) struct Help {
    about: String,
    usage: String,
    /// Each heading, with the names of its commands.
    groups: Vec<(String, Vec<String>)>,
    /// Each argument or option, such as `--at <ADDR>`, with the lines that describe it.
    options: Vec<(String, String)>,
    /// The text after the options.
    notes: String,
}

impl Help {
    pub(super) fn of(program: &Path, command: &str) -> Result<Self, String> {
        let text = output(super::paxoskv(program).arg("help").args(command.split_whitespace()));
        text.and_then(|text| Self::parse(&text)).ok_or(format!("cannot read `paxoskv help {command}`"))
    }

    fn parse(text: &str) -> Option<Self> {
        let (about, rest) = text.split_once("\nUsage: ")?;
        let (usage, rest) = rest.split_once("\n\n")?;
        let usage = usage.lines().map(str::trim).collect::<Vec<_>>().join("\n");
        let mut help = Self { about: about.to_owned(), usage, ..Self::default() };
        let mut heading = "";
        for line in rest.lines() {
            if !help.notes.is_empty() || line.starts_with(|c| c != ' ') && !line.ends_with(':') {
                help.notes += &format!("{line}\n");
            } else if line.starts_with(|c| c != ' ') {
                heading = line.trim_end_matches(':');
                help.groups.push((heading.to_owned(), Vec::new()));
            } else if line.trim().is_empty() {
            } else if !["Arguments", "Options"].contains(&heading) {
                let name = line.get(2..)?.split(' ').next().filter(|name| !["", "help"].contains(name));
                help.groups.last_mut()?.1.extend(name.map(str::to_owned));
            } else if let Some(words) = line.strip_prefix(DESCRIPTION) {
                help.options.last_mut()?.1 += &format!("{words}\n");
            } else {
                help.options.push((line.trim().to_owned(), String::new()));
            }
        }
        help.groups.retain(|(_, commands)| !commands.is_empty());
        help.options.retain(|(name, _)| name != "-h, --help");
        Some(help)
    }

    pub(super) fn has(&self, option: &str) -> bool {
        self.options.iter().any(|(name, _)| flag(name) == option)
    }
}

/// An option without its value.
fn flag(option: &str) -> &str {
    option.split(' ').find(|word| word.starts_with("--")).unwrap_or(option)
}

/// An option's name, description and default.
fn row((name, description): &(String, String)) -> [String; 3] {
    let description = description.replacen("\nPossible values:", ".", 1);
    let lines =
        description.lines().map(|line| match line.strip_prefix("- ").and_then(|it| it.split_once(':')) {
            Some((value, meaning)) => format!("`{value}`: {}.", meaning.trim()),
            None => line.trim().to_owned(),
        });
    let mut text = lines.collect::<Vec<_>>().join(" ");
    let mut take = |label: &str| {
        let (before, rest) = text.rsplit_once(&format!(" [{label}: "))?;
        let (value, after) = rest.split_once(']')?;
        let value = value.to_owned();
        text = format!("{before}{after}");
        Some(value)
    };
    let (variable, default, values) = (take("env"), take("default"), take("possible values"));
    let usual = format!("PAXOSKV_{}", flag(name).trim_start_matches('-').replace('-', "_").to_uppercase());
    text.extend(values.map(|values| format!(": {}", spans(values.split(", ")))));
    text.extend(variable.filter(|name| *name != usual).map(|name| format!(". Variable: {name}")));
    [format!("`{name}`"), from_plain(&text), from_plain(&default.unwrap_or_default())]
}

fn options<'a>(options: impl IntoIterator<Item = &'a (String, String)>) -> String {
    table(["Option", "Meaning", "Default"], options.into_iter().map(row))
}

fn prose(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(from_plain).filter(|text| !text.is_empty());
    paragraphs.map(|text| paragraph(&if text.ends_with('.') { text } else { text + "." })).collect()
}

/// The help of a command, or else those of its subcommands.
fn leaves(program: &Path, command: &str) -> Result<Vec<(String, Help)>, String> {
    let help = Help::of(program, command)?;
    if help.groups.is_empty() {
        return Ok(vec![(command.to_owned(), help)]);
    }
    let mut found = Vec::new();
    for name in help.groups.iter().flat_map(|(_, names)| names) {
        found.extend(leaves(program, &format!("{command} {name}"))?);
    }
    Ok(found)
}

pub(super) fn page(program: &Path) -> Result<String, String> {
    let root = Help::of(program, "")?;
    let mut groups = Vec::new();
    for (heading, names) in &root.groups {
        let commands: Result<Vec<_>, _> = names.iter().map(|name| leaves(program, name)).collect();
        groups.push((heading, commands?.into_iter().flatten().collect::<Vec<_>>()));
    }
    let all = || groups.iter().flat_map(|(_, commands)| commands).flat_map(|(_, help)| &help.options);
    let is_own = |option: &&(String, String)| !root.options.contains(option);
    let mut common = Vec::new();
    for option in all().filter(is_own) {
        if !common.contains(&option) && all().filter(|other| *other == option).count() >= COMMON {
            common.push(option);
        }
    }

    let mut page = paragraph(INTRODUCTION);
    let link = |(name, _): &(String, Help)| format!("[`{name}`](#{})", anchor(&format!("paxoskv {name}")));
    let links = |commands: &[(String, Help)]| commands.iter().map(link).collect::<Vec<_>>().join(", ");
    page += &table(["Purpose", "Commands"], groups.iter().map(|(name, all)| [name.to_string(), links(all)]));
    page += &format!("## Global options\n\n{}", options(&root.options));
    page += &format!("## Common options\n\n{}", options(common.iter().copied()));
    for (heading, commands) in &groups {
        page += &format!("## {heading}\n\n");
        for (name, help) in commands {
            page += &format!("### paxoskv {name}\n\n{}```text\n{}\n```\n\n", prose(&help.about), help.usage);
            let (shared, own): (Vec<_>, Vec<_>) =
                help.options.iter().filter(is_own).partition(|option| common.contains(option));
            page += &options(own);
            if !shared.is_empty() {
                let names = spans(shared.iter().map(|(name, _)| flag(name)));
                page += &paragraph(&format!("[Common options](#common-options): {names}."));
            }
            page += &prose(&help.notes);
        }
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_groups_options_and_notes() {
        let text = "About

Usage: x

Read:
  get   One
        more
  help  Two

Options:
      --ttl <T>
          A long
          time

          [env: PAXOSKV_SET_TTL]
          [default: 1s]

Note this.
";
        let help = Help::parse(text).unwrap();
        assert_eq!(help.groups, [("Read".to_owned(), vec!["get".to_owned()])]);
        assert_eq!(row(&help.options[0]), ["`--ttl <T>`", "A long time. Variable: `PAXOSKV_SET_TTL`", "1s"]);
        assert_eq!(help.notes, "Note this.\n");
    }
}
