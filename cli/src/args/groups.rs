//! Lists the commands in groups in the help, which clap cannot do itself.

use std::ffi::OsString;

use clap::Command;

use super::environment::is_named;

/// Each group's heading and commands.
const GROUPS: [(&str, &[&str]); 8] = [
    ("Run a server", &["node", "bootstrap", "relay", "demo"]),
    ("Write keys", &["put", "set", "swap", "update", "erase", "bucket"]),
    ("Read keys", &["get", "keys", "watch", "owner"]),
    ("Coordinate", &["lock", "locks", "sessions"]),
    ("Monitor", &["status", "seats", "check", "bench"]),
    ("Change the seats", &["replace", "resize", "recover"]),
    ("Back up", &["backup", "restore", "inspect"]),
    ("Set up", &["ticket", "completions", "man", "help"]),
];

/// Groups the commands in the help of `root`. A command line that names a command cannot show that help, and is spared
/// the work.
pub(crate) fn in_help(root: Command, words: &[OsString]) -> Command {
    if root.get_subcommands().any(|command| is_named(command, words)) {
        return root;
    }
    // clap aligns, wraps and colours the entries.
    let list = root.clone().help_template("{subcommands}").render_help();
    let entries = entries(&list.to_string(), &list.ansi().to_string());
    let style = *root.get_styles().get_header();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n\n");
    for (heading, names) in GROUPS {
        template += &format!("{style}{heading}:{style:#}\n");
        for name in names {
            template.extend(entries.iter().filter(|(owner, _)| owner == name).map(|(_, line)| line.as_str()));
        }
        template.push('\n');
    }
    root.help_template(format!("{template}{style}Options:{style:#}\n{{options}}"))
}

/// Each line of the styled list, after the name of the command that it belongs to.
fn entries(plain: &str, styled: &str) -> Vec<(String, String)> {
    let mut name = "";
    let lines = plain.lines().zip(styled.lines()).filter(|(plain, _)| !plain.trim().is_empty());
    lines
        .map(|(plain, styled)| {
            if !plain.starts_with("   ") {
                name = plain.split_whitespace().next().unwrap_or_default();
            }
            (name.to_owned(), format!("{styled}\n"))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn grouping_keeps_every_line_of_the_help() {
        let lines = |mut command: Command| {
            let help = command.render_long_help().to_string();
            let mut lines: Vec<_> =
                help.lines().filter(|line| line.starts_with("  ")).map(str::to_owned).collect();
            lines.sort_unstable();
            lines
        };
        let mut grouped = in_help(Cli::command(), &[]);
        assert_eq!(lines(grouped.clone()), lines(Cli::command()));
        assert!(grouped.render_help().to_string().contains("\n\nCoordinate:\n  lock "));
    }
}
