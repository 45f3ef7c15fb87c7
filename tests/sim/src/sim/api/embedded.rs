//! Clients that run inside a node and hold guards.

use std::rc::Rc;
use std::time::Duration;

use futures::future::try_join;
use paxoskv_core::recipes::Holding;
use paxoskv_core::{Cluster, Error, Generation, Session, SessionId};

use super::oracle::{Belief, Mode, Target};
use super::scenario::{MS, SECOND};
use super::{Checked, Run, tolerated};

pub(super) const ELECTION: &str = "leader";

/// The session through which a claim is held.
#[derive(Clone, Copy, Debug)]
pub(super) enum Tenure<'a> {
    Connection,
    Ttl(u64),
    Within(&'a Session),
}

/// When a client gives up on a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Limit {
    Never,
    Timeout(u64),
    Cancel(u64),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    pub(super) target: Target,
    pub(super) mode: Mode,
    pub(super) limit: Limit,
}

impl Request {
    pub(super) fn waiting(target: Target) -> Self {
        Self { target, mode: Mode::Wait, limit: Limit::Never }
    }
}

impl Run {
    /// A request always has a limit if it could deadlock, or if its session cannot survive the lasting delays.
    pub(super) fn any_request(&self, may_deadlock: bool) -> Request {
        let target = self.pick(&self.scenario.targets);
        let mode = match self.pick(&self.scenario.modes) {
            mode if target != Target::Election || mode == Mode::Steal => mode,
            _ => Mode::Wait,
        };
        let time = self.below(self.pick(&[4 * self.scenario.delays.phase(), 300 * MS, 2 * SECOND]));
        let has_limit = may_deadlock || self.scenario.is_slow() || self.chance(300);
        let limit =
            if has_limit { self.pick(&[Limit::Timeout(time), Limit::Cancel(time)]) } else { Limit::Never };
        Request { target, mode, limit }
    }

    pub(super) fn any_ttl(&self) -> u64 {
        self.pick(&[SECOND, 2 * SECOND, 4 * SECOND])
    }

    pub(super) async fn embedded_client(&self) -> Checked {
        if self.chance(650) {
            return self.session_client(self.any_node(), self.chance(600).then(|| self.any_ttl())).await;
        }
        for _ in self.rounds() {
            let node = self.any_node();
            let tenure = self.pick(&[Tenure::Connection, Tenure::Ttl(self.any_ttl())]);
            self.take_and_release(&self.at(node), node, tenure).await?;
        }
        Ok(())
    }

    /// Makes up to two requests at a time, all within one session.
    pub(super) async fn session_client(&self, node: usize, ttl: Option<u64>) -> Checked {
        let cluster = self.at(node);
        let open = cluster.open_session().timeout(Duration::from_secs(2));
        let open = if let Some(ttl) = ttl { open.ttl(Duration::from_micros(ttl)) } else { open };
        let Some(session) = tolerated(open.await)? else { return Ok(()) };
        self.oracle().opened(session.id());
        if self.chance(700) {
            self.attach_key(node, session.id()).await?;
        }
        self.clients((0..=self.below(2)).map(async |_| -> Checked {
            for _ in self.rounds() {
                self.take_and_release(&cluster, node, Tenure::Within(&session)).await?;
            }
            Ok(())
        }))
        .await?;
        // A session that stays open must not keep any claim.
        if !self.scenario.is_slow() && self.chance(700) {
            self.open_sessions.borrow_mut().push(session);
        }
        Ok(())
    }

    async fn take_and_release(&self, cluster: &Cluster, node: usize, tenure: Tenure<'_>) -> Checked {
        self.pause(self.scenario.pause).await;
        let request = self.any_request(false);
        let interference = async {
            let Tenure::Within(session) = tenure else { return Ok(()) };
            if self.chance(200) {
                self.pause(4 * self.scenario.delays.phase()).await;
                self.release_for(request.target, session.id(), None).await?;
            }
            Ok(())
        };
        let holder = async {
            self.log(format_args!("a client at node {node}:"));
            let Some((number, guard)) = self.acquire(cluster, request, tenure).await? else { return Ok(()) };
            // A claim within this one must count as lost before it can pass on.
            let nested = match !matches!(tenure, Tenure::Within(_)) && self.chance(200) {
                true => {
                    let mut inner = self.any_request(true);
                    // A claim cannot be stolen from within itself.
                    if (inner.target, inner.mode) == (request.target, Mode::Steal) {
                        inner.mode = Mode::Wait;
                    }
                    self.acquire(cluster, inner, Tenure::Within(guard.session())).await?
                }
                false => None,
            };
            let time = self.below(self.scenario.pause);
            if self.chance(500) {
                self.at_most(time, guard.lost()).await;
            } else {
                self.clock.sleep_micros(time).await;
            }
            if self.oracle().is_deposed(number) {
                self.bounded("notifying a deposed holder", 30 * SECOND, guard.lost()).await?;
            }
            self.log(format_args!("request {number} lets go"));
            match Rc::into_inner(guard) {
                Some(guard) if nested.is_some() => {
                    tolerated(guard.release().await)?;
                    self.pause(self.scenario.pause).await;
                    Ok(())
                }
                Some(guard) => self.let_go(request.target, guard).await,
                None => unreachable!("the oracle has only a weak reference"),
            }
        };
        try_join(holder, interference).await.map(drop)
    }

    async fn let_go(&self, target: Target, guard: Holding) -> Checked {
        match self.below(3) {
            0 => drop(guard),
            1 => drop(tolerated(guard.release().await)?),
            _ => {
                let token = self.chance(600).then(|| guard.token());
                self.release_for(target, guard.detach(), token).await?;
            }
        }
        Ok(())
    }

    /// Returns the request's number and its guard.
    pub(super) async fn acquire(
        &self,
        cluster: &Cluster,
        request: Request,
        tenure: Tenure<'_>,
    ) -> Checked<Option<(usize, Rc<Holding>)>> {
        let session = if let Tenure::Within(session) = tenure { Some(session.id()) } else { None };
        let number = self.oracle().request(request.target, request.mode, session);
        self.log(format_args!("request {number}: {request:?}, {tenure:?}"));
        let result = match request.limit {
            Limit::Cancel(time) => {
                self.at_most(time, call(cluster, request, tenure)).await.unwrap_or(Ok(None))
            }
            _ => call(cluster, request, tenure).await,
        };
        self.log(format_args!("request {number}: {result:?}"));
        self.oracle().returned(number);
        if session.is_some() && matches!(result, Err(Error::LeaseEnded)) {
            return Ok(None);
        }
        let Some(guard) = tolerated(result)?.flatten().map(Rc::new) else { return Ok(None) };
        self.oracle().granted(
            number,
            guard.session().id(),
            guard.token(),
            Belief::Guard(Rc::downgrade(&guard)),
        )?;
        Ok(Some((number, guard)))
    }

    /// Tries nodes until one answers. Returns `false` only if the session certainly held no such claim.
    pub(super) async fn release_for(
        &self,
        target: Target,
        id: SessionId,
        token: Option<Generation>,
    ) -> Checked<bool> {
        let mut is_retry = false;
        loop {
            let (node, limit) = (self.any_node(), self.timeout());
            let number = self.oracle().release(target, id, token);
            self.log(format_args!("release {number} at node {node}: {target:?} of {id}, {token:?}"));
            let result = match target {
                Target::Lock(name) => self.at(node).lock(name).timeout(limit).release_for(id, token).await,
                Target::Election => {
                    self.at(node).election(ELECTION).resign_for(id, token).timeout(limit).await
                }
            };
            self.log(format_args!("release {number}: {result:?}"));
            if let Some(was_held) = tolerated(result)? {
                self.oracle().released(number);
                return Ok(was_held || is_retry);
            }
            is_retry = true;
            self.pause(100 * MS).await;
        }
    }
}

async fn call(cluster: &Cluster, request: Request, tenure: Tenure<'_>) -> Result<Option<Holding>, Error> {
    // Locks and campaigns have the same options, but no common trait.
    macro_rules! with_options {
        ($builder:expr) => {{
            let builder = match tenure {
                Tenure::Connection => $builder,
                Tenure::Ttl(ttl) => $builder.ttl(Duration::from_micros(ttl)),
                Tenure::Within(session) => $builder.bound_to(session),
            };
            match request.limit {
                Limit::Timeout(time) => builder.timeout(Duration::from_micros(time)),
                _ => builder,
            }
        }};
    }
    let Target::Lock(name) = request.target else {
        let campaign = with_options!(cluster.election(ELECTION).campaign("me"));
        let leadership = if request.mode == Mode::Steal { campaign.steal().await } else { campaign.await };
        return Ok(Some(leadership?.into()));
    };
    let lock = with_options!(cluster.lock(name));
    let guard = match request.mode {
        Mode::Wait => Some(lock.await?),
        Mode::Try => lock.try_now().await?,
        Mode::WaitShared => Some(lock.shared().await?),
        Mode::TryShared => lock.shared().try_now().await?,
        Mode::WaitCounting(limit) => Some(lock.limit(limit).await?),
        Mode::TryCounting(limit) => lock.limit(limit).try_now().await?,
        Mode::Steal => Some(lock.steal().await?),
    };
    Ok(guard.map(Holding::from))
}
