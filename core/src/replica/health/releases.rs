//! The report on the releases of this node and its peers.

use super::findings::settings::release;
use super::known::Quotas;
use crate::replica::peers::Peers;
use crate::replica::runtime::Identity;
use crate::types::{Release, ReleaseReport, StoreRelease};
use crate::wire::{Claim, PROTOCOL};

/// Keeps the report within the smallest frame.
const MAX_OLD_CLIENTS: usize = 100;

pub(crate) fn report(me: &Identity, peers: &Peers, quotas: &Quotas) -> ReleaseReport {
    let of_store = |Claim { seat, store, .. }, protocol, release: Option<Release>| StoreRelease {
        seat,
        store,
        protocol,
        version: release.map(|release| release.to_string()),
    };
    let (mut stores, mut old_clients) = (Vec::new(), Vec::new());
    stores.extend(me.claim().map(|claim| of_store(claim, PROTOCOL, Some(Release::OWN))));
    for hello in peers.greeted_links().into_iter().filter_map(|link| peers.hello(link)) {
        let is_old = hello.newest < PROTOCOL;
        if let Some(claim) = hello.claim {
            let limits = quotas.position(Some(claim)).and_then(|known| quotas.0[known].limits.as_ref());
            let release = if is_old { Some(Release::SILENT) } else { limits.map(release) };
            stores.push(of_store(claim, hello.newest, release));
        } else if is_old && old_clients.len() < MAX_OLD_CLIENTS {
            old_clients.push(hello.node);
        }
    }
    ReleaseReport { stores, old_clients }
}
