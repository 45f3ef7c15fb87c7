//! Clients' swaps and conditional erases, of current, old and future versions.

use paxoskv_core::wire::Op;
use paxoskv_core::{KeyVersion, Lease};

use super::World;
use super::history::{Sighting, id, swap_request};
use crate::sim::oracle::Choice;
use paxoskv_support::dice::Stream;
use paxoskv_support::linear::Kind;

impl World {
    /// A tombstone ends its latch only once a quorum has the eraser's receipt. Otherwise nobody might win.
    pub(super) fn check_receipts(&self) -> Result<(), String> {
        for (_, ledger) in self.oracle.ledgers().filter(|_| self.plan.swaps.is_some()) {
            for (id, Choice { entry, .. }) in ledger.newest().filter(|(_, one)| one.entry.is_tombstone()) {
                let receipt = entry.writer().into();
                if ledger.has_ended(&Lease::own_latch(entry.request))
                    && !self.clients.have_tried_to_end(entry)
                    && !ledger.is_any_quorum(&self.disks, |disk| disk.has_receipt(receipt))
                {
                    return Err(format!("{id:?} is erased before a quorum has the receipt of {entry:?}"));
                }
            }
        }
        Ok(())
    }

    /// A swap, unless the client is to do something else. Clients share the versions that they have seen.
    pub(super) fn swap(&mut self, client: usize, key: u64) -> Option<(u64, Kind, Op)> {
        let swaps =
            self.plan.swaps.filter(|swaps| self.dice.of(Stream::Client(client)).chance(swaps.share))?;
        let sightings = self.clients.sightings.get(&key)?;
        let (&version, &sighting) = match self.dice.of(Stream::Client(client)).chance(swaps.wrong_version) {
            true => sightings.iter().nth(self.dice.of(Stream::Client(client)).index(sightings.len()))?,
            false => sightings.last_key_value()?,
        };
        // With two clusters, the version may have been seen in the other one.
        let may_erase = sighting >= Sighting::Erasable && !self.plan.double_seat;
        let is_erase = may_erase && self.dice.of(Stream::Client(client)).chance(swaps.erase);
        if !is_erase && sighting != Sighting::Mutable && self.dice.of(Stream::Client(client)).chance(800) {
            return None;
        }
        let expected = match !is_erase && self.dice.of(Stream::Client(client)).chance(swaps.wrong_version) {
            true if self.dice.of(Stream::Client(client)).chance(250) => {
                KeyVersion { generation: version.generation.next(), revision: 0 }
            }
            true => KeyVersion {
                revision: version.revision + self.dice.of(Stream::Client(client)).between(1, 2),
                ..version
            },
            false => version,
        };
        let number = self.clients.next_entry();
        if !is_erase && self.has_sets() && !number.is_multiple_of(5) {
            let (kind, op) = self.clients.set(client, number, key, expected, 0);
            return Some((key, kind, op));
        }
        let value = (!is_erase).then_some(number);
        // A third are updates.
        let is_update = !is_erase && number.is_multiple_of(3);
        let skipped = if is_update { (number % 4) as u16 } else { 0 };
        self.clients.updates.extend(is_update.then_some(number));
        let kind =
            Kind::Swap { generation: expected.generation.0, revision: expected.revision, value, skipped };
        let value = value.map(|number| self.clients.entry(number, Vec::new()).value);
        let request = swap_request(client, number);
        let op = |is_retry| match value.clone() {
            Some(value) if is_update => {
                Op::Update { id: id(key), expected, value, request, is_retry, skipped }
            }
            value => Op::Swap { id: id(key), expected, value, request, is_retry },
        };
        self.clients.retries.insert(client, op(true));
        Some((key, kind, op(false)))
    }

    /// Clients repeat their last swaps, if those were chosen. Most of their receipts have expired by now.
    pub(super) fn late_retries(&mut self) -> Result<(), String> {
        for op in std::mem::take(&mut self.clients.retries).into_values() {
            let (Op::Swap { request, value: Some(_), .. }
            | Op::Update { request, .. }
            | Op::Set { request, .. }) = op
            else {
                continue;
            };
            let host = self.dice.of(Stream::Other("late retries", 0)).index(self.hosts.len());
            let is_chosen = self.oracle.ledgers().any(|(_, ledger)| ledger.written_by(request).is_some());
            if is_chosen && !self.plan.double_seat && self.is_usable(host) && self.plan.swaps.is_some() {
                let call = self.clients.next_call();
                self.clients.late_retries.insert(call);
                self.call(host, call, op, None)?;
            }
        }
        Ok(())
    }
}
