//! Listings of keys.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt, stream};

use super::call::{Call, Caller, bucket_method, library_method, timeout_method, unexpected};
use super::found::Found;
use super::watch::Items;
use crate::types::{Bucket, Error, Key};
use crate::wire::{self, Op, Outcome};

/// A key in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The key.
    pub key: Key,
    /// Its value and generation.
    pub found: Found,
}

/// A stream of the keys in a bucket. Created by [`Cluster::keys`](crate::Cluster::keys).
#[must_use = "a stream does nothing until it is polled"]
pub struct Keys {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
    after: Option<Key>,
    items: Option<Items<Listed>>,
    /// Maps or filters each item, for recipes that list their own keys.
    meaning: fn(Listed) -> Option<Listed>,
}

impl Keys {
    pub(super) fn new(caller: Caller, prefix: &str) -> Self {
        Self {
            caller,
            bucket: Ok(Bucket::default()),
            prefix: prefix.to_owned(),
            after: None,
            items: None,
            meaning: Some,
        }
    }

    timeout_method!(caller);
    bucket_method!(bucket);
    library_method!(bucket);

    /// Starts after `key`, which need not exist. Use this to resume a listing.
    pub fn after(mut self, key: Key) -> Self {
        self.after = Some(key);
        self
    }

    /// Maps each item through `meaning`, skipping those for which it returns `None`.
    pub(crate) fn meaning(mut self, meaning: fn(Listed) -> Option<Listed>) -> Self {
        self.meaning = meaning;
        self
    }

    fn begin(&self) -> Items<Listed> {
        let listing = Listing {
            call: self.caller.clone().begin(),
            prefix: self.prefix.clone(),
            page: Vec::new().into_iter(),
            after: self.after.clone(),
            more: true,
        };
        let bucket = self.bucket.clone();
        Box::pin(stream::try_unfold(listing, move |mut listing| {
            let bucket = bucket.clone();
            async move { Ok(listing.next(bucket?).await?.map(|next| (next, listing))) }
        }))
    }
}

impl Stream for Keys {
    type Item = Result<Listed, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        if this.items.is_none() {
            this.items = Some(this.begin());
        }
        let Some(items) = &mut this.items else { return Poll::Ready(None) };
        loop {
            match ready!(items.poll_next_unpin(cx)) {
                Some(Ok(listed)) => {
                    if let Some(listed) = (this.meaning)(listed) {
                        return Poll::Ready(Some(Ok(listed)));
                    }
                }
                other => return Poll::Ready(other),
            }
        }
    }
}

/// The pagination state of a listing.
struct Listing {
    call: Call,
    prefix: String,
    page: std::vec::IntoIter<wire::Listed>,
    after: Option<Key>,
    more: bool,
}

impl Listing {
    async fn next(&mut self, bucket: Bucket) -> Result<Option<Listed>, Error> {
        loop {
            if let Some(wire::Listed { key, generation, entry }) = self.page.next() {
                self.after = Some(key.clone());
                return Ok(Some(Listed { found: Found::new(key.clone(), entry, generation), key }));
            }
            if !self.more {
                return Ok(None);
            }
            let (bucket, prefix, after) = (bucket.clone(), self.prefix.clone(), self.after.clone());
            match self.call.run(Op::Keys { bucket, prefix, after }).await? {
                Outcome::Keys { items, more } => {
                    self.more = more && !items.is_empty();
                    self.page = items.into_iter();
                }
                other => return Err(unexpected(&other)),
            }
        }
    }
}
