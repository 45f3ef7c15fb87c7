//! A time limit for programs that tests wait for, so that a hang fails one test instead of stopping the suite.

use std::process::Command;

/// The same command, but it fails after 15 minutes, and is killed with its children. Set its streams afterwards.
pub(crate) fn bounded(command: &Command) -> Command {
    let mut timeout = Command::new("timeout");
    timeout.args(["--verbose", "--kill-after=10", "900"]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => timeout.env(name, value),
            None => timeout.env_remove(name),
        };
    }
    if let Some(directory) = command.get_current_dir() {
        timeout.current_dir(directory);
    }
    timeout
}
