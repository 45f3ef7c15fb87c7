//! A node that waits for its seat (`docs/internals/protocol.md#reconfiguration`): the cluster does not have it yet, or
//! another
//! store holds it and is away.

use std::time::Duration;

use tracing::info;

use crate::replica::client::status;
use crate::replica::peers::{Membership, Peers};
use crate::replica::runtime::Context;
use crate::settings::millis;
use crate::types::{Entry, Generation, NextRoster, RequestId, StoreId};
use crate::wire::{Message, Op};

/// How long a seat has to do what this node asks for, before another is asked.
const PATIENCE: Duration = Duration::from_secs(2);

/// Since when a node has been waiting.
#[derive(Clone, Default)]
pub(crate) struct Spare {
    /// Since when a quorum has let it wait for a seat that this store holds.
    since: Option<(StoreId, Duration)>,
    /// When it asked last to have that store taken out, and how often it has.
    asked: Option<(Duration, usize)>,
    /// Whether it has said what it waits for.
    is_logged: bool,
}

impl Spare {
    /// Counts anew: this node stood still.
    pub(crate) fn restart(&mut self) {
        (self.since, self.asked) = (None, None);
    }

    /// Has the store that holds this node's seat taken out, once that has been away for long enough. A seat lets this node wait
    /// only while that store has no link to it, so a quorum agrees that it is away. If it comes back, the links to this node
    /// are closed, and with them ends what was asked on them.
    pub(crate) fn tick(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        let Some(seat) = cx.me.seat.filter(|_| membership.waits(cx.rules, &cx.me)) else {
            *self = Self::default();
            return;
        };
        let holder = membership.roster().holder(seat);
        if !std::mem::replace(&mut self.is_logged, true) {
            match holder {
                Some(holder) => info!("this node waits for {seat}: store {holder} holds it, and is away"),
                None => info!("the cluster has {} seats: this node waits for {seat}", membership.seats()),
            }
        }
        match (cx.settings.auto_replace, holder) {
            (Some(after), Some(holder)) if peers.electorate().has_quorum() => {
                let since =
                    self.since.filter(|(store, _)| *store == holder).map_or(cx.now, |(_, since)| since);
                self.since = Some((holder, since));
                if cx.now >= since.saturating_add(after) {
                    self.ask(cx, membership, peers, holder);
                }
            }
            _ => self.restart(),
        }
    }

    fn ask(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers, holder: StoreId) {
        let (last, times) = self.asked.unwrap_or_default();
        let voters = peers.electorate().voter_links();
        if voters.is_empty() || times > 0 && cx.now < last.saturating_add(PATIENCE) {
            return;
        }
        self.asked = Some((cx.now, times + 1));
        let value =
            NextRoster::exchanged(&status::current(cx, membership, peers), holder, cx.me.store).to_value();
        let entry = Entry { value, leases: Vec::new(), request: RequestId(cx.random.name()) };
        let id = NextRoster::register(membership.epoch());
        let op = Op::Put { id, entry, within: Some(Generation(0)), turn: None };
        // The answer is of no use: what was decided is learned from all seats.
        let (number, patience) = (cx.next_query().number, Some(millis(PATIENCE)));
        cx.outbox.send(&[voters[times % voters.len()]], &Message::Request { number, op, patience });
    }
}
