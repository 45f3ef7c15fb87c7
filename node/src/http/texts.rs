//! Converts an entry to JSON once, however many clients are getting it.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use axum::body::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use paxoskv_core::{Found, Key, KeyVersion};

use super::limits::offload;
use super::limits::pacer::Pacer;

/// Values of up to this many bytes are cheaper to convert again than to look up.
const UNSHARED: usize = 256;

/// How many entries of the same format, version and size are told apart.
const ALIKE: usize = 16;

/// Converting a byte can take as long as sending this many.
const CONVERSION_COST: usize = 32;

/// Everything other than the entry that its text depends on.
#[derive(PartialEq, Eq, Hash)]
pub(super) enum Format {
    /// The response to a get or, with `won`, to a write.
    Entry { won: Option<bool> },
    /// A server-sent event. Those of prefix watches include the key.
    Event(Option<Key>),
    /// The same on a WebSocket.
    Message(Option<Key>),
}

struct Text {
    of: Found,
    bytes: Shared<BoxFuture<'static, Bytes>>,
}

/// Keeps a text available to other clients while it is in a send buffer.
struct InUse {
    bytes: Bytes,
    _text: Arc<Text>,
}

impl AsRef<[u8]> for InUse {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The texts that are being converted or sent.
#[derive(Default)]
pub(super) struct Texts {
    table: Mutex<Table>,
    pub(super) pacer: Arc<Pacer>,
}

#[derive(Default)]
struct Table {
    texts: HashMap<(Format, KeyVersion, usize), Vec<Weak<Text>>>,
    /// The size of `texts` at which unused items are removed.
    prune_at: usize,
    /// Serves clients that come one after the other.
    latest: Option<Arc<Text>>,
}

impl Texts {
    /// Returns the result of `write`, or that of another call for the same entry and format.
    pub(super) async fn get(
        &self,
        found: &Found,
        format: Format,
        write: impl FnOnce(&Found) -> String + Send + 'static,
    ) -> Bytes {
        if found.cbor().len() <= UNSHARED {
            return exact(write(found));
        }
        let text = self.find_or_start(found, format, write);
        Bytes::from_owner(InUse { bytes: text.bytes.clone().await, _text: text })
    }

    fn find_or_start(
        &self,
        found: &Found,
        format: Format,
        write: impl FnOnce(&Found) -> String + Send + 'static,
    ) -> Arc<Text> {
        let (mut table, size) =
            (self.table.lock().unwrap_or_else(PoisonError::into_inner), found.cbor().len());
        if table.texts.len() >= table.prune_at {
            table.texts.retain(|_, alike| alike.iter().any(|text| text.strong_count() > 0));
            table.prune_at = 2 * table.texts.len() + 64;
        }
        let alike = table.texts.entry((format, found.version(), size)).or_default();
        if let Some(text) = alike.iter().filter_map(Weak::upgrade).find(|text| text.of == *found) {
            return text;
        }
        let (entry, pacer) = (found.clone(), Arc::clone(&self.pacer));
        let work = move || exact(write(&entry));
        let bytes = if size <= offload::IN_PLACE {
            async move { pacer.admit(CONVERSION_COST * size).map(|()| work()).await }.boxed()
        } else {
            // A task of its own, because the server stops polling a stream whose client does not read.
            let mut task = tokio::task::JoinSet::from_iter([offload::run(size, work)]);
            async move { task.join_next().await.and_then(Result::ok).unwrap_or_default() }.boxed()
        };
        let text = Arc::new(Text { of: found.clone(), bytes: bytes.shared() });
        alike.retain(|text| text.strong_count() > 0);
        alike.truncate(ALIKE - 1);
        alike.insert(0, Arc::downgrade(&text));
        table.latest = Some(Arc::clone(&text));
        text
    }
}

/// Drops the spare capacity, because only the length counts towards the limit on unread responses.
pub(super) fn exact(text: String) -> Bytes {
    match text.capacity() {
        ..=1_024 => text.into(),
        _ => text.into_bytes().into_boxed_slice().into(),
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use futures::future::join_all;

    use super::*;
    use crate::testing::TestCluster;

    #[tokio::test(start_paused = true)]
    async fn each_large_value_is_converted_once_and_on_another_thread() {
        let (cluster, texts) = (TestCluster::new(1).await, Texts::default());
        let mut entries = Vec::new();
        for key in ["a", "b"] {
            entries.push(cluster.node(1).put(key, &key.repeat(10_000)).await.unwrap());
        }
        let (converted, threads) = std::sync::mpsc::channel();
        let all = join_all((0..500).map(|n| {
            let converted = converted.clone();
            texts.get(entries[n % 2].found(), Format::Event(None), move |found| {
                converted.send(thread::current().id()).unwrap();
                found.value().unwrap()
            })
        }));
        assert!(all.await.iter().enumerate().all(|(n, text)| text[0] == b"ab"[n % 2]));
        assert!(threads.try_iter().map(|id| id == thread::current().id()).eq([false; 2]));
    }
}
