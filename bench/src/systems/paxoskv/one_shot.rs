//! A client that runs the CLI once per request.

use std::path::PathBuf;

use anyhow::{Result, bail};
use tokio::process::Command;

use super::client::version_from_json;
use crate::load::{Client, Version};

/// The exit status for a vacant key.
const VACANT: i32 = 3;

/// Its latency covers starting the process, connecting and exiting.
#[derive(Clone)]
pub(crate) struct OneShot {
    pub(super) program: PathBuf,
    /// How to reach the cluster.
    pub(super) options: Vec<String>,
}

impl OneShot {
    /// Returns the command's output, or `None` if the key is vacant.
    async fn run(&self, verb: &str, key: &str, args: &[&str]) -> Result<Option<String>> {
        let mut command = Command::new(&self.program);
        command.args([verb, &format!("\"{key}\""), "--json"]).args(args);
        command.args(&self.options);
        let output = command.kill_on_drop(true).output().await?;
        match output.status.code() {
            Some(0) => Ok(Some(String::from_utf8(output.stdout)?)),
            Some(VACANT) => Ok(None),
            _ => bail!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr).trim()),
        }
    }

    async fn write(&self, verb: &str, key: &str, args: &[&str]) -> Result<Version> {
        let Some(output) = self.run(verb, key, args).await? else { bail!("the key {key} is absent") };
        version_from_json(&output)
    }
}

impl Client for OneShot {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        self.write("put", key, &[value]).await.map(drop)
    }

    async fn get(&self, key: &str) -> Result<bool> {
        Ok(self.run("get", key, &[]).await?.is_some())
    }

    async fn put_mutable(&self, key: &str, value: &str) -> Result<Version> {
        self.write("put", key, &[value, "--mutable"]).await
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let condition = format!("--if-version={}.{}", expected.generation, expected.revision);
        self.write("swap", key, &[value, &condition]).await
    }
}
