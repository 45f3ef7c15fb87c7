//! Clients' sets, which share swaps.

use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{CallId, Generation, KeyVersion, Register};

use super::World;
use super::history::{Clients, Offer, id, swap_request};
use crate::sim::plan::{HOT_KEYS, TTL_SESSIONS};
use paxoskv_support::dice::Stream;
use paxoskv_support::linear::{Kind, Operation};

impl Clients {
    pub(super) fn set(
        &mut self,
        client: usize,
        number: u64,
        key: u64,
        expected: KeyVersion,
        spare: u16,
    ) -> (Kind, Op) {
        let (value, request) = (self.entry(number, Vec::new()).value, swap_request(client, number));
        let op = |is_retry| Op::Set {
            id: id(key),
            expected,
            value: value.clone(),
            request,
            is_retry,
            skipped: spare,
            spare,
        };
        self.updates.insert(number);
        self.retries.insert(client, op(true));
        let KeyVersion { generation: Generation(generation), revision } = expected;
        (Kind::Set { generation, revision, value: number, skipped: spare }, op(false))
    }
}

impl World {
    /// Whether most writes are sets.
    pub(super) fn has_sets(&self) -> bool {
        (HOT_KEYS..TTL_SESSIONS).contains(&self.plan.seed) && self.plan.seed.is_multiple_of(3)
    }

    /// Checks a passenger's revision, and turns an offer into the loss that it implies.
    pub(super) fn record_set(
        &mut self,
        host: usize,
        call: CallId,
        outcome: Outcome,
    ) -> Result<Outcome, String> {
        let Some((client, &Operation { key, kind: Kind::Set { generation, revision, value, skipped }, .. })) =
            self.clients.operation(call)
        else {
            return Ok(outcome);
        };
        let generation = Generation(generation);
        match outcome {
            Outcome::Offer { entry, spare } => {
                if skipped == 0 {
                    let expected = KeyVersion { generation, revision: entry.revision() };
                    self.clients
                        .offers
                        .insert(client, Offer { host, key, number: value + 1, expected, spare });
                }
                return Ok(Outcome::Value { entry, generation, won: false });
            }
            Outcome::Value { ref entry, won: true, .. }
                if entry.revision() != revision + 1 + u64::from(skipped) =>
            {
                let register = Register { id: id(key), generation };
                let is_carried = self.oracle.ledgers().any(|(_, ledger)| {
                    ledger.choice(&register, entry.revision()).is_some_and(|carrier| {
                        carrier.entry.revision() > entry.revision()
                            && ledger.was_proposed_in_force(&register, &carrier.entry)
                    })
                });
                if !is_carried {
                    return Err(format!("a set gets a revision that no winner has skipped: {outcome:?}"));
                }
                self.clients.passengers.insert(value);
                self.paths.record_passenger();
            }
            _ => {}
        }
        Ok(outcome)
    }

    /// Sends the second try of a set that has an offer. Returns whether there is one.
    pub(super) fn take_offer(&mut self, client: usize) -> Result<bool, String> {
        let offer = self.clients.offers.remove(&client).filter(|offer| self.is_usable(offer.host));
        let Some(Offer { host, key, number, expected, spare }) = offer else { return Ok(false) };
        let (kind, op) = self.clients.set(client, number, key, expected, spare);
        let call = self.clients.ask_reserved(self.now, number, kind, client);
        self.submit(Stream::Client(client), host, call, op, None).map(|()| true)
    }
}
