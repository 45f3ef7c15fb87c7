//! Backups, read page by page.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::{Stream, StreamExt, stream};

use crate::api::call::{Call, Caller, timeout_method, unexpected};
use crate::api::watch::key::Items;
use crate::types::{Error, KeyId, SavedKey};
use crate::wire::{Op, Outcome};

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
                    self.number = Some(number);
                    self.more = more && !keys.is_empty();
                    self.page = keys.into_iter();
                }
                other => return Err(unexpected(&other)),
            }
        }
    }
}
