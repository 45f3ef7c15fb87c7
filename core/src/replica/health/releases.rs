//! The report on the releases of this node and its peers.

use super::known::Quotas;
use crate::replica::peers::Peers;
use crate::replica::runtime::Identity;
use crate::types::{Release, ReleaseReport, StoreRelease};
use crate::wire::{Claim, PROTOCOL};

pub(crate) fn report(me: &Identity, peers: &Peers, quotas: &Quotas) -> ReleaseReport {
    let of_store = |Claim { seat, store, .. }, protocol, release: Option<Release>| StoreRelease {
        seat,
        store,
        protocol,
        version: release.map(|release| release.to_string()),
    };
    let mut stores = Vec::from_iter(me.claim().map(|claim| of_store(claim, PROTOCOL, Some(Release::OWN))));
    for hello in peers.seat_links().into_iter().filter_map(|link| peers.hello(link)) {
        stores.extend(hello.claim.map(|claim| of_store(claim, hello.newest, quotas.release_of(claim))));
    }
    ReleaseReport { stores, old_clients: Vec::new() }
}
