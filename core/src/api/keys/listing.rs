//! Listings of keys.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt, stream};

use crate::api::call::{
    BoxFuture, Call, Caller, bucket_method, due_method, library_method, timeout_method, unexpected,
};
use crate::api::found::Found;
use crate::api::watch::key::Items;
use crate::driver::Deadline;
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
    mode: Result<Mode, Error>,
    pages: Option<Items<Page>>,
    /// The rest of the latest page.
    page: Page,
    meaning: Option<Meaning>,
}

/// Turns a recipe's keys into the items that it lists. While more keys follow, it may leave some for the next page.
type Meaning = fn(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed>;

/// How a listing uses the quorum.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// The default. Without a quorum it turns into `Stale`.
    PreferQuorum,
    Stale,
    Consistent,
    Local,
}

#[derive(Default)]
struct Page {
    items: std::vec::IntoIter<wire::Listed>,
    /// What a [`Meaning`] has made of the items, which are then empty.
    explained: std::vec::IntoIter<Listed>,
    is_stale: bool,
}

impl Keys {
    pub(in crate::api) fn new(caller: Caller, prefix: &str) -> Self {
        Self {
            caller,
            bucket: Ok(Bucket::default()),
            prefix: prefix.to_owned(),
            after: None,
            mode: Ok(Mode::PreferQuorum),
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

    /// Waits for a quorum or times out, as a get does, instead of returning a [stale](Self::is_stale) listing.
    pub fn consistent(self) -> Self {
        self.with_mode(Mode::Consistent)
    }

    /// Lists what one seat has learned, without consulting a quorum. Recent writes may be missing.
    ///
    /// The listing fails if it is also [`consistent`](Self::consistent).
    pub fn local(self) -> Self {
        self.with_mode(Mode::Local)
    }

    fn with_mode(mut self, mode: Mode) -> Self {
        self.mode = match self.mode {
            Ok(before) if before == Mode::PreferQuorum || before == mode => Ok(mode),
            _ => Err(Error::invalid("a listing cannot be both consistent and local: choose one")),
        };
        self
    }

    /// Whether the listing has found no quorum, and so has fallen back to what one seat has learned.
    ///
    /// That can happen on any page, so check this once the stream has ended. It is always false for a
    /// [`consistent`](Self::consistent) or [`local`](Self::local) listing.
    pub fn is_stale(&self) -> bool {
        self.page.is_stale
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
                mode: self.mode.clone()?,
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
    mode: Mode,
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
        let mut outcome = self.request().await;
        if self.mode == Mode::PreferQuorum && outcome.as_ref().is_err_and(lacks_quorum) {
            let warning = "the listing may be stale, because no quorum answered: use the option `consistent` to wait for one";
            self.mode = Mode::Stale;
            outcome = self.request().await.inspect(|_| self.call.cluster.warn(warning));
        }
        let (mut items, more, synced) = match outcome? {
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
        Ok(Page {
            items: items.into_iter(),
            explained: explained.into_iter(),
            is_stale: self.mode == Mode::Stale,
        })
    }

    fn request(&self) -> BoxFuture<Outcome> {
        let (bucket, prefix, after) = (self.bucket.clone(), self.prefix.clone(), self.after.clone());
        let mut call = self.call.clone();
        if let (Mode::PreferQuorum, Some(due)) = (self.mode, call.due.at()) {
            // A seat takes a while to notice that it is cut off, and the fallback needs time too.
            let now = call.cluster.now();
            call.due = Deadline::after(now, due.saturating_sub(now) / 4 * 3);
        }
        call.run_boxed(match self.mode {
            Mode::Local | Mode::Stale => Op::Keys { bucket, prefix, after },
            mode => Op::List { bucket, prefix, after, synced: self.synced, waits: mode == Mode::Consistent },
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

/// Whether a listing falls back to one seat after this error.
fn lacks_quorum(error: &Error) -> bool {
    matches!(error, Error::NoQuorum { .. } | Error::Timeout { .. } | Error::Refused { .. })
}
