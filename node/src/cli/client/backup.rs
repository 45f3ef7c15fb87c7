//! Backups: written, looked at, and made new clusters of.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use futures::StreamExt;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use paxoskv::backup::{BackupReader, BackupWriter, restore};
use paxoskv::storage::LogStorage;
use paxoskv::{Cluster, Contents, Error, SavedKey, Seat, data_folder};
use serde_json::json;

use super::deadline::{Deadline, TIMEOUT};
use crate::cli::args::{BackupArgs, InspectArgs, RestoreArgs};
use crate::cli::failure::{Exit, Failure};
use crate::cli::output::{self, logs};
use crate::cli::system::atomic_file::WholeFile;

/// Writes a backup of the cluster.
pub(crate) async fn save(cluster: &Cluster, args: &BackupArgs, deadline: Deadline) -> Result<(), Failure> {
    let name = &args.file;
    let unwritten = |error| failed(name, &error);
    if name == Path::new("-") {
        return write(cluster, io::stdout(), name, deadline).await.map(drop);
    }
    // A pipe or a device is written to. A file must not take its place.
    if name.exists() && !name.is_file() {
        let path = name.clone();
        let pipe = blocking(|| File::options().write(true).open(path)).await.map_err(unwritten)?;
        return write(cluster, pipe, name, deadline).await.map(drop);
    }
    let whole = WholeFile::create(name).map_err(unwritten)?;
    let count = write(cluster, whole.file(), name, deadline).await?;
    let bytes = blocking(|| whole.keep()).await.map_err(unwritten)?;
    output::line(&match args.call.json {
        true => json!({ "keys": count, "bytes": bytes }).to_string(),
        false => format!("{}, {bytes} bytes", keys_of(count)),
    })
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await?
}

/// Writes all keys; how many have a value.
async fn write(cluster: &Cluster, to: impl Write, name: &Path, deadline: Deadline) -> Result<u64, Failure> {
    // However long the copying takes, a cluster without a quorum is to be told soon.
    let patience = deadline.left().unwrap_or(TIMEOUT);
    let status = cluster.status().timeout(patience).await?;
    let mut keys = cluster.backup();
    if let Some(left) = deadline.left() {
        keys = keys.timeout(left);
    }
    let first = tokio::time::timeout(patience, keys.next()).await;
    let mut next = first.map_err(|_| Failure::from(status.timed_out()))?.transpose()?;
    let mut out = BackupWriter::new(BufWriter::new(to), status).map_err(|e| failed(name, &e))?;
    let (mut count, progress) = (0, counting());
    while let Some(key) = next {
        count += u64::from(is_valued(&key));
        progress.inc(1);
        out.add(key).map_err(|e| failed(name, &e))?;
        next = keys.next().await.transpose()?;
    }
    out.finish().map(|_| count).map_err(|e| failed(name, &e))
}

/// A line on standard error that counts keys, if that is a terminal. It goes when this is dropped.
fn counting() -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {human_pos} keys, {elapsed}");
    let bar = ProgressBar::no_length().with_finish(ProgressFinish::AndClear);
    if let Ok(style) = style { bar.with_style(style) } else { bar }
}

/// So many keys, in words.
fn keys_of(count: u64) -> String {
    format!("{count} {}", if count == 1 { "key" } else { "keys" })
}

/// Whether a key has a value that people have put.
fn is_valued(key: &SavedKey) -> bool {
    key.entry.is_some() && !key.id.bucket().starts_with('$')
}

fn failed(place: &Path, error: &io::Error) -> Failure {
    Failure::error(format!("the backup {}: {error}", place.display()))
}

fn open(file: &Path) -> Result<BackupReader<impl BufRead + use<>>, Failure> {
    let from: Box<dyn Read> = match file == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(file).map_err(|e| failed(file, &e))?),
    };
    BackupReader::new(BufReader::new(from)).map_err(|e| failed(file, &e))
}

/// What all stores in these folders hold together.
fn read_stores(folders: &[PathBuf]) -> Result<Contents, Failure> {
    let mut all: Option<Contents> = None;
    for folder in folders {
        let records = LogStorage::read(folder).map_err(|e| Failure::error(e.to_string()))?;
        let named = |error: Error| Failure::error(format!("{}: {error}", folder.display()));
        let contents = Contents::read(records).map_err(named)?;
        match &mut all {
            Some(all) => all.add(contents).map_err(named)?,
            None => all = Some(contents),
        }
    }
    all.ok_or_else(|| Failure::new(Exit::Usage, "name at least one data folder"))
}

/// Makes a new cluster of a backup, or of what is left of an old one.
pub(crate) async fn run_restore(args: RestoreArgs) -> Result<Exit, Failure> {
    let (name, keys): (String, Vec<SavedKey>) = match &args.file {
        Some(file) => {
            let backup = open(file)?;
            let name = backup.status().cluster.clone();
            // Nothing is written before all of it has been read and is sound.
            let keys = counting().wrap_iter(backup).collect::<io::Result<_>>();
            (name, keys.map_err(|e| failed(file, &e))?)
        }
        None => {
            let contents = read_stores(&args.from_stores)?;
            warn_of_losses(&contents);
            (contents.cluster.clone(), contents.keys().collect())
        }
    };
    let cluster = args.cluster.clone().unwrap_or(name);
    let folder = args.data.clone().or_else(|| data_folder(&cluster, Seat::new(1)?));
    let folder =
        folder.ok_or_else(|| Failure::error("there is no home for the data: say where with --data DIR"))?;
    let count = keys.iter().filter(|key| is_valued(key)).count();
    restore(&folder, &cluster, keys).await.map_err(|e| Failure::error(e.to_string()))?;
    output::line(&match args.json {
        true => json!({ "cluster": cluster, "keys": count, "data": folder }).to_string(),
        false => {
            let named = if cluster == "default" { String::new() } else { format!(" --cluster {cluster}") };
            let data = args.data.map_or_else(String::new, |data| format!(" --data {}", data.display()));
            format!("{}; start the new cluster with: paxoskv node 1{named}{data}", keys_of(count as u64))
        }
    })?;
    Ok(Exit::Done)
}

/// Says what may be missing of a cluster of which only these stores are left, or may be too much.
fn warn_of_losses(contents: &Contents) {
    let (here, all) = contents.seats();
    if here <= all / 2 {
        logs::print_now(&format!(
            "the stores of {here} of {all} seats are no quorum: what only the others knew is lost"
        ));
    }
    let undecided = contents.undecided();
    if undecided > 0 {
        logs::print_now(&format!(
            "values that were being put, and that perhaps nobody was told of, are kept: {undecided}"
        ));
    }
}

/// Shows what a store or a backup holds.
pub(crate) fn inspect(args: &InspectArgs) -> Result<Exit, Failure> {
    let path = &args.path;
    let (mut about, keys): (_, Box<dyn Iterator<Item = io::Result<SavedKey>>>) = if path.is_dir() {
        let contents = read_stores(std::slice::from_ref(path))?;
        let seat = Seat::all(contents.roster.cluster_size).find(|seat| {
            contents.roster.holder(*seat).is_some_and(|holder| contents.stores.contains(&holder))
        });
        let about = json!({
            "kind": "store", "cluster": contents.cluster, "cluster_size": contents.roster.cluster_size,
            "epoch": contents.roster.epoch, "cluster_id": contents.cluster_id.map(|id| id.to_string()),
            "store": contents.stores[0].to_string(), "seat": seat, "ended_leases": contents.ended_leases(),
            "undecided": contents.undecided(),
        });
        let keys: Vec<SavedKey> = contents.keys().collect();
        (about, Box::new(keys.into_iter().map(Ok)))
    } else {
        let backup = open(path)?;
        let status = backup.status();
        let about = json!({
            "kind": "backup", "cluster": status.cluster, "cluster_size": status.cluster_size,
            "epoch": status.epoch,
        });
        (about, Box::new(backup))
    };
    let (mut valued, mut vacant) = (0_u64, 0_u64);
    for key in keys {
        let key = key.map_err(|e| failed(path, &e))?;
        if args.list && is_valued(&key) {
            output::line(&output::saved(&key, args.json))?;
        }
        valued += u64::from(is_valued(&key));
        vacant += u64::from(key.entry.is_none() && !key.is_floor());
    }
    (about["keys"], about["vacant"]) = (valued.into(), vacant.into());
    if args.list {
        return Ok(Exit::Done);
    }
    if args.json {
        output::line(&about.to_string())?;
        return Ok(Exit::Done);
    }
    for (name, value) in about.as_object().into_iter().flatten() {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        output::line(&format!("{:<13} {value}", name.replace('_', " ")))?;
    }
    Ok(Exit::Done)
}
