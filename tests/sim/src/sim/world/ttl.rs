//! Clients that open TTL sessions, renew them at any host, and then close or abandon them.
//!
//! No session expires before a TTL has passed since its last successful renewal was sent. That each one ends after the
//! faults is checked with all other leases.

use std::collections::BTreeMap;
use std::time::Duration;

use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{CallId, Entry, Error, Incarnation, KeyVersion, Lease, NodeId, RequestId, SessionId};

use super::history::{check_in_force, check_state};
use super::{Event, Micros, World};
use paxoskv_support::dice::Stream;

const TIMEOUT: Duration = Duration::from_secs(3);

/// A TTL session and its client. Its times are by the [fastest clock](World::fastest_clock).
struct Tenant {
    id: SessionId,
    ttl: Micros,
    /// The latest version of the session's state that the client knows.
    version: Option<KeyVersion>,
    /// Until when the client may rely on the session.
    valid_until: Micros,
    is_closed: bool,
    /// When its tombstone or its end was chosen.
    expired_at: Option<Micros>,
}

impl Tenant {
    fn state(&self, request: RequestId) -> Entry {
        self.id.state_entry(Duration::from_micros(self.ttl), None, request)
    }
}

#[derive(Default)]
pub(super) struct Tenants {
    all: Vec<Tenant>,
    /// The tenant of each opening or renewal, and when it was sent.
    calls: BTreeMap<CallId, (usize, Micros)>,
}

impl Tenants {
    pub(super) fn awaits(&self, call: CallId) -> bool {
        self.calls.contains_key(&call)
    }
}

fn stream(tenant: usize) -> Stream {
    Stream::Other("tenant", tenant)
}

impl World {
    pub(super) fn add_tenants(&mut self) {
        for tenant in 0..self.plan.swaps.map_or(0, |swaps| swaps.ttl_sessions) {
            let incarnation = Incarnation { node: NodeId([1; 16]), boot: SessionId::TTL_BOOT };
            self.tenants.all.push(Tenant {
                id: SessionId { incarnation, n: tenant as u64 },
                ttl: self.dice.of(stream(tenant)).one_of([1_000_000, 1_000_000, 2_000_000]),
                version: None,
                valid_until: 0,
                is_closed: false,
                expired_at: None,
            });
            let at = self.dice.of(stream(tenant)).below(self.plan.faulty / 2);
            self.after(at, Event::Renew { tenant });
        }
    }

    /// A client opens, renews or closes its session, whether or not its last request was answered.
    pub(super) fn renew(&mut self, tenant: usize) -> Result<(), String> {
        let Tenant { id, ttl, version, is_closed, .. } = self.tenants.all[tenant];
        if !self.faulty || is_closed {
            return Ok(());
        }
        // Some renewals race with the expiry.
        let pause = if self.dice.of(stream(tenant)).chance(200) {
            ttl + self.dice.of(stream(tenant)).below(400_000)
        } else {
            self.dice.of(stream(tenant)).below(ttl / 2)
        };
        self.after(pause, Event::Renew { tenant });
        let host = self.dice.of(stream(tenant)).index(self.hosts.len());
        if !self.is_usable(host) || self.plan.swaps.is_none() {
            return Ok(());
        }
        let (call, request) = (self.clients.next_call(), RequestId(self.dice.of(stream(tenant)).bytes()));
        let entry = self.tenants.all[tenant].state(request);
        let op = match version {
            None => Op::Put { id: id.state_key(), entry, within: None, turn: None },
            Some(_) if self.dice.of(stream(tenant)).chance(30) => {
                self.tenants.all[tenant].is_closed = true;
                Op::End { lease: id.lease() }
            }
            Some(expected) => {
                Op::Swap { id: id.state_key(), expected, value: Some(entry.value), request, is_retry: false }
            }
        };
        self.tenants.calls.insert(call, (tenant, self.fastest_clock()));
        self.submit(stream(tenant), host, call, op, Some(TIMEOUT))
    }

    pub(super) fn record_renewal(
        &mut self,
        host: usize,
        call: CallId,
        outcome: Outcome,
    ) -> Result<(), String> {
        let Some(((tenant, sent), cluster_id)) = self.tenants.calls.remove(&call).zip(self.cluster_id(host))
        else {
            return Ok(());
        };
        let tenant = &mut self.tenants.all[tenant];
        check_state(&self.oracle, cluster_id, tenant.id.state_key(), &outcome)?;
        check_in_force(&self.oracle, cluster_id, tenant.id.state_key(), &outcome)?;
        match outcome {
            Outcome::Value { entry, generation, won } => {
                if tenant.version.is_none() {
                    self.owners.all.push((tenant.id, self.now));
                }
                tenant.version =
                    tenant.version.max(Some(KeyVersion { generation, revision: entry.revision() }));
                if won {
                    tenant.valid_until = tenant.valid_until.max(sent + tenant.ttl);
                }
            }
            Outcome::Absent { .. } | Outcome::Ended {} | Outcome::Failed { error: Error::LeaseEnded } => {
                if !self.oracle.ledger(cluster_id)?.has_ended(&tenant.id.lease()) {
                    return Err(format!(
                        "session {} has not ended, but its client gets {outcome:?}",
                        tenant.id
                    ));
                }
            }
            Outcome::Failed { error }
                if !matches!(error, Error::InvalidArgument { .. } | Error::WriteOnce) => {}
            other => return Err(format!("the client of session {} gets {other:?}", tenant.id)),
        }
        self.check_ttls()
    }

    /// A clock that makes the jumps of all hosts. A timer can pass from one host to another, and so meet them all.
    fn fastest_clock(&self) -> Micros {
        self.now + self.hosts.iter().map(|host| host.ahead).sum::<Micros>()
    }

    /// No session expires while its client may rely on it.
    pub(super) fn check_ttls(&mut self) -> Result<(), String> {
        let Some((_, ledger)) = self.oracle.ledgers().next() else { return Ok(()) };
        let now = self.fastest_clock();
        for tenant in &mut self.tenants.all {
            let state = ledger.newest_of(&tenant.id.state_key());
            let has_expired = state.is_some_and(|state| state.entry.is_tombstone())
                || !tenant.is_closed && ledger.has_ended(&tenant.id.lease());
            if has_expired && tenant.expired_at.is_none() {
                tenant.expired_at = Some(now);
            }
            if let Some(at) = tenant.expired_at.filter(|at| *at < tenant.valid_until) {
                return Err(format!(
                    "session {} is renewed until {}, but expired at {at}",
                    tenant.id, tenant.valid_until
                ));
            }
        }
        Ok(())
    }

    /// A TTL session for a put to attach its key to, by chance.
    pub(super) fn ttl_lease(&mut self, client: usize) -> Option<Lease> {
        if self.tenants.all.is_empty() {
            return None;
        }
        let tenant = &self.tenants.all[self.dice.of(Stream::Client(client)).index(self.tenants.all.len())];
        tenant.version.map(|_| tenant.id.lease())
    }
}
