//! A disk that takes 200 ms per sync, simulated by a preloaded library. Tracing would slow every system call.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// The library, and the file that switches its delay on.
pub(crate) struct SlowDisk {
    library: PathBuf,
    switch: PathBuf,
}

impl SlowDisk {
    /// Compiles the library into `directory`.
    pub(crate) fn build(directory: &Path) -> Result<Self> {
        let [source, library, switch] = ["slow.c", "slow.so", "slow.on"].map(|name| directory.join(name));
        fs::write(&source, include_str!("slow_disk.c"))?;
        let status = Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]).status();
        ensure!(status.context("cannot run cc")?.success(), "cannot compile {}", source.display());
        Ok(Self { library, switch })
    }

    /// A command prefix that puts a process on this disk.
    pub(crate) fn prefix(&self) -> [String; 3] {
        let (library, switch) = (self.library.display(), self.switch.display());
        ["env".to_owned(), format!("LD_PRELOAD={library}"), format!("SLOW_DISK_SWITCH={switch}")]
    }

    pub(crate) fn slow_down(&self) -> Result<()> {
        Ok(fs::write(&self.switch, "")?)
    }

    /// Fails if no sync was delayed, as with a statically linked binary.
    pub(crate) fn check(&self) -> Result<()> {
        ensure!(fs::metadata(&self.switch)?.len() > 0, "no call of fsync or fdatasync was delayed");
        Ok(())
    }
}
