//! The frames of a backup file. JavaScript adds the title and the checksums.
// The other side is `js/common/backup.js`.

use std::time::Duration;

use futures::{StreamExt, stream};
use paxoskv_core::codec::Writer;
use paxoskv_core::wire::{Message, Outcome, write_frame};
use paxoskv_core::{Backup, Error};
use wasm_bindgen::prelude::*;

use crate::answer::Plain;
use crate::call::{Call, Items};
use crate::node::Node;

/// A page ends once it has this many keys, or this many bytes of keys and values.
const PAGE_KEYS: usize = 1_000;
const PAGE_BYTES: usize = 256 << 10;

struct Frame(Vec<u8>);

impl Frame {
    fn new(outcome: Outcome) -> Self {
        Self(write_frame(&[Message::Response { number: 0, outcome }]))
    }
}

impl Plain for Frame {
    fn write(&self, w: &mut Writer) {
        w.bytes(&self.0);
    }
}

#[wasm_bindgen]
impl Node {
    /// Resolves to the first frame of a backup.
    #[wasm_bindgen(js_name = backupHeader)]
    pub fn backup_header(&self) -> Call {
        let status = self.cluster.status().timeout(Duration::MAX);
        Call::new(async { Ok(Frame::new(Outcome::Status { status: status.await? })) })
    }

    /// Streams the other frames. There is at least one.
    #[wasm_bindgen(js_name = backupPages)]
    pub fn backup_pages(&self) -> Items {
        let backup = self.cluster.backup().timeout(Duration::MAX);
        Items::new(Box::pin(stream::try_unfold(Some(backup), next_page)))
    }
}

async fn next_page(rest: Option<Backup>) -> Result<Option<(Frame, Option<Backup>)>, Error> {
    let Some(mut backup) = rest else { return Ok(None) };
    let (mut keys, mut bytes, mut more) = (Vec::new(), 0, false);
    while !more && let Some(key) = backup.next().await.transpose()? {
        bytes += key.id.key().len() + key.entry.as_ref().map_or(0, |entry| entry.value.cbor().len());
        keys.push(key);
        more = keys.len() == PAGE_KEYS || bytes >= PAGE_BYTES;
    }
    Ok(Some((Frame::new(Outcome::Backup { number: 0, keys, more }), more.then_some(backup))))
}
