//! Backups, read page by page.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::future::join_all;
use futures::{Stream, StreamExt, stream};

use crate::api::call::{Call, Caller, timeout_method, unexpected};
use crate::api::watch::key::Items;
use crate::codec::{Hex, Quoted, Reader};
use crate::types::{Error, KeyId, SavedKey};
use crate::wire::{Op, Outcome};

/// How many vacant keys are read at once.
const CONCURRENT_READS: usize = 64;

/// A stream of the keys in a consistent snapshot. Created by [`Cluster::backup`](crate::Cluster::backup).
#[must_use = "a stream does nothing until it is polled"]
pub struct Backup {
    caller: Caller,
    items: Option<Items<SavedKey>>,
}

impl Backup {
    pub(in crate::api) fn new(caller: Caller) -> Self {
        Self { caller, items: None }
    }

    timeout_method!(caller);
}

impl Stream for Backup {
    type Item = Result<SavedKey, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let items = match self.items.take() {
            Some(items) => items,
            None => {
                let reading = Reading {
                    call: self.caller.clone().begin(),
                    page: Vec::new().into_iter(),
                    number: None,
                    after: None,
                    more: true,
                };
                Box::pin(stream::try_unfold(reading, |mut reading| async {
                    Ok(reading.next().await?.map(|next| (next, reading)))
                }))
            }
        };
        self.items.insert(items).poll_next_unpin(cx)
    }
}

/// The pagination state of a backup.
struct Reading {
    call: Call,
    page: std::vec::IntoIter<SavedKey>,
    /// The seat's ID for the snapshot, known after the first page.
    number: Option<u64>,
    after: Option<KeyId>,
    more: bool,
}

impl Reading {
    async fn next(&mut self) -> Result<Option<SavedKey>, Error> {
        loop {
            if let Some(key) = self.page.next() {
                self.after = Some(key.id.clone());
                return Ok(Some(key));
            }
            if !self.more {
                return Ok(None);
            }
            match self.call.run(Op::Backup { number: self.number, after: self.after.clone() }).await? {
                Outcome::Backup { number, keys, more } => {
                    if !SavedKey::has_ttl_keys(number) {
                        check_vacant(&self.call, &keys).await?;
                    }
                    self.number = Some(number);
                    self.more = more && !keys.is_empty();
                    self.page = keys.into_iter();
                }
                other => return Err(unexpected(&other)),
            }
        }
    }
}

/// Fails if a seat of 0.1.2 has listed a key with a TTL as vacant. Its present value may be later than the snapshot, so
/// that cannot take its place.
async fn check_vacant(call: &Call, page: &[SavedKey]) -> Result<(), Error> {
    for keys in page.chunks(CONCURRENT_READS) {
        let mut reads = Vec::new();
        for key in keys {
            if key.entry.is_none() && !key.id.is_system() {
                reads.push(check_key(call, key));
            }
        }
        join_all(reads).await.into_iter().collect::<Result<(), Error>>()?;
    }
    Ok(())
}

async fn check_key(call: &Call, vacant: &SavedKey) -> Result<(), Error> {
    let Some(found) = call.state(Op::Get { id: vacant.id.clone() }).await?.found else { return Ok(()) };
    // An entry from after the snapshot has at least the saved generation.
    let is_missing = found.generation() < vacant.generation && found.owner().is_some();
    if !is_missing || !SavedKey::keeps(&vacant.id, found.entry()) {
        return Ok(());
    }
    let key = vacant.id.key();
    let key = Reader::new(key).text().map_or_else(|_| Hex(key).to_string(), |text| Quoted(text).to_string());
    let why = format!(
        "a seat of 0.1.2 would leave the key {key} out of this backup, because it has a TTL: upgrade the seats \
         first, or use a client of 0.1.2 for a backup without such keys"
    );
    Err(Error::Refused { why })
}
