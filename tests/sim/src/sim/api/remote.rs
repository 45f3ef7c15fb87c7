//! Clients without a node, like those of HTTP. They know only a session's ID, and use any node for each call.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::try_join;
use paxoskv_core::recipes::delegated::{
    self, Answer, Kind, Otherwise, Released, Renewer, RequestName, RequestNumber, Through,
};
use paxoskv_core::{Cluster, Effect, Error, Generation, SessionId, Value};

use super::embedded::{ELECTION, Limit, Request};
use super::oracle::{Belief, Mode, Target};
use super::scenario::{MS, SECOND};
use super::{Checked, Run, tolerated};

/// A client's current session.
struct Client {
    id: SessionId,
    ttl: u64,
    /// A client with one thread does not renew while it waits for a lock.
    is_blocked: Rc<Cell<bool>>,
    /// Whether the session was opened by itself and has no key.
    is_bare: bool,
    /// The number of its next request. `None` if the session was opened for a claim, and so takes no numbers.
    next_request: Option<u64>,
    held: Vec<Held>,
}

/// The session of a request.
#[derive(Clone, Copy, Debug)]
enum Within {
    /// The node opens one.
    New,
    Given(SessionId, Option<RequestName>, Renewer),
}

struct Held {
    number: usize,
    target: Target,
    token: Generation,
    name: Option<RequestName>,
}

impl Run {
    pub(super) async fn remote_client(self: &Rc<Self>) -> Checked {
        let mut current: Option<Client> = None;
        for _ in self.rounds().chain(self.rounds().take(2)) {
            self.pause(self.scenario.pause / 2).await;
            if let Some(gone) = current.take_if(|client| self.oracle().is_gone(client.id)) {
                self.use_gone_session(self.any_node(), gone.id).await?;
            }
            let Some(client) = &mut current else {
                current = self.new_client().await?;
                continue;
            };
            match self.below(20) {
                0 => self.close(client.id).await?,
                1 => {
                    self.freeze(client);
                    return Ok(());
                }
                2 => {
                    client.is_bare = false;
                    self.attach_key(self.any_node(), client.id).await?;
                }
                3..6 if !client.held.is_empty() => self.hand_over(client).await?,
                6..12 if !client.held.is_empty() => self.release_any(client).await?,
                _ => self.request_in_session(client, !client.held.is_empty()).await?,
            }
        }
        let Some(mut client) = current else { return Ok(()) };
        self.pause(self.scenario.pause).await;
        while !client.held.is_empty() {
            self.release_any(&mut client).await?;
        }
        // Otherwise the session stays open, and must not keep any claim.
        client.is_blocked.set(self.scenario.is_slow());
        Ok(())
    }

    /// Opens a session, by itself or with a claim.
    async fn new_client(self: &Rc<Self>) -> Checked<Option<Client>> {
        let (ttl, sent) = (self.any_ttl(), self.clock.micros());
        let (id, held) = if self.chance(500) {
            let open = self.at(self.any_node()).open_session().ttl(Duration::from_micros(ttl));
            let Some(session) = tolerated(open.timeout(Duration::from_secs(2)).await)? else {
                return Ok(None);
            };
            self.oracle().opened(session.id());
            (session.detach(), Vec::new())
        } else {
            match self.delegate_anew(self.any_node(), self.any_request(false), ttl).await? {
                Ok(Some((id, held))) => (id, vec![held]),
                Err(Error::LeaseEnded) if !self.scenario.is_calm() => return Ok(None),
                failed => return tolerated(failed).map(|_| None),
            }
        };
        self.oracle().renewed(id, sent, ttl)?;
        let (is_bare, next_request) = (held.is_empty(), held.is_empty().then_some(0));
        let client = Client { id, ttl, is_blocked: Rc::default(), is_bare, next_request, held };
        self.background(self.dice.fork(self.clone().keep_renewing(id, ttl, client.is_blocked.clone())));
        Ok(Some(client))
    }

    async fn keep_renewing(self: Rc<Self>, id: SessionId, ttl: u64, is_blocked: Rc<Cell<bool>>) -> Checked {
        while !self.oracle().is_gone(id) && !self.is_idle.get() {
            self.clock.sleep_micros(ttl / 3).await;
            if !is_blocked.get() && !self.is_idle.get() {
                self.at_most(ttl / 3, self.renew(self.any_node(), id)).await.transpose()?;
            }
        }
        Ok(())
    }

    async fn renew(&self, node: usize, id: SessionId) -> Checked {
        let sent = self.clock.micros();
        let result = self.at(node).renew_session(id).timeout(self.timeout()).await;
        self.log(format_args!("renewal of {id} at node {node}: {result:?}"));
        match result {
            Ok(ttl) => self.oracle().renewed(id, sent, ttl.as_micros() as u64),
            Err(Error::LeaseEnded) => self.oracle().gone(id),
            failed => tolerated(failed).map(drop),
        }
    }

    async fn close(&self, id: SessionId) -> Checked {
        self.oracle().closing(id);
        self.log(format_args!("closing {id}"));
        while tolerated(delegated::close_session(&self.at(self.any_node()), id, self.timeout()).await)?
            .is_none()
        {
            self.pause(100 * MS).await;
        }
        self.oracle().gone(id)
    }

    /// The client stops for good in the middle of a request, perhaps for a lock that it holds itself.
    fn freeze(self: &Rc<Self>, client: &Client) {
        self.log(format_args!("the client of {} freezes", client.id));
        client.is_blocked.set(true);
        let (run, id, ttl) = (self.clone(), client.id, client.ttl);
        let request = Request::waiting(self.pick(&self.scenario.targets));
        let within = Within::Given(id, None, Renewer::Node);
        self.background(
            self.dice.fork(async move { run.delegate(run.any_node(), request, within, ttl).await.map(drop) }),
        );
    }

    async fn request_in_session(&self, client: &mut Client, holds_any: bool) -> Checked {
        let request = self.any_request(holds_any);
        let is_patient = client.is_bare && !holds_any && matches!(request.limit, Limit::Never);
        client.is_blocked.set(is_patient && self.chance(500));
        let number = client.next_request.filter(|_| self.chance(600));
        client.next_request = client.next_request.map(|number| number + 1);
        let name = number.and_then(|number| RequestNumber::new(number).ok()).map(RequestName::Number);
        let renewer =
            if client.is_blocked.get() || self.chance(500) { Renewer::Node } else { Renewer::Client };
        let within = Within::Given(client.id, name, renewer);
        let result = self.delegate(self.any_node(), request, within, client.ttl).await?;
        client.is_blocked.set(false);
        match result {
            Ok(granted) => client.held.extend(granted.map(|(_, held)| held)),
            Err(Error::LeaseEnded) if is_patient && self.scenario.is_calm() => {
                return Err(format!("a waiter that holds nothing loses its session: {}", client.id));
            }
            Err(Error::LeaseEnded) => self.renew(self.any_node(), client.id).await?,
            // A remote session cannot steal from itself, and a fault can hide its last release for a while.
            Err(Error::InvalidArgument { .. }) if request.mode == Mode::Steal => {}
            Err(
                Error::Timeout { effect: Effect::None, .. } | Error::NoQuorum { effect: Effect::None, .. },
            ) => {}
            unknown => {
                tolerated(unknown)?;
                if let Some(name) = name {
                    return self.release_named(request.target, client.id, None, name).await.map(drop);
                }
                self.give_up_all(client, request.target);
                while self.release_for(request.target, client.id, None).await? {}
            }
        }
        Ok(())
    }

    /// Releases one claim while it requests another.
    async fn hand_over(&self, client: &mut Client) -> Checked {
        let (id, held) = (client.id, client.held.remove(0));
        self.oracle().give_up(held.number);
        let release = async {
            self.pause(3 * self.scenario.delays.phase()).await;
            self.release_held(id, &held).await
        };
        try_join(release, self.request_in_session(client, true)).await.map(drop)
    }

    fn give_up_all(&self, client: &mut Client, target: Target) {
        client
            .held
            .extract_if(.., |held| held.target == target)
            .for_each(|held| self.oracle().give_up(held.number));
    }

    async fn release_any(&self, client: &mut Client) -> Checked {
        let held = client.held.remove(self.dice.current().index(client.held.len()));
        let was_certain = self.oracle().is_certain(held.number);
        self.oracle().give_up(held.number);
        let was_found = if self.chance(600) {
            self.release_held(client.id, &held).await?
        } else {
            self.give_up_all(client, held.target);
            self.release_for(held.target, client.id, None).await?
        };
        if !was_found && was_certain && self.scenario.is_calm() {
            return Err(format!("a release does not find its claim: request {}", held.number));
        }
        Ok(())
    }

    /// Releases one claim, by its name or its token.
    async fn release_held(&self, id: SessionId, held: &Held) -> Checked<bool> {
        match held.name.filter(|_| self.chance(800)) {
            Some(name) => self.release_named(held.target, id, Some(held.token), name).await,
            None => self.release_for(held.target, id, Some(held.token)).await,
        }
    }

    /// Tries nodes until one answers. `token` is only for the oracle.
    async fn release_named(
        &self,
        target: Target,
        id: SessionId,
        token: Option<Generation>,
        name: RequestName,
    ) -> Checked<bool> {
        let (kind, claim) = match target {
            Target::Lock(lock) => (Kind::Lock, lock),
            Target::Election => (Kind::Leadership, ELECTION),
        };
        let mut is_retry = false;
        loop {
            let (node, number) = (self.any_node(), self.oracle().release(target, id, token));
            self.log(format_args!("release {number} at node {node}: {name:?} of {id}"));
            let result = delegated::release(&self.at(node), kind, claim, id, name, self.timeout()).await;
            self.log(format_args!("release {number}: {result:?}"));
            if let Some(released) = tolerated(result)? {
                if released == Released::NameInUse {
                    return Err(format!("a release of the right claim is refused: release {number}"));
                }
                self.oracle().released(number);
                return Ok(released == Released::Done || is_retry);
            }
            is_retry = true;
            self.pause(100 * MS).await;
        }
    }

    pub(super) async fn attach_key(&self, node: usize, id: SessionId) -> Checked {
        let sent = self.clock.micros();
        let result =
            self.at(node).put(&self.below(SECOND), &1).bound_to_peer(id).timeout(self.timeout()).await;
        self.log(format_args!("a key in {id} at node {node}: {result:?}"));
        match result {
            Ok(chosen) if chosen.won() => self.oracle().won(id, sent),
            Err(Error::LeaseEnded) => self.oracle().gone(id),
            other => tolerated(other).map(drop),
        }
    }

    /// No use of a session brings it back.
    pub(super) async fn use_gone_session(&self, node: usize, id: SessionId) -> Checked {
        self.attach_key(node, id).await?;
        self.pause(self.scenario.pause).await;
        self.renew(node, id).await
    }

    /// Holds a claim for `time` in a new session. Returns whether it was granted.
    pub(super) async fn hold_remotely(
        &self,
        node: usize,
        request: Request,
        ttl: u64,
        time: u64,
    ) -> Checked<bool> {
        let Some((id, held)) = tolerated(self.delegate_anew(node, request, ttl).await?)?.flatten() else {
            return Ok(false);
        };
        self.clock.sleep_micros(time).await;
        self.oracle().give_up(held.number);
        self.release_held(id, &held).await
    }

    /// Requests a claim in a new session, which the node opens with the request or before it.
    async fn delegate_anew(
        &self,
        node: usize,
        request: Request,
        ttl: u64,
    ) -> Checked<Result<Option<(SessionId, Held)>, Error>> {
        if self.chance(500) {
            return self.delegate(node, request, Within::New, ttl).await;
        }
        let (label, lasts) =
            (Value::new("me").map_err(|error| error.to_string())?, Duration::from_micros(ttl));
        let limit =
            if matches!(request.limit, Limit::Never) { Duration::from_secs(3_600) } else { self.timeout() };
        match delegated::open_for_claim(&self.at(node), lasts, label, limit).await {
            Ok(id) => {
                self.delegate(node, request, Within::Given(id, Some(RequestName::Own), Renewer::Node), ttl)
                    .await
            }
            Err(error) => Ok(Err(error)),
        }
    }

    /// Has a node acquire a claim.
    async fn delegate(
        &self,
        node: usize,
        request: Request,
        within: Within,
        ttl: u64,
    ) -> Checked<Result<Option<(SessionId, Held)>, Error>> {
        let (session, name) = match within {
            Within::New => (None, None),
            Within::Given(session, name, _) => (Some(session), name),
        };
        let number = self.oracle().request(request.target, request.mode, session);
        self.log(format_args!(
            "request {number}, remote at node {node}: {request:?}, {:?}, {name:?}",
            session.map(|id| id.to_string())
        ));
        let sent = self.clock.micros();
        let call = call(self.at(node), request, within, Duration::from_micros(ttl));
        let result = match request.limit {
            Limit::Cancel(time) => self.at_most(time, call).await.unwrap_or(Err(Error::Closed)),
            _ => call.await,
        };
        self.log(format_args!("request {number}: {result:?}"));
        self.oracle().returned(number);
        let Ok(Some((id, token))) = result else { return Ok(result.map(|_| None)) };
        self.oracle().granted(number, id, token, Belief::Ttl)?;
        self.oracle().renewed(id, sent, ttl)?;
        Ok(Ok(Some((id, Held { number, target: request.target, token, name }))))
    }
}

async fn call(
    cluster: Cluster,
    request: Request,
    within: Within,
    ttl: Duration,
) -> Result<Option<(SessionId, Generation)>, Error> {
    let (kind, name) = match (request.target, request.mode.limit()) {
        (Target::Lock(name), Some(limit)) => (Kind::CountingLock { limit }, name),
        (Target::Lock(name), None) if request.mode.is_shared() => (Kind::SharedLock, name),
        (Target::Lock(name), None) => (Kind::Lock, name),
        (Target::Election, _) => (Kind::Leadership, ELECTION),
    };
    let (through, renewer) = match within {
        Within::New => (Through::New { ttl, label: None }, Renewer::Node),
        Within::Given(session, name, renewer) => (Through::Given { session, ttl: None, name }, renewer),
    };
    let request = delegated::Request {
        kind,
        name: name.into(),
        value: Value::new("me")?,
        through,
        renewer,
        otherwise: match request.mode {
            Mode::Wait | Mode::WaitShared | Mode::WaitCounting(_) => Otherwise::Wait,
            Mode::Try | Mode::TryShared | Mode::TryCounting(_) => Otherwise::GiveUp,
            Mode::Steal => Otherwise::Steal,
        },
        timeout: Duration::from_micros(if let Limit::Timeout(time) = request.limit {
            time
        } else {
            3_600 * SECOND
        }),
    };
    let Answer::Granted(holding) = request.acquire(&cluster).await? else { return Ok(None) };
    let token = holding.token();
    Ok(Some((holding.detach(), token)))
}
