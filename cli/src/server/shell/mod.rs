//! The shell: runs the same operations as the one-shot commands, on a node in this process.
//!
//! On a terminal it shows a prompt with history and completion. Ctrl-C cancels the request or clears the line, and
//! `exit` or Ctrl-D exits. Otherwise standard input is a script: one command per line, `#` starts a comment, and errors
//! do not stop it. A script's exit status is that of the last failed command, or 0.

mod editor;
mod input;
mod line;

use std::io::IsTerminal;

use futures::StreamExt;
use paxoskv::NativeNode;
use paxoskv::calls::Statuses;

use super::leave::leave;
use crate::args::Operation;
use crate::client::deadline::Deadline;
use crate::client::operation;
use crate::client::value::Dash;
use crate::failure::{Exit, Failure};
use crate::output::{self, logs};
use crate::system::signals::{self, Signal, Signals};
use crate::system::warnings;
use input::{Input, InputLine};
use line::Line;
pub(crate) use line::grammar;

/// Runs a shell on the first node until the input ends. All the nodes then leave.
pub(crate) async fn run(nodes: &[NativeNode], banner: &str) -> Result<Exit, Failure> {
    let Some(first) = nodes.first() else { return Err(Failure::error("the shell needs a node")) };
    let interactive = std::io::stdin().is_terminal();
    let input = if interactive {
        output::line(banner)?;
        output::line("`help` lists the commands; `exit` or Ctrl-D quits.")?;
        editor::start()?
    } else {
        logs::print(format!("{banner}\n"));
        input::script()
    };
    let mut shell = Shell {
        node: first,
        statuses: first.cluster().statuses(),
        last_status: String::new(),
        signals: signals::listen()?,
        interactive,
        failed: Exit::Done,
    };
    let end = shell.run(input).await;
    let failed = shell.failed;
    logs::set_prompt(None);
    editor::restore_terminal();
    if interactive && end.is_ok() {
        output::line("Goodbye.")?;
    }
    NativeNode::expect_process_exit();
    leave(nodes).await;
    end.map(|()| if interactive { Exit::Done } else { failed })
}

struct Shell<'a> {
    node: &'a NativeNode,
    statuses: Statuses,
    last_status: String,
    signals: Signals,
    interactive: bool,
    failed: Exit,
}

impl Shell<'_> {
    async fn run(&mut self, mut input: Input) -> Result<(), Failure> {
        loop {
            let node = self.node;
            tokio::select! {
                typed = input.next() => match typed {
                    Some(InputLine { text, done }) => {
                        let text = text.map_err(|e| self.report(&e)).unwrap_or_default();
                        if !self.run_input(&text).await? {
                            return Ok(());
                        }
                        // Let the input thread show the next prompt.
                        done.send(()).ok();
                    }
                    None => return Ok(()),
                },
                Some(status) = self.statuses.next() => self.show(&status.to_string()),
                refused = node.cluster().refused() => return Err(refused.into()),
                stopped = node.stopped() => return Ok(stopped?),
                _ = self.signals.next() => return Ok(()),
            }
        }
    }

    /// Runs every command in `text`. Returns `false` if the shell should exit.
    async fn run_input(&mut self, text: &str) -> Result<bool, Failure> {
        for command in line::commands(text) {
            let as_json = line::wants_json(&command);
            logs::report_as_json(as_json);
            warnings::hold(as_json);
            let continues = self.run_command(&command).await?;
            logs::report_warnings();
            if !continues {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Runs one command. Returns `false` if the shell should exit.
    async fn run_command(&mut self, text: &str) -> Result<bool, Failure> {
        let operation = match line::parse(text) {
            Ok(Line::Nothing) => return Ok(true),
            Ok(Line::Exit) => return Ok(false),
            Ok(Line::Help(help)) => return output::line(help.trim_end()).map(|()| true),
            Ok(Line::Operation(operation)) => *operation,
            Err(failure) => {
                self.report(&failure);
                return Ok(true);
            }
        };
        let node = self.node;
        let call = async {
            let input = operation::read_input(&operation, Dash::Commands).await?;
            operation::run(node.cluster(), &operation, input, Deadline::after(operation.timeout())).await
        };
        let mut call = std::pin::pin!(call);
        loop {
            tokio::select! {
                done = &mut call => {
                    if let Err(failure) = done {
                        self.report(&failure);
                    }
                    return Ok(true);
                }
                Some(status) = self.statuses.next() => self.show(&status.to_string()),
                refused = node.cluster().refused() => return Err(refused.into()),
                stopped = node.stopped() => return stopped.map(|()| false).map_err(Into::into),
                signal = self.signals.next() => {
                    if signal == Signal::Terminate || !self.interactive {
                        return Ok(false);
                    }
                    // This has to be printed before the next prompt.
                    logs::print_now(match operation {
                        Operation::Watch(_) => "",
                        Operation::Put(_) => "\ncancelled; a put may still take effect",
                        _ => "\ncancelled; a write may still take effect",
                    });
                    return Ok(true);
                }
            }
        }
    }

    fn report(&mut self, failure: &Failure) {
        logs::report(failure);
        if failure.exit != Exit::Done {
            self.failed = failure.exit;
        }
    }

    /// Shows the cluster's state, if it has changed.
    fn show(&mut self, status: &str) {
        if self.interactive && status != self.last_status {
            logs::print(format!("{status}\n"));
        }
        status.clone_into(&mut self.last_status);
    }
}
