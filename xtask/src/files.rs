//! File operations whose errors name the file.

use std::path::Path;
use std::{fs, io};

pub(crate) fn failed(path: &Path) -> impl Fn(io::Error) -> String {
    let path = path.display().to_string();
    move |error| format!("{path}: {error}")
}

pub(crate) fn read(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(failed(file))
}

/// Also creates the file's directory.
pub(crate) fn write(file: &Path, contents: impl AsRef<[u8]>) -> Result<(), String> {
    create_parent(file).and_then(|()| fs::write(file, contents)).map_err(failed(file))
}

/// Also creates the copy's directory.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), String> {
    create_parent(to).map_err(failed(to))?;
    fs::copy(from, to).map(drop).map_err(failed(from))
}

/// Creates a directory, or deletes its contents.
pub(crate) fn empty_directory(directory: &Path) -> Result<(), String> {
    if directory.exists() {
        fs::remove_dir_all(directory).map_err(failed(directory))?;
    }
    fs::create_dir_all(directory).map_err(failed(directory))
}

/// Excludes other processes until the result is dropped.
pub(crate) fn lock(file: &Path) -> Result<fs::File, String> {
    let opened = create_parent(file).and_then(|()| fs::File::create(file)).map_err(failed(file))?;
    opened.lock().map_err(failed(file))?;
    Ok(opened)
}

fn create_parent(file: &Path) -> io::Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)
}
