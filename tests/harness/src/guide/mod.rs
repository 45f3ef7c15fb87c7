//! Runs the commands on a page of the manual in an empty directory, and compares their output with the page.
//!
//! `docs/README.md` describes the conventions of the code blocks. The commands use the ports that the pages name.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod page;
mod terminal;

use std::collections::VecDeque;

pub use page::{folder, scripts};

use page::{Step, read};
use terminal::Terminal;

/// Runs the commands of one page in order, as a reader would.
pub struct Reader {
    page: String,
    terminal: Terminal,
    steps: VecDeque<Step>,
}

impl Reader {
    /// Opens a page of `docs`, such as `start/cli`, and saves the files that it shows.
    #[track_caller]
    pub fn open(page: &str) -> Self {
        let (terminal, read) = (Terminal::open(), read(page));
        read.files.iter().for_each(|(name, lines)| terminal.save(name, lines));
        Self { page: page.to_owned(), terminal, steps: read.steps.into() }
    }

    /// Adds a first command, which must print nothing, in place of the page's installation steps.
    pub fn prepare(&mut self, command: &str) {
        self.steps.push_front(Step { line: 0, command: command.to_owned(), prints: Vec::new() });
    }

    /// Puts a shell script on the `PATH`, in place of a program that the page runs.
    pub fn install(&self, name: &str, script: &str) {
        self.terminal.install(name, &format!("#!/bin/sh\n{script}\n"));
    }

    /// Runs the remaining commands.
    ///
    /// # Errors
    ///
    /// A command's output differs from the page. The message shows both.
    pub fn finish(&mut self) -> Result<(), String> {
        while !self.steps.is_empty() {
            self.step()?;
        }
        Ok(())
    }

    /// Runs the commands up to and including the next one that starts with `command`, and returns that one's output.
    #[track_caller]
    pub fn follow_to(&mut self, command: &str) -> String {
        let is_it = |step: &Step| step.command.starts_with(command);
        assert!(self.steps.iter().any(is_it), "{}.md has no `{command}` here", self.page);
        loop {
            let reached = is_it(&self.steps[0]);
            match self.step() {
                Ok(printed) if reached => return printed,
                Ok(_) => {}
                Err(error) => panic!("{error}"),
            }
        }
    }

    fn step(&mut self) -> Result<String, String> {
        let Some(step) = self.steps.pop_front() else { return Ok(String::new()) };
        self.terminal.run(&step).map(|lines| lines.join("\n")).map_err(|lines| {
            format!(
                "{}.md, line {}: {}\nexpected:\n{}\nactual:\n{}\n\nnode 1:\n{}",
                self.page,
                step.line,
                step.command,
                step.prints.join("\n"),
                lines.join("\n"),
                self.terminal.saved("node-1.log")
            )
        })
    }
}
