//! A model of the lock recipe that 0.1.2 runs until its cluster has the upgrade key.
//!
//! The API refuses reserved buckets. So the model uses `xlock`, which the network renames to `$lock`.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::transport::Event;
use paxoskv_core::{Chosen, Cluster, Error, Found, Key, Session};

use super::site::{OTHER_OBSERVER, Site};

const LOCKS: &str = "xlock";

/// No test has more readers of one lock.
const PLACES: u64 = 3;

/// The time that each of the model's messages takes in addition, so that rivals get between its steps.
const LAG: Duration = Duration::from_millis(4);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Reader,
    Writer,
}

#[derive(Clone)]
pub(super) struct OldClient {
    pub(super) node: Cluster,
    name: String,
}

impl Site {
    /// Returns a client of the lock `name`. This replaces the network's hook.
    pub(super) fn old_client(&self, name: &str) -> OldClient {
        self.network.intercept(|from, _, event| {
            let Event::Frame { bytes, .. } = event else { return Duration::ZERO };
            for id in [b"\x82\x65xlock".as_slice(), b"\x82\x68xupgrade"] {
                while let Some(at) = bytes.windows(id.len()).position(|window| window == id) {
                    bytes[at + 2] = b'$';
                }
            }
            if from == OTHER_OBSERVER.to_string() { LAG } else { Duration::ZERO }
        });
        OldClient { node: self.at(OTHER_OBSERVER), name: name.into() }
    }

    pub(super) fn has_upgrade_key(&mut self) -> bool {
        let node = self.old_client("").node;
        self.run(node.get(&11).bucket("xupgrade")).unwrap().is_some()
    }
}

impl OldClient {
    /// Returns the fencing token, or `None` where 0.1.2 continues as this release does.
    pub(super) async fn acquire(&self, role: Role, session: &Session) -> Result<Option<u64>, Error> {
        let own = match role {
            Role::Reader => Some(self.mark().await?),
            Role::Writer => self.node.get(&self.name).bucket(LOCKS).await?,
        };
        if own.is_none_or(|own| !own.leases().is_empty()) {
            return Ok(None);
        }
        let Some(token) = self.enter_gate(role, session).await? else { return Ok(None) };
        if role == Role::Reader {
            self.take_place(token, session).await?;
            let gate = self.gate().await?.filter(|gate| gate.owner() == Some(session.id()));
            let gate = gate.ok_or(Error::LeaseEnded)?.generation();
            self.node.erase((&self.name,)).bucket(LOCKS).only(gate).await?;
        } else {
            for place in 0..PLACES {
                if let Some(reader) = self.node.get((&self.name, place)).bucket(LOCKS).await? {
                    self.outwait(Key::new(&(&self.name, place))?, &reader).await?;
                }
            }
        }
        Ok(Some(token))
    }

    /// Returns the marker, or a counter.
    pub(super) async fn mark(&self) -> Result<Found, Error> {
        let put = || self.node.put(&self.name, true).bucket(LOCKS).into_future();
        Ok(self.queue(Key::new(&self.name)?, put).await?.found().clone())
    }

    /// Returns the request's fencing token, or `None` if the gate has a counter.
    pub(super) async fn enter_gate(&self, role: Role, session: &Session) -> Result<Option<u64>, Error> {
        let first_token = self.mark().await?.generation().0 + 1;
        let put = || {
            let put = self.node.put((&self.name,), (first_token, true)).bucket(LOCKS).bound_to(session);
            if role == Role::Reader { put.erasable() } else { put }.into_future()
        };
        let gate = self.queue(Key::new(&(&self.name,))?, put).await?;
        Ok(gate.won().then_some(first_token + gate.generation().0))
    }

    pub(super) async fn take_place(&self, token: u64, session: &Session) -> Result<(), Error> {
        for place in 0..PLACES {
            if self.node.put((&self.name, place), (token, true)).bucket(LOCKS).bound_to(session).await?.won()
            {
                return Ok(());
            }
        }
        panic!("all places are taken");
    }

    pub(super) async fn gate(&self) -> Result<Option<Found>, Error> {
        self.node.get((&self.name,)).bucket(LOCKS).await
    }

    /// Repeats a put until it wins, or finds an entry without a session.
    async fn queue<F>(&self, key: Key, put: impl Fn() -> F) -> Result<Chosen, Error>
    where
        F: Future<Output = Result<Chosen, Error>>,
    {
        loop {
            let chosen = put().await?;
            if chosen.won() || chosen.found().owner().is_none() {
                return Ok(chosen);
            }
            self.outwait(key.clone(), chosen.found()).await?;
        }
    }

    async fn outwait(&self, key: Key, entry: &Found) -> Result<(), Error> {
        let mut states = self.node.watch(key).bucket(LOCKS);
        while states.try_next().await?.ok_or(Error::Closed)?.generation <= entry.generation() {}
        Ok(())
    }
}
