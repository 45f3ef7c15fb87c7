//! Where an instance keeps its record and its store.

use std::path::PathBuf;
#[cfg(feature = "disk")]
use std::sync::Arc;

use paxoskv_core::Storage;
use paxoskv_core::instance::Record;
use paxoskv_core::memory::MemoryStorage;
#[cfg(feature = "disk")]
use paxoskv_core::storage::StorageError;
use paxoskv_core::storage::{self, Batch};

#[cfg(feature = "disk")]
use crate::native::attempt::Attempt;
use crate::native::running::entropy;
use crate::native::{Keep, NativeBuilder, StartError};
#[cfg(feature = "disk")]
use crate::storage::{Aside, LogStorage, RecordFile};

pub(super) enum Home {
    Memory(MemoryStorage),
    /// The parent directory, until the instance has an address.
    #[cfg(feature = "disk")]
    Unopened(PathBuf),
    #[cfg(feature = "disk")]
    Directory(Arc<RecordFile>),
}

impl Home {
    pub(super) fn new(options: &NativeBuilder) -> Result<Self, StartError> {
        match &options.keep {
            Keep::NewMemory | Keep::Memory(_) => Ok(Self::Memory(MemoryStorage::new())),
            #[cfg(feature = "disk")]
            Keep::Folder(parent) => Ok(Self::Unopened(parent.clone())),
            #[cfg(feature = "disk")]
            Keep::Default => {
                let parent =
                    crate::native::folder::cluster_folder(options.cluster.as_deref().unwrap_or_default());
                parent.map(Self::Unopened).ok_or(StartError::NoFolder)
            }
            #[cfg(not(feature = "disk"))]
            Keep::Default => Err(StartError::NoFolder),
        }
    }

    pub(super) async fn open(&mut self, options: &NativeBuilder) -> Result<Record, StartError> {
        let cluster = options.cluster.as_deref().unwrap_or_default();
        let mut id = [0; 16];
        id.copy_from_slice(&entropy()?[..16]);
        #[cfg(feature = "disk")]
        if let Self::Unopened(parent) = self {
            let (parent, cluster) = (parent.clone(), cluster.to_owned());
            let choose = move || super::directory::choose(&parent, &cluster, id);
            let panicked = || StorageError::Failed("choosing the data directory has panicked".into());
            let (file, record) = Attempt::of(options).blocking(choose).await.ok_or_else(panicked)??;
            *self = Self::Directory(Arc::new(file));
            return Ok(record);
        }
        Ok(Record::new(cluster, id))
    }

    pub(super) fn path(&self) -> Option<PathBuf> {
        match self {
            #[cfg(feature = "disk")]
            Self::Directory(file) => Some(file.dir().to_owned()),
            _ => None,
        }
    }

    /// The store, for a node's builder.
    pub(super) fn keep(&self) -> Keep {
        match self {
            Self::Memory(storage) => Keep::Memory(storage.clone()),
            #[cfg(feature = "disk")]
            Self::Unopened(_) => unreachable!("a node is started only after `open`"),
            #[cfg(feature = "disk")]
            Self::Directory(file) => Keep::Folder(file.dir().to_owned()),
        }
    }

    #[cfg_attr(
        not(feature = "disk"),
        expect(unused_variables, reason = "the core keeps the record in memory")
    )]
    pub(super) async fn save(&self, record: &Record) -> Result<(), StartError> {
        #[cfg(feature = "disk")]
        if let Self::Directory(file) = self {
            let (file, record) = (Arc::clone(file), record.clone());
            blocking(move || super::directory::save(&file, &record)).await?;
        }
        Ok(())
    }

    pub(super) async fn discard_store(&mut self) -> Result<(), StartError> {
        #[cfg(feature = "disk")]
        if let Some(dir) = self.path() {
            // A store that was removed from its seat is gone already.
            let discard = move || match LogStorage::exists(&dir) {
                true => LogStorage::set_aside(&dir, Aside::Unused),
                false => Ok(()),
            };
            return Ok(blocking(discard).await?);
        }
        *self = Self::Memory(MemoryStorage::new());
        Ok(())
    }

    pub(super) async fn read_store(&mut self) -> Result<Vec<storage::Record>, StartError> {
        match self {
            Self::Memory(storage) => Ok(storage.open().await?.records),
            #[cfg(feature = "disk")]
            Self::Unopened(_) => Ok(Vec::new()),
            #[cfg(feature = "disk")]
            Self::Directory(file) => {
                let dir = file.dir().to_owned();
                let read =
                    move || if LogStorage::exists(&dir) { LogStorage::read(&dir) } else { Ok(Vec::new()) };
                Ok(blocking(read).await?)
            }
        }
    }

    pub(super) async fn replace_store(&mut self, records: Vec<storage::Record>) -> Result<(), StartError> {
        #[cfg(feature = "disk")]
        if let Some(dir) = self.path() {
            let runtime = tokio::runtime::Handle::current();
            return Ok(blocking(move || runtime.block_on(LogStorage::replace(&dir, records))).await?);
        }
        let mut storage = MemoryStorage::new();
        let opening = storage.open().await?.opening;
        storage.apply(Batch { opening, puts: records, removes: Vec::new() }).await?;
        *self = Self::Memory(storage);
        Ok(())
    }
}

#[cfg(feature = "disk")]
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, StorageError> {
    let result = tokio::task::spawn_blocking(work).await;
    result.unwrap_or_else(|error| {
        Err(StorageError::Failed(format!("using the data directory failed: {error}")))
    })
}
