//! Listings of keys.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt, stream};

use crate::api::call::{
    BoxFuture, Call, Caller, bucket_method, due_method, library_method, timeout_method, unexpected,
};
use crate::api::found::Found;
use crate::api::watch::key::Items;
use crate::types::{Bucket, Error, Incarnation, Key, LockStatus};
use crate::wire::{self, Op, Outcome};

/// A key in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listed {
    /// The key.
    pub key: Key,
    /// Its value and generation.
    pub found: Found,
}

impl Listed {
    /// Returns the mode and the number of waiters of an item of [`Cluster::locks`](crate::Cluster::locks), and `None`
    /// for any other key.
    pub fn lock_status(&self) -> Option<LockStatus> {
        self.found.lock
    }

    fn from_wire(wire::Listed { key, generation, entry }: wire::Listed) -> Self {
        Self { found: Found::new(key.clone(), entry, generation), key }
    }
}

/// A stream of the keys in a bucket. Created by [`Cluster::keys`](crate::Cluster::keys).
#[must_use = "a stream does nothing until it is polled"]
pub struct Keys {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
    after: Option<Key>,
    /// `None` unless the caller has named one.
    consistency: Result<Option<Consistency>, Error>,
    pages: Option<Items<Page>>,
    /// The rest of the latest page.
    page: Page,
    meaning: Option<Meaning>,
}

/// Turns a recipe's keys into the items that it lists. While more keys follow, it may leave some for the next page.
type Meaning = fn(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed>;

#[derive(Default)]
struct Page {
    items: std::vec::IntoIter<wire::Listed>,
    /// What a [`Meaning`] has made of the items, which are then empty.
    explained: std::vec::IntoIter<Listed>,
}

impl Keys {
    pub(in crate::api) fn new(caller: Caller, prefix: &str) -> Self {
        Self {
            caller,
            bucket: Ok(Bucket::default()),
            prefix: prefix.to_owned(),
            after: None,
            consistency: Ok(None),
            pages: None,
            page: Page::default(),
            meaning: None,
        }
    }

    timeout_method!(caller);
    due_method!(caller);
    bucket_method!(bucket);
    library_method!(bucket);

    /// Starts after `key`, which need not exist. Use this to resume a listing.
    pub fn after(mut self, key: Key) -> Self {
        self.after = Some(key);
        self
    }

    /// Names the default, which is to wait for a quorum or time out, as a get does.
    pub fn consistent(self) -> Self {
        self.with(Consistency::Quorum)
    }

    /// Lists what one seat has learned, without consulting a quorum. Recent writes may be missing.
    ///
    /// The listing fails if it is also [`consistent`](Self::consistent).
    pub fn local(self) -> Self {
        self.with(Consistency::Local)
    }

    fn with(mut self, consistency: Consistency) -> Self {
        self.consistency = match self.consistency {
            Ok(before) if before.is_none_or(|before| before == consistency) => Ok(Some(consistency)),
            _ => Err(Error::invalid("a listing cannot be both consistent and local: choose one")),
        };
        self
    }

    pub(crate) fn meaning(mut self, meaning: Meaning) -> Self {
        self.meaning = Some(meaning);
        self
    }

    fn begin(&self) -> Items<Page> {
        let listing = self.bucket.clone().and_then(|bucket| {
            Ok(Listing {
                call: self.caller.clone().begin(),
                bucket,
                prefix: self.prefix.clone(),
                consistency: self.consistency.clone()?.unwrap_or(Consistency::Quorum),
                after: self.after.clone(),
                synced: None,
                more: true,
                meaning: self.meaning,
                unexplained: Vec::new(),
            })
        });
        Box::pin(stream::try_unfold(listing, |listing| async move {
            let mut listing = listing?;
            Ok(if listing.more { Some((listing.next_page().await?, Ok(listing))) } else { None })
        }))
    }
}

impl Stream for Keys {
    type Item = Result<Listed, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(item) =
                self.page.items.next().map(Listed::from_wire).or_else(|| self.page.explained.next())
            {
                return Poll::Ready(Some(Ok(item)));
            }
            let pages = self.pages.take().unwrap_or_else(|| self.begin());
            match ready!(self.pages.insert(pages).poll_next_unpin(cx)?) {
                Some(page) => self.page = page,
                None => return Poll::Ready(None),
            }
        }
    }
}

/// The pagination state of a listing.
struct Listing {
    call: Call,
    bucket: Bucket,
    prefix: String,
    consistency: Consistency,
    after: Option<Key>,
    /// The process that has synced for the previous page.
    synced: Option<Incarnation>,
    more: bool,
    meaning: Option<Meaning>,
    /// The keys that `meaning` has left.
    unexplained: Vec<Listed>,
}

impl Listing {
    async fn next_page(&mut self) -> Result<Page, Error> {
        let (mut items, more, synced) = match self.request().await? {
            Outcome::List { items, more, synced } => (items, more, Some(synced)),
            Outcome::Keys { items, more } => (items, more, None),
            other => return Err(unexpected(&other)),
        };
        self.after = items.last().map(|last| last.key.clone());
        (self.more, self.synced) = (more && !items.is_empty(), synced);
        let mut explained = Vec::new();
        if let Some(meaning) = self.meaning {
            self.unexplained.extend(items.drain(..).map(Listed::from_wire));
            explained = meaning(&mut self.unexplained, self.more);
        }
        Ok(Page { items: items.into_iter(), explained: explained.into_iter() })
    }

    fn request(&self) -> BoxFuture<Outcome> {
        let (bucket, prefix, after) = (self.bucket.clone(), self.prefix.clone(), self.after.clone());
        self.call.clone().run_boxed(match self.consistency {
            Consistency::Local => Op::Keys { bucket, prefix, after },
            Consistency::Quorum => Op::List { bucket, prefix, after, synced: self.synced, waits: true },
        })
    }
}

/// Whether a range of keys is read from one seat, or includes all that was chosen before the call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Consistency {
    Local,
    Quorum,
}

impl Call {
    /// The first page of the keys in a range, and whether more follow.
    pub(crate) async fn range(
        &self,
        bucket: Bucket,
        (first, last): (Key, Key),
        consistency: Consistency,
    ) -> Result<(Vec<Listed>, bool), Error> {
        match self.run(Op::Range { bucket, first, last, syncs: consistency == Consistency::Quorum }).await? {
            Outcome::List { items, more, .. } | Outcome::Keys { items, more } => {
                Ok((items.into_iter().map(Listed::from_wire).collect(), more))
            }
            other => Err(unexpected(&other)),
        }
    }
}
