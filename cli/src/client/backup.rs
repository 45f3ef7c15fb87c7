//! `backup`, `restore` and `inspect`.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use paxoskv::admin::{Contents, SavedKey, Seat};
use paxoskv::backup::{BackupReader, BackupWriter, restore_from_stores, try_restore};
use paxoskv::calls::Backup;
use paxoskv::codec::Escaped;
use paxoskv::host::data_folder;
use paxoskv::json::ordered::{Json, object};
use paxoskv::storage::{LogStorage, StorageError};
use paxoskv::{Cluster, Error};

use super::deadline::{Deadline, TIMEOUT, timed};
use super::js_store;
use crate::args::{BackupArgs, InspectArgs, RestoreArgs};
use crate::failure::{Exit, Failure};
use crate::output::spool::Spool;
use crate::output::{self, logs};
use crate::system::atomic_file::AtomicFile;

/// How often the progress is drawn.
const TICK: Duration = Duration::from_millis(100);

/// Writes a backup of the cluster.
pub(crate) async fn save(cluster: &Cluster, args: &BackupArgs, deadline: Deadline) -> Result<(), Failure> {
    let name = &args.file;
    let write_failed = |error| failed(name, &error);
    if name == Path::new("-") {
        return write(cluster, io::stdout(), name, deadline).await.map(drop);
    }
    // Write to a pipe or device directly, instead of replacing it with a file.
    if name.exists() && !name.is_file() {
        let path = name.clone();
        let pipe = blocking(|| File::options().write(true).open(path)).await.map_err(write_failed)?;
        return write(cluster, pipe, name, deadline).await.map(drop);
    }
    let output_file = AtomicFile::create(name).map_err(write_failed)?;
    let file = output_file.file().try_clone().map_err(write_failed)?;
    let count = write(cluster, Synced { file, unsynced: 0 }, name, deadline).await?;
    let bytes = blocking(|| output_file.commit()).await.map_err(write_failed)?;
    output::line(&match args.call.json {
        true => object!({ "keys": count, "bytes": bytes }).to_string(),
        false => format!("{}, {bytes} bytes", format_key_count(count)),
    })
}

/// Syncs a file as it grows. One large sync at the end would stall a seat that uses the same disk.
struct Synced {
    file: File,
    /// In bytes.
    unsynced: usize,
}

impl Write for Synced {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.unsynced >= 2 << 20 {
            self.file.sync_data()?;
            self.unsynced = 0;
        }
        self.file.write(bytes).inspect(|written| self.unsynced += written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await?
}

/// Writes the snapshot, and returns the number of user keys that have a value.
async fn write(
    cluster: &Cluster,
    to: impl Write + Send + 'static,
    name: &Path,
    mut deadline: Deadline,
) -> Result<u64, Failure> {
    let spool = Spool::start(to).map_err(|e| failed(name, &e))?;
    let has_limit = deadline.left().is_some();
    let progress = key_counter();
    let copy = async {
        let status = timed!(cluster.status(), deadline).await?;
        let mut keys = cluster.backup();
        let mut next = next_key(cluster, &mut keys, deadline).await?;
        let mut out = BackupWriter::new(BufWriter::new(&spool), status).map_err(|e| failed(name, &e))?;
        let mut count = 0;
        while let Some(key) = next {
            count += u64::from(has_user_value(&key));
            progress.inc(1);
            out.add(key).map_err(|e| failed(name, &e))?;
            if spool.is_full() {
                deadline.excluding(spool.ready()).await.map_err(|e| failed(name, &e))?;
            }
            next = next_key(cluster, &mut keys, deadline).await?;
        }
        out.finish().map(|_| count).map_err(|e| failed(name, &e))
    };
    let count = tokio::select! {
        done = copy => done?,
        error = outage(cluster, &progress), if !has_limit => return Err(error.into()),
    };
    deadline.excluding(spool.drain()).await.map_err(|e| failed(name, &e))?;
    progress.finish_and_clear();
    Ok(count)
}

/// The backup has no timeout of its own, which would include the waits for its reader.
async fn next_key(
    cluster: &Cluster,
    keys: &mut Backup,
    deadline: Deadline,
) -> Result<Option<SavedKey>, Error> {
    let Some(left) = deadline.left() else { return keys.next().await.transpose() };
    match tokio::time::timeout(left, keys.next()).await {
        Ok(next) => next.transpose(),
        Err(_) => Err(cluster.status().timeout(TICK).await?.timed_out()),
    }
}

/// Returns once the backup has been impossible for about [`TIMEOUT`]. A cluster that is only slow gets any time.
async fn outage(cluster: &Cluster, progress: &ProgressBar) -> Error {
    let mut was_down = false;
    loop {
        let before = progress.position();
        tokio::time::sleep(TIMEOUT / 2).await;
        let is_linked = cluster.statuses().next().now_or_never().flatten().is_some_and(|own| own.up() > 0);
        let error = match cluster.status().timeout(if is_linked { TIMEOUT } else { TICK }).await {
            // Only the first page needs a quorum.
            Ok(status) => (!status.quorum && before == 0).then(|| status.timed_out()),
            Err(error) => (!is_linked).then_some(error),
        };
        match error.filter(|_| progress.position() == before) {
            Some(error) if was_down => return error,
            error => was_down = error.is_some(),
        }
    }
}

/// A key counter, shown if standard error is a terminal and cleared on drop.
fn key_counter() -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {human_pos} keys, {elapsed} {msg}");
    let bar = ProgressBar::no_length().with_finish(ProgressFinish::AndClear);
    let bar = if let Ok(style) = style { bar.with_style(style) } else { bar };
    bar.enable_steady_tick(TICK);
    bar
}

fn format_key_count(count: u64) -> String {
    format!("{count} {}", if count == 1 { "key" } else { "keys" })
}

/// Whether a key has a value and is not in an internal bucket.
fn has_user_value(key: &SavedKey) -> bool {
    key.entry.is_some() && !key.id.bucket().starts_with('$')
}

fn failed(path: &Path, error: &io::Error) -> Failure {
    Failure::error(format!("backup {}: {error}", path.display()))
}

fn open(file: &Path) -> Result<BackupReader<impl BufRead + use<>>, Failure> {
    if file.is_dir() {
        let shown = file.display();
        return Err(Failure::error(format!(
            "{shown} is a directory: give a backup file, or use --from-stores"
        )));
    }
    let from: Box<dyn Read> = match file == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(file).map_err(|e| failed(file, &e))?),
    };
    BackupReader::new(BufReader::new(from)).map_err(|e| failed(file, &e))
}

/// Merges the contents of the stores in these directories.
fn read_stores(dirs: &[PathBuf]) -> Result<Contents, Failure> {
    let mut all: Option<Contents> = None;
    let mut add = |dir: &Path, contents| match &mut all {
        Some(all) => all.add(contents).map_err(|error| unusable(dir, &error)),
        None => {
            all = Some(contents);
            Ok(())
        }
    };
    for dir in dirs {
        let parse = |records| Contents::read(records).map_err(|error| unusable(dir, &error));
        let is_native = LogStorage::exists(dir);
        if let Some(store) = js_store::find(dir).filter(|_| !is_native) {
            add(dir, parse(js_store::read(&store).map_err(unreadable(dir))?)?)?;
            continue;
        }
        let mut has_store = false;
        for store in js_store::find_in_parent(dir).iter().filter(|_| !is_native) {
            let records = js_store::read(store).map_err(unreadable(store))?;
            let contents = (!records.is_empty()).then(|| Contents::read(records)).transpose();
            // An instance that has not joined yet has nothing to add.
            let contents = contents.map_err(|error| unusable(store, &error))?;
            if let Some(contents) = contents.filter(|its| its.cluster_id.is_some()) {
                add(store, contents)?;
                has_store = true;
            }
        }
        if !has_store {
            add(dir, parse(LogStorage::read(dir).map_err(unreadable(dir))?)?)?;
        }
    }
    all.ok_or_else(|| Failure::new(Exit::Usage, "specify at least one data directory"))
}

fn unreadable(dir: &Path) -> impl Fn(StorageError) -> Failure {
    move |error| match error {
        StorageError::InUse(_) => Failure::error(format!(
            "the store {} is in use by another process: stop that node, or use `paxoskv backup`",
            dir.display()
        )),
        error => Failure::error(error.to_string()),
    }
}

fn unusable(dir: &Path, error: &Error) -> Failure {
    Failure::error(format!("{}: {error}", dir.display()))
}

/// If the source cannot be read, marks the data directory like any failed restore, so that no node starts empty there.
async fn mark_on_failure<T>(args: &RestoreArgs, source: Result<T, Failure>) -> Result<T, Failure> {
    let dir = args.data.clone().or_else(|| data_folder(args.cluster.as_ref()?, Seat::new(1)?));
    if let (Err(failure), Some(dir)) = (&source, dir) {
        // This always fails, and leaves an existing store alone.
        try_restore(&dir, "default", [Err(io::Error::other(failure.message.clone()))]).await.ok();
    }
    source
}

/// Creates a new cluster from a backup or from surviving stores.
pub(crate) async fn run_restore(args: RestoreArgs) -> Result<Exit, Failure> {
    let progress = key_counter();
    let (cluster, dir, count) = match &args.file {
        Some(file) => restore_backup(&args, file, &progress).await?,
        None => restore_stores(&args, &progress).await?,
    };
    progress.finish_and_clear();
    output::line(&match args.json {
        true => object!({ "cluster": cluster, "keys": count, "data": dir.display().to_string() }).to_string(),
        false => {
            let named = if cluster == "default" { String::new() } else { option("--cluster", &cluster) };
            let data = args.data.map_or_else(String::new, |data| option("--data", &data.to_string_lossy()));
            format!(
                "{}; start the new cluster with: paxoskv node 1{named}{data}",
                format_key_count(count as u64)
            )
        }
    })?;
    Ok(Exit::Done)
}

/// The new cluster's name and directory, and the number of its user keys.
type Restored = (String, PathBuf, usize);

async fn restore_backup(
    args: &RestoreArgs,
    file: &Path,
    progress: &ProgressBar,
) -> Result<Restored, Failure> {
    let backup = mark_on_failure(args, open(file)).await?;
    let (cluster, dir) = destination(args, &backup.status().cluster)?;
    let mut count = 0;
    let keys = backup.map(|key| {
        count += usize::from(key.as_ref().is_ok_and(has_user_value));
        progress.inc(1);
        key.map_err(|error| io::Error::other(failed(file, &error).message))
    });
    try_restore(&dir, &cluster, keys).await.map_err(|e| Failure::error(e.to_string()))?;
    Ok((cluster, dir, count))
}

async fn restore_stores(args: &RestoreArgs, progress: &ProgressBar) -> Result<Restored, Failure> {
    let contents = mark_on_failure(args, read_stores(&args.from_stores)).await?;
    progress.suspend(|| warn_about_data_loss(&contents));
    let (cluster, dir) = destination(args, &contents.cluster)?;
    let count = contents.keys().filter(has_user_value).count();
    progress.inc(count as u64);
    progress.set_message("(waiting for the holders of the old cluster's locks to stop)");
    restore_from_stores(&dir, &cluster, &contents).await.map_err(|e| Failure::error(e.to_string()))?;
    Ok((cluster, dir, count))
}

/// The name and the directory of the cluster that replaces the one named `old`.
fn destination(args: &RestoreArgs, old: &str) -> Result<(String, PathBuf), Failure> {
    let cluster = args.cluster.as_deref().unwrap_or(old);
    let dir = args.data.clone().or_else(|| data_folder(cluster, Seat::new(1)?));
    let dir =
        dir.ok_or_else(|| Failure::error("cannot determine a default data directory; use --data DIR"))?;
    Ok((cluster.to_owned(), dir))
}

/// An option of a command that the user will paste into a shell.
fn option(name: &str, value: &str) -> String {
    if value.contains(char::is_control) {
        // Bash and zsh read JSON's escapes in this form.
        return format!(" {name} $'{}'", Escaped(&value.replace('\\', r"\\").replace('\'', r"\'")));
    }
    format!(" {name} {}", shlex::try_quote(value).unwrap_or(value.into()))
}

/// Warns that a restore from these stores may lose values, or keep unacknowledged ones.
fn warn_about_data_loss(contents: &Contents) {
    let (here, all) = contents.seats();
    if here <= all / 2 {
        logs::print_now(&format!(
            "the stores of {here} of {all} seats are not a quorum: data held only by the other seats is lost"
        ));
    }
    let undecided = contents.undecided();
    if undecided > 0 {
        logs::print_now(&format!(
            "values kept from puts that were in progress and may never have been acknowledged: {undecided}"
        ));
    }
}

/// Prints a summary of a store or a backup, or lists its keys.
pub(crate) fn inspect(args: &InspectArgs) -> Result<Exit, Failure> {
    let path = &args.path;
    let (mut summary, keys): (_, Box<dyn Iterator<Item = io::Result<SavedKey>>>) = if path.is_dir() {
        let contents = read_stores(std::slice::from_ref(path))?;
        let seat = Seat::all(contents.roster.cluster_size).find(|seat| {
            contents.roster.holder(*seat).is_some_and(|holder| contents.stores.contains(&holder))
        });
        let summary = object!({
            "kind": "store", "cluster": &contents.cluster, "cluster_size": contents.roster.cluster_size,
            "epoch": contents.roster.epoch.0, "cluster_id": contents.cluster_id.map(|id| id.to_string()),
            "store": contents.stores[0].to_string(), "seat": Json::of(&seat), "ended_leases": contents.ended_leases(),
            "undecided": contents.undecided(),
        });
        let keys: Vec<SavedKey> = contents.keys().collect();
        (summary, Box::new(keys.into_iter().map(Ok)))
    } else {
        let backup = open(path)?;
        let status = backup.status();
        let summary = object!({
            "kind": "backup", "cluster": &status.cluster, "cluster_size": status.cluster_size,
            "epoch": status.epoch.0,
        });
        (summary, Box::new(backup))
    };
    let (mut with_value, mut vacant) = (0_u64, 0_u64);
    for key in keys {
        let key = key.map_err(|e| failed(path, &e))?;
        if args.list && has_user_value(&key) {
            output::line(&output::saved(&key, args.json))?;
        }
        with_value += u64::from(has_user_value(&key));
        vacant += u64::from(key.entry.is_none() && !key.is_floor());
    }
    (summary["keys"], summary["vacant"]) = (with_value.into(), vacant.into());
    if args.list {
        return Ok(Exit::Done);
    }
    if args.json {
        output::line(&summary.to_string())?;
        return Ok(Exit::Done);
    }
    for (name, value) in summary.as_object().into_iter().flatten() {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        output::line(&format!("{:<13} {}", name.replace('_', " "), Escaped(&value)))?;
    }
    Ok(Exit::Done)
}
