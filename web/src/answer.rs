//! Encodes results and errors for JavaScript.
//!
//! Each is one CBOR item, which JavaScript decodes like any stored value. A result therefore crosses the WebAssembly
//! boundary once, and decodes directly to the object that the public API returns.

use std::time::Duration;

use paxoskv_core::codec::{Head, Writer};
use paxoskv_core::recipes::LockStatus;
use paxoskv_core::{
    BucketKind, Chosen, EraseReport, Error, Expiry, Found, Generation, Key, Listed, Loss, PrefixEvent,
    SeatRelease, SeatState, SeatStatus, SessionId, State, Status, Usage, Value,
};
use wasm_bindgen::JsValue;

/// A type that can be encoded as CBOR.
pub(crate) trait Plain {
    fn write(&self, w: &mut Writer);
}

/// The result of a call: either CBOR bytes or a handle that owns a Rust value.
pub(crate) trait Answer {
    fn into_js(self) -> JsValue;
}

impl<T: Plain> Answer for T {
    fn into_js(self) -> JsValue {
        bytes(&self)
    }
}

/// Encodes `plain` as CBOR in a `Uint8Array`.
#[inline(never)]
pub(crate) fn bytes(plain: &dyn Plain) -> JsValue {
    let mut w = Writer::new();
    plain.write(&mut w);
    js_sys::Uint8Array::from(w.finish().as_slice()).into()
}

/// Writes a map that decodes to a JavaScript object.
pub(crate) fn object(w: &mut Writer, properties: &[(&str, &dyn Plain)]) {
    entry(w, properties, None);
}

/// Like [`object`], and adds `revision` if `found` is mutable.
fn entry(w: &mut Writer, properties: &[(&str, &dyn Plain)], found: Option<&Found>) {
    let revision = found.and_then(Found::revision);
    w.map(properties.len() + usize::from(revision.is_some()));
    for (name, value) in properties {
        w.text(name);
        value.write(w);
    }
    if let Some(revision) = revision {
        w.text("revision");
        w.uint(revision);
    }
}

/// A CBOR-encoded error, thrown as a JavaScript exception.
pub struct Thrown(JsValue);

impl From<Error> for Thrown {
    fn from(error: Error) -> Self {
        Self(bytes(&error))
    }
}

impl From<Thrown> for JsValue {
    fn from(thrown: Thrown) -> Self {
        thrown.0
    }
}

/// An already encoded CBOR item.
struct Raw<'a>(&'a [u8]);

macro_rules! plain {
    ($($type:ty: |$this:pat_param, $w:ident| $write:expr;)*) => {
        $(impl Plain for $type {
            fn write(&self, $w: &mut Writer) {
                let $this = self;
                $write
            }
        })*
    };
}

plain! {
    (): |_, w| w.head(Head::UNDEFINED);
    bool: |yes, w| w.head(Head::boolean(*yes));
    u32: |number, w| w.uint((*number).into());
    u64: |number, w| w.uint(*number);
    Duration: |time, w| w.uint(time.as_millis() as u64);
    &str: |text, w| w.text(text);
    String: |text, w| w.text(text);
    Raw<'_>: |raw, w| w.raw(raw.0);
    Value: |value, w| w.raw(value.cbor());
    Generation: |generation, w| w.uint(generation.0);
    SessionId: |id, w| w.text(&id.to_string());
    BucketKind: |kind, w| w.text(if *kind == BucketKind::Plain { "plain" } else { "droppable" });
    Loss: |loss, w| w.text(if *loss == Loss::Ended { "ended" } else { "suspended" });
}

impl<T: Plain> Plain for Option<T> {
    fn write(&self, w: &mut Writer) {
        self.as_ref().map_or::<&dyn Plain, _>(&(), |plain| plain).write(w);
    }
}

impl<T: Plain> Plain for Vec<T> {
    fn write(&self, w: &mut Writer) {
        w.array(self.len());
        self.iter().for_each(|plain| plain.write(w));
    }
}

/// The store's usage and the cluster's warnings, which are omitted if there are none.
impl Plain for (Usage, Vec<String>) {
    fn write(&self, w: &mut Writer) {
        let (usage, warnings) = self;
        let all: [(&str, &dyn Plain); 3] =
            [("storeBytes", &usage.store_bytes), ("quotaBytes", &usage.quota_bytes), ("warnings", warnings)];
        object(w, &all[..all.len() - usize::from(warnings.is_empty())]);
    }
}

impl Plain for Error {
    fn write(&self, w: &mut Writer) {
        let is_removed = matches!(self, Self::Removed { .. });
        object(w, &[("code", &self.code()), ("message", &self.to_string()), ("isRemoved", &is_removed)]);
    }
}

/// A limit that the entry lacks is omitted.
impl Plain for Expiry {
    fn write(&self, w: &mut Writer) {
        let all: [(&str, &dyn Plain); 2] = [("deadline", &self.deadline), ("ttl", &self.ttl)];
        object(w, &all[usize::from(self.deadline.is_none())..2 - usize::from(self.ttl.is_none())]);
    }
}

impl Plain for Found {
    fn write(&self, w: &mut Writer) {
        entry(w, &[("value", &Raw(self.cbor())), ("generation", &self.generation())], Some(self));
    }
}

impl Plain for Chosen {
    fn write(&self, w: &mut Writer) {
        let (value, generation) = (Raw(self.cbor()), self.generation());
        entry(w, &[("value", &value), ("generation", &generation), ("won", &self.won())], Some(self.found()));
    }
}

impl Plain for EraseReport {
    fn write(&self, w: &mut Writer) {
        object(w, &[("erased", &self.erased), ("permanent", &self.permanent)]);
    }
}

impl Plain for LockStatus {
    fn write(&self, w: &mut Writer) {
        object(w, &[("mode", &self.mode.name()), ("limit", &self.mode.limit()), ("waiters", &self.waiters)]);
    }
}

/// Only the holder of a lock has `lock`.
impl Plain for Listed {
    fn write(&self, w: &mut Writer) {
        let (key, value, found) = (Raw(self.key.cbor()), Raw(self.found.cbor()), &self.found);
        let (generation, owner, lock) = (found.generation(), found.owner(), self.lock_status());
        let all: [(&str, &dyn Plain); 5] = [
            ("key", &key),
            ("generation", &generation),
            ("value", &value),
            ("owner", &owner),
            ("lock", &lock),
        ];
        entry(w, &all[..all.len() - usize::from(lock.is_none())], Some(found));
    }
}

impl Plain for State {
    fn write(&self, w: &mut Writer) {
        state(w, None, self);
    }
}

impl Plain for (Key, State) {
    fn write(&self, w: &mut Writer) {
        state(w, Some(&self.0), &self.1);
    }
}

/// The start of a reset is `true`, and its end `false`.
impl Plain for PrefixEvent {
    fn write(&self, w: &mut Writer) {
        match self {
            Self::State(key, reported) => state(w, Some(key), reported),
            other => matches!(other, Self::Reset).write(w),
        }
    }
}

/// Writes a key's state. Only prefix watches include `key`, and a vacant key has no `value`.
fn state(w: &mut Writer, key: Option<&Key>, State { generation, found, .. }: &State) {
    let (raw_key, value) = (key.map(|key| Raw(key.cbor())), found.as_ref().map(|found| Raw(found.cbor())));
    let all: [(&str, &dyn Plain); 4] =
        [("key", &raw_key), ("generation", generation), ("vacant", &found.is_none()), ("value", &value)];
    entry(w, &all[usize::from(key.is_none())..4 - usize::from(found.is_none())], found.as_ref());
}

impl Plain for SeatState {
    fn write(&self, w: &mut Writer) {
        w.text(match self {
            SeatState::Own => "self",
            SeatState::Connected => "connected",
            SeatState::Lost => "lost",
            SeatState::Empty => "empty",
            SeatState::Waiting => "waiting",
        });
    }
}

impl Plain for SeatRelease {
    fn write(&self, w: &mut Writer) {
        let Self { seat, state, version, .. } = self;
        let seat = u32::from(seat.get());
        object(w, &[("seat", &seat), ("state", state), ("version", version)]);
    }
}

impl Plain for SeatStatus {
    fn write(&self, w: &mut Writer) {
        object(
            w,
            &[
                ("seat", &u32::from(self.seat.get())),
                ("state", &self.state),
                ("store", &self.store.map(|store| store.to_string())),
                ("since", &self.since.map(|epoch| epoch.0)),
                ("copied", &self.copied),
            ],
        );
    }
}

impl Plain for Status {
    fn write(&self, w: &mut Writer) {
        object(
            w,
            &[
                ("cluster", &self.cluster),
                ("clusterSize", &self.cluster_size),
                ("quorum", &self.quorum),
                ("epoch", &self.epoch.0),
                ("seats", &self.seats),
                ("observers", &self.observers),
            ],
        );
    }
}
