//! When each store had which receipt and horizon. Times are positions in the trace.

use std::collections::BTreeMap;

use paxoskv_core::codec::Reader;
use paxoskv_core::wire::EndedLeases;
use paxoskv_core::{KeyVersion, RequestId, SwapId};

use crate::sim::disk::{read_receipt, read_version};
use crate::spec::Rules;
use crate::spec::store::{Store, Version};

/// The encoded key of the horizon that all compacted keys share.
const COMPACTED_KEYS: &[u8] = &[0xf6];

#[derive(Default)]
pub(super) struct Receipts<'a> {
    swaps: BTreeMap<SwapId, Receipt<'a>>,
    /// By the encoded key and the store.
    horizons: BTreeMap<(&'a [u8], usize), Horizons>,
}

/// Each write of a horizon, with its time.
type Horizons = Vec<(usize, KeyVersion)>;

struct Receipt<'a> {
    key: &'a [u8],
    version: KeyVersion,
    /// When each store first had it. A store that drops it raises its horizon.
    since: BTreeMap<usize, usize>,
}

/// A store at one time.
pub(super) type Moment = (usize, usize);

impl<'a> Receipts<'a> {
    pub(super) fn add(&mut self, (store, now): Moment, page: &'a EndedLeases) {
        if let Some((swap, (key, version))) = page.receipt().zip(read_receipt(&page.places).ok()) {
            let receipt = self.swaps.entry(swap).or_insert(Receipt { key, version, since: BTreeMap::new() });
            receipt.since.entry(store).or_insert(now);
        } else if let Ok(horizon) = read_version(&mut Reader::new(page.places.cbor())) {
            self.horizons.entry((page.page.key(), store)).or_default().push((now, horizon));
        }
    }

    /// Whether catching up with `source` would tell `own` nothing more about a swap.
    pub(super) fn has_caught_up(&self, write: RequestId, own: Moment, source: Moment) -> bool {
        let swap = SwapId::from(write);
        let Some(receipt) = self.swaps.get(&swap) else { return true };
        // In the specification each swap has a lane of its own, so no later one replaces its receipt.
        let mut later = self.swaps.range(swap.next()..).take_while(|(later, _)| later.has_reached(swap));
        if later.any(|(_, later)| later.since.values().any(|since| *since <= own.1)) {
            return true;
        }
        let knows = |store: Store| store.receipts.has(0) || store.horizon.is_some();
        let (own, source) = (self.project(receipt, own), self.project(receipt, source));
        let mut merged = own;
        merged.catch_up(Rules { without: None }, &source);
        knows(merged) == knows(own)
    }

    /// A store of the specification in which this is swap 0, and the only version that a horizon can cover.
    fn project(&self, receipt: &Receipt<'_>, (store, now): Moment) -> Store {
        let has_receipt = receipt.since.get(&store).is_some_and(|since| *since <= now);
        let mut horizons = [receipt.key, COMPACTED_KEYS]
            .into_iter()
            .filter_map(|key| self.horizons.get(&(key, store)))
            .flatten();
        let is_covered = horizons.any(|(since, horizon)| *since <= now && *horizon >= receipt.version);
        Store {
            receipts: has_receipt.then_some(0).into_iter().collect(),
            horizon: is_covered.then_some(Version::first(0)),
            ..Store::default()
        }
    }
}
