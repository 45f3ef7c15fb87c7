//! The size of each entry's download, against its budget.

use std::fs;
use std::io::Write;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{BUILDS, folder};
use crate::files::failed;
use crate::run::all_errors;

/// Prints the sizes of the package's builds, and fails if one is over its budget.
pub(crate) fn check() -> Result<(), String> {
    all_errors(BUILDS.iter().map(|build| {
        let file = Path::new("pkg").join(build.folder).join("paxoskv_bg.wasm");
        let path = folder().join(&file);
        let bytes = fs::read(&path).map_err(failed(&path))?;
        let gzipped = gzipped(&bytes).map_err(failed(&path))?;
        let size = format!("web/{}: {} bytes, {gzipped} gzipped", file.display(), bytes.len());
        match build.budget {
            Some(budget) if gzipped > budget => return Err(format!("{size}; over the budget of {budget}")),
            Some(budget) => println!("{size}; the budget is {budget}"),
            None => println!("{size}"),
        }
        Ok(())
    }))
}

fn gzipped(bytes: &[u8]) -> std::io::Result<usize> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?.len())
}
