//! The nonces of latches, deadlines and TTL sessions.
//!
//! Stores record ended leases in pages of consecutive nonces, and keep each issuer's last page. So an observer takes
//! its nonces from a seat, and shares that seat's pages with other observers.
//!
//! Each block of nonces costs a round trip. Blocks double in size while they are used up, and shrink when they expire.
//! Nonces only have to be unique, so a seat counts from a random prefix at each start. An observer uses a prefix of its
//! own if a nested claim needs a higher latch, or if a seat's nonce turns out to have ended.
// See `docs/internals/protocol.md#ended-leases`.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::call::{Call, unexpected};
use crate::driver::Published;
use crate::timer::Moment;
use crate::types::{Error, Lease, NONCES_LAST, first_perishable};
use crate::wire::{Op, Outcome};

/// The most nonces in a block. Unused ones bring a seat closer to its next prefix, whose last page stays too.
const MAX_BLOCK: u32 = 1 << 16;

/// See the [module](self).
pub(super) struct Nonces(Mutex<Supply>);

struct Supply {
    /// The next of this node's own perishable nonces, unless it takes them from seats.
    own: Option<u128>,
    /// The next of its nonces that never perish. They have the highest bit set, so they are above all others.
    lasting: u128,
    /// The unused nonces from a seat.
    block: Range<u128>,
    /// When they become too old to use.
    expires: Moment,
    /// The number of nonces from seats that have been used, halved for each block that has expired.
    used: u32,
    /// The size of the next request. It is 1 from each request until the next reply.
    count: u32,
}

impl Nonces {
    pub(super) fn new(random: [u8; 16], has_seat: bool) -> Self {
        // The low 32 bits are a counter. The random prefix keeps this node's nonces distinct from other nodes'.
        let lasting = u128::from_be_bytes(random) & !u128::from(u32::MAX) | 1 << 127;
        Self(Mutex::new(Supply {
            own: has_seat.then(|| first_perishable(random, true)),
            lasting,
            block: 0..0,
            expires: Moment::default(),
            used: 0,
            count: 1,
        }))
    }

    fn supply(&self) -> MutexGuard<'_, Supply> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Supply {
    /// Returns a nonce, or else how many to request.
    fn take(&mut self, published: &Published) -> Result<u128, u32> {
        if let Some(own) = &mut self.own {
            return Ok(std::mem::replace(own, own.wrapping_add(1)));
        }
        // A call that starts without a quorum may wait for longer than its nonce would last.
        let is_usable = !published.lacks_quorum() && published.moment().is_before(self.expires);
        if !is_usable && !self.block.is_empty() {
            (self.block, self.used) = (0..0, self.used / 2);
        }
        self.used = self.used.saturating_add(1);
        self.block.next().ok_or_else(|| std::mem::replace(&mut self.count, 1))
    }

    /// Returns the first nonce of a new block, and keeps the others.
    fn refill(&mut self, first: u128, count: u32, asked: Moment) -> u128 {
        if count > 1 {
            self.expires = asked.after(NONCES_LAST / 2);
            self.block = first.saturating_add(1)..first.saturating_add(count.into());
        }
        self.count = self.used.min(MAX_BLOCK);
        first
    }
}

impl Call {
    /// Returns a nonce that no other lease has. Its lease may end unless an entry has it soon.
    pub(crate) async fn new_nonce(&self) -> Result<[u8; 16], Error> {
        let nonces = &self.cluster.shared.nonces;
        let now = self.cluster.shared.published.moment();
        let taken = nonces.supply().take(&self.cluster.shared.published);
        let nonce = match taken {
            Ok(nonce) => nonce,
            // Boxed to keep the future of every put small.
            Err(count) => match Box::pin(self.run(Op::Names { count })).await? {
                Outcome::Names { first } => nonces.supply().refill(u128::from_be_bytes(first), count, now),
                other => return Err(unexpected(&other)),
            },
        };
        Ok(nonce.to_be_bytes())
    }

    /// Returns a nonce that can wait for its entry indefinitely. Stores keep its page until all leases on it have
    /// ended.
    pub(crate) fn lasting_nonce(&self) -> [u8; 16] {
        let mut supply = self.cluster.shared.nonces.supply();
        supply.lasting = supply.lasting.wrapping_add(1);
        supply.lasting.wrapping_sub(1).to_be_bytes()
    }

    /// A random number that stays the same while this node runs.
    pub(crate) fn node_number(&self) -> u64 {
        (self.cluster.shared.nonces.supply().lasting >> 64) as u64
    }

    /// Moves to a new prefix. Ending a made-up session ID can make an issuer's next nonces look old, and so perish.
    pub(super) fn change_nonces(&self) {
        let own = first_perishable(self.cluster.random(), true);
        self.cluster.shared.nonces.supply().own = Some(own);
    }

    /// Returns a new latch that sorts after `outer`, because the highest latch of an entry is taken for its claim's.
    pub(crate) async fn new_latch(&self, outer: Option<&Lease>) -> Result<Lease, Error> {
        loop {
            let latch = Lease::Latch { nonce: self.new_nonce().await? };
            if Some(&latch) > outer {
                return Ok(latch);
            }
            if self.cluster.shared.nonces.supply().own.is_some() {
                return Ok(Lease::Latch { nonce: self.lasting_nonce() });
            }
            // A node's own nonces are above those from seats.
            self.change_nonces();
        }
    }
}
