//! An erase by prefix must finish while writers add keys for ever.

use std::cell::Cell;
use std::pin::pin;
use std::rc::Rc;

use futures::future::{select, try_join_all};

use super::network::Fault;
use super::scenario::MS;
use super::{Checked, Run};

/// Two values fill a page of a listing, so a few writers add pages faster than a distant client reads them.
const VALUE_BYTES: usize = 90_000;
const WRITERS: usize = 4;
const OLD_KEYS: usize = 6;

impl Run {
    pub(super) async fn check_prefix_erase(self: &Rc<Self>) -> Checked {
        self.heal();
        self.until_linked().await?;
        let (value, count) = ("x".repeat(VALUE_BYTES), Cell::new(0));
        let writer = self.at(1 + self.below(self.scenario.seats as u64) as usize);
        let add_key = async || {
            let key = format!("flood/{:06}", count.replace(count.get() + 1));
            self.succeeds("a set beside an erase by prefix", writer.set(&key, &value)).await.map(|_| key)
        };
        self.inject(&[Fault::Distant(0)]);
        self.succeeds("a get", self.at(0).get("flood")).await?;
        let old = try_join_all((0..OLD_KEYS).map(|_| add_key())).await?;
        let writers = self.clients((0..WRITERS).map(async |_| -> Checked {
            loop {
                self.clock.sleep_micros(100 * MS).await;
                add_key().await?;
            }
        }));
        let eraser = async {
            let report = self.succeeds("an erase by prefix", self.at(0).erase_prefix("flood/")).await?;
            for key in &old {
                if !report.erased.contains(key) || self.succeeds("a get", writer.get(key)).await?.is_some() {
                    return Err(format!("an erase by prefix misses {key}: {report:?}"));
                }
            }
            Ok(Vec::new())
        };
        select(pin!(writers), pin!(eraser)).await.factor_first().0.map(drop)
    }
}
