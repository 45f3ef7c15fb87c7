//! Gossip of the seats' addresses: each seat announces its own, and all other nodes forward them.
//!
//! An announcement is versioned by the store's opening and a revision. Only a newer one replaces the known list, as a
//! whole, and is forwarded, so each announcement circulates once. A seat whose addresses change with each start, such
//! as a tab, leaves no stale ones behind.
//!
//! A seat announces its addresses at every start, so a node that receives a new revision closes any link to that seat's
//! previous run, and redials without backoff.

use super::Peers;
use super::membership::Membership;
use crate::replica::runtime::{Context, Outbox, Output};
use crate::replica::time::constants::addresses::DOUBT;
use crate::sorted::{Gather, Map};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Opening, StoreId};
use crate::wire::{Claim, Hello, Message};

/// The maximum number of addresses kept for one store.
const MAX_ADDRESSES: usize = 32;

/// In bytes. Longer addresses are dropped.
const MAX_ADDRESS_LEN: usize = 512;

/// The maximum number of stores whose addresses are kept. Several stores may claim a seat until it is held.
const MAX_STORES: usize = 64;

/// The latest announcement of each store, including this one.
#[derive(Clone, Default)]
pub(super) struct Addresses(Map<StoreId, SeatAddresses>);

/// One store's announcement of its addresses.
#[derive(Clone)]
pub(crate) struct SeatAddresses {
    pub(crate) claim: Claim,
    pub(crate) revision: u64,
    pub(crate) addresses: Vec<String>,
}

impl SeatAddresses {
    fn version(&self) -> (Opening, u64) {
        (self.claim.opening, self.revision)
    }

    fn message(&self) -> Message {
        let Self { claim, revision, addresses } = self.clone();
        Message::Addresses { claim, revision, addresses }
    }
}

fn within_limits(mut addresses: Vec<String>) -> Vec<String> {
    addresses.retain(|address| address.len() <= MAX_ADDRESS_LEN);
    addresses.truncate(MAX_ADDRESSES);
    // A peer's list may have had capacity for millions of items.
    addresses.shrink_to_fit();
    addresses
}

/// Whether the store holds the seat that it claims, or may still get it.
fn may_hold(membership: &Membership, claim: &Claim) -> bool {
    let roster = membership.roster();
    let is_gone = roster.has_removed(claim.store) && !membership.held_previously(claim.seat, claim.store);
    !is_gone && roster.holder(claim.seat).is_none_or(|holder| holder == claim.store)
}

impl Peers {
    /// Announces this seat's addresses if any is new. The earlier ones are kept, at the end of the list, because the
    /// addresses that a transport knows for itself come and go with its links.
    pub(crate) fn announce(&mut self, cx: &mut Context, addresses: Vec<String>) {
        let Some(claim) = cx.me.claim() else { return };
        let mut addresses = within_limits(addresses);
        let known = self.addresses.0.get(&claim.store);
        let before = known.map_or(&[][..], |known| &known.addresses);
        if addresses.iter().all(|address| before.contains(address)) {
            return;
        }
        let others: Vec<String> =
            before.iter().filter(|address| !addresses.contains(address)).cloned().gather();
        addresses.extend(others);
        let revision = known.map_or(0, |known| known.revision) + 1;
        self.record_and_forward(
            &mut cx.outbox,
            None,
            SeatAddresses { claim, revision, addresses: within_limits(addresses) },
        );
    }

    /// Announces this seat's addresses without those that its transport knows to be gone.
    pub(super) fn withdraw(&mut self, cx: &mut Context, gone: &[String]) {
        let Some(mut own) = self.addresses.0.get(&cx.me.store).cloned() else { return };
        if own.addresses.iter().any(|address| gone.contains(address)) {
            own.addresses.retain(|address| !gone.contains(address));
            own.revision += 1;
            self.record_and_forward(&mut cx.outbox, None, own);
        }
    }

    /// The claims of the announced stores that hold a seat, may get one, or may be needed for a state transfer.
    pub(super) fn announced_claims(&self, membership: &Membership) -> Vec<Claim> {
        let is_current = |claim: &Claim| {
            may_hold(membership, claim) || membership.held_previously(claim.seat, claim.store)
        };
        self.addresses.0.values().map(|latest| latest.claim).filter(is_current).gather()
    }

    /// Records and dials a seat's addresses, and forwards the announcement if it is new.
    pub(crate) fn record_addresses(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        from: LinkId,
        SeatAddresses { claim, revision, addresses }: SeatAddresses,
    ) {
        if claim.store == cx.me.store || !may_hold(membership, &claim) {
            return;
        }
        // An observer cannot tell a copy from a restart.
        let is_from_observer = self.hello(from).is_some_and(|hello| hello.claim.is_none());
        if is_from_observer && self.has_predecessor(claim) && self.expects_copies(cx, from) {
            return;
        }
        let latest = SeatAddresses { claim, revision, addresses: within_limits(addresses) };
        let known = self.addresses.0.get(&claim.store).map(SeatAddresses::version);
        if known.is_some_and(|known| known > latest.version()) {
            return;
        }
        if known.is_none() && !self.make_room_for(membership, cx.me.store, claim) {
            return cx.outbox.output(Output::Dial(latest.addresses));
        }
        let is_new = known != Some(latest.version());
        if is_new {
            self.reconnect(cx, membership, claim);
        }
        // Known addresses are dialled too, because the transport may have given up on them.
        cx.outbox.output(Output::Dial(latest.addresses.clone()));
        if is_new {
            self.record_and_forward(&mut cx.outbox, Some(from), latest);
        }
    }

    /// Returns whether another announcement fits. Spares that have left still may hold a seat, so theirs pile up. Only
    /// a holder or a linked store displaces one of them, or the displaced would circulate for ever.
    fn make_room_for(&mut self, membership: &Membership, own: StoreId, claim: Claim) -> bool {
        if self.addresses.0.len() >= MAX_STORES {
            self.addresses.0.retain(|_, latest| may_hold(membership, &latest.claim));
        }
        let is_live = |claim: &Claim| {
            membership.roster().holder(claim.seat) == Some(claim.store)
                || self.claims(membership).any(|linked| linked.store == claim.store)
        };
        if self.addresses.0.len() >= MAX_STORES && is_live(&claim) {
            let stale = self.addresses.0.values().find(|of| of.claim.store != own && !is_live(&of.claim));
            if let Some(store) = stale.map(|of| of.claim.store) {
                self.addresses.0.remove(&store);
            }
        }
        self.addresses.0.len() < MAX_STORES
    }

    /// A seat has started, or has a new address. A link to its previous run may still look alive, as it does over QUIC or
    /// after a power cut, and would keep the transport from dialling.
    fn reconnect(&mut self, cx: &mut Context, membership: &Membership, claim: Claim) {
        let is_older = |old: Claim| old.store == claim.store && old.opening < claim.opening;
        for link in self.seat_links() {
            if self.hello(link).and_then(|hello| hello.claim).is_some_and(is_older) {
                self.close(cx, membership, link, CloseReason::restarted());
            }
        }
        cx.outbox.output(Output::Dial(Vec::new()));
    }

    fn record_and_forward(&mut self, outbox: &mut Outbox, from: Option<LinkId>, latest: SeatAddresses) {
        let links: Vec<LinkId> = self.greeted_links().into_iter().filter(|link| Some(*link) != from).gather();
        outbox.send(&links, &latest.message());
        self.addresses.0.insert(latest.claim.store, latest);
    }

    /// Withholds the addresses of absent seats if `hello` is from another cluster, which may have taken one over. New
    /// clients then wait for those addresses, and notice the conflict.
    pub(super) fn doubt_addresses(&mut self, cx: &Context, membership: &Membership, hello: &Hello) {
        let is_rival = hello.cluster_id.is_some() && hello.cluster_id != membership.cluster_id();
        if is_rival {
            self.doubts_until = Some(cx.after(DOUBT));
        }
    }

    /// Sends the withheld addresses once the doubt has passed. Their seats may never announce them again.
    pub(super) fn end_doubt(&mut self, cx: &mut Context, membership: &Membership) {
        if self.doubts_until.take_if(|until| *until <= cx.now).is_some() {
            for link in self.greeted_links() {
                self.send_addresses(cx, membership, link);
            }
        }
    }

    /// The addresses that a store last announced.
    pub(crate) fn addresses_of(&self, store: StoreId) -> Vec<String> {
        self.addresses.0.get(&store).map(|latest| latest.addresses.clone()).unwrap_or_default()
    }

    /// Sends a new peer the announcements of all stores that hold a seat or may get one.
    pub(super) fn send_addresses(&self, cx: &mut Context, membership: &Membership, link: LinkId) {
        for latest in self.addresses.0.values().filter(|latest| may_hold(membership, &latest.claim)) {
            let is_present = || {
                cx.me.store == latest.claim.store
                    || self.claims(membership).any(|claim| claim == latest.claim)
            };
            if self.doubts_until.is_none() || is_present() {
                cx.outbox.send(&[link], &latest.message());
            }
        }
    }
}
