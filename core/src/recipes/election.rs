//! Elections.

use std::future::IntoFuture;
use std::pin::pin;

use super::draining::unless_draining;
use super::holding::{Holding, holding};
use super::mailbox;
use super::release::release;
use super::rivals::name_on_timeout;
use super::taking::{Otherwise, request_key};
use super::tenure::{Tenure, tenure_methods};
use crate::api::call::{BoxFuture, Caller, due_method, timeout_method};
use crate::api::{Cluster, Found, Get, IntoValue, Keys, SessionCall, Watch};
use crate::codec::Quoted;
use crate::types::{ELECTIONS, Error, Generation, SessionId, Subject, Value};

holding! {
    /// The leadership of an election. Created by awaiting [`Election::campaign`].
    ///
    /// Dropping it resigns. Leadership can also be lost while this value exists: run the leader's work concurrently
    /// with [`lost`](Self::lost), and pass the [`token`](Self::token) to any resource that only the leader may change.
    Leadership, "the leadership"
}

/// A handle to a named election. Created by [`Cluster::election`].
#[derive(Clone, Debug)]
pub struct Election {
    cluster: Cluster,
    name: String,
}

impl Cluster {
    /// Returns a handle to the named election, which has at most one leader at a time.
    ///
    /// Candidates call [`campaign`](Election::campaign) with a value, such as their address. Any node can
    /// [read](Election::leader) the leader's value, [observe](Election::observe) changes of leader, or
    /// [call](Election::call) the leader. Creating the handle does not contact the cluster.
    ///
    /// Leadership has the same guarantees as a [lock](Self::lock), including its fencing token. It is an
    /// application-level role: the cluster itself has no leader.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use std::time::Duration;
    ///
    /// let election = cluster.election("chief");
    /// let leadership = election.campaign("http://10.0.0.1:8080").timeout(Duration::from_secs(10)).await?;
    /// // Any node can read the leader's value. Its generation is the leader's fencing token.
    /// let leader = election.leader().await?.expect("there is a leader");
    /// assert_eq!(leader.value::<String>()?, "http://10.0.0.1:8080");
    /// assert_eq!(leader.generation(), leadership.token());
    /// // A leader works until it is deposed, as in `select(work, leadership.lost())`, or resigns.
    /// leadership.release().await?;
    /// assert_eq!(election.leader().await?, None);
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn election(&self, name: impl Into<String>) -> Election {
        Election { cluster: self.clone(), name: name.into() }
    }

    /// Lists the elections that have a leader, with the guarantees of [`keys`](Self::keys).
    ///
    /// Each item has the election's name as its key, and the leader's value, fencing token and session.
    pub fn elections(&self) -> Keys {
        self.keys("").library(ELECTIONS)
    }
}

impl Election {
    /// Joins the election as a candidate, and waits until elected.
    ///
    /// Once elected, `value` is visible through [`leader`](Self::leader) and [`observe`](Self::observe). Dropping the
    /// future withdraws the candidacy. After losing leadership, drop the [`Leadership`] and campaign again.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the value cannot be encoded as CBOR, or [`Error::TooLarge`] if it or the
    /// election's name is too large. [`Error::Closed`] if the node is [draining](Cluster::drain).
    pub fn campaign(&self, value: impl IntoValue) -> Campaign {
        let (caller, name) = (self.cluster.caller(), self.name.clone());
        Campaign { caller, name, value: value.into_value(), tenure: Tenure::default(), accepts_calls: false }
    }

    /// Resigns on behalf of `session`, as [`Lock::release_for`](super::Lock::release_for) releases a lock.
    pub fn resign_for(&self, session: SessionId, token: Option<Generation>) -> SessionCall<bool> {
        let name = self.name.clone();
        SessionCall::new(&self.cluster, move |call| async move {
            release(&call, ELECTIONS, &name, session, token).await
        })
    }

    /// Reads the current leader's value, whose generation is the leader's fencing token.
    ///
    /// Resolves to `None` if there is no leader. Use [`Get::wait`] to wait for one.
    pub fn leader(&self) -> Get {
        self.cluster.get(&self.name).library(ELECTIONS)
    }

    /// Sends a request to the leader, first waiting for one if necessary. Resolves to the answer, whose generation is
    /// the leader's fencing token.
    ///
    /// The leader receives requests from [`Leadership::messages`]. If its session ends before it receives the request,
    /// the request goes to the next leader. If it may have received the request, the call fails instead, so that no
    /// request is handled twice.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use futures::StreamExt;
    ///
    /// let election = cluster.election("adder");
    /// let leads = async {
    ///     let leadership = election.campaign("me").await?;
    ///     let request = leadership.messages().next().await.expect("still the leader");
    ///     let (one, other): (u32, u32) = request.value()?;
    ///     request.answer(&(one + other)).await
    /// };
    /// let (answer, led) = futures::future::join(election.call(&(2, 3)).into_future(), leads).await;
    /// led?;
    /// assert_eq!(answer?.value::<u32>()?, 5);
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// * [`Error::Timeout`] with [`Effect::Once`](crate::Effect::Once) if a leader that may have received the request
    ///   was lost.
    /// * [`Error::Refused`] if the leader received the request but will not answer, or if it campaigned with a
    ///   [TTL](Campaign::ttl) or [within a session](Campaign::bound_to), and does not
    ///   [accept calls](Campaign::accept_calls).
    /// * [`Error::Overloaded`] if too many requests are waiting for the leader.
    /// * [`Error::InvalidArgument`] or [`Error::TooLarge`] if the request cannot be encoded or is too large.
    pub fn call(&self, request: impl IntoValue) -> CallLeader {
        let (caller, name) = (self.cluster.caller(), self.name.clone());
        CallLeader { caller, name, request: request.into_value() }
    }

    /// Watches the election, yielding the current leader and then each change, as [`Cluster::watch`] does. A vacant
    /// state means that there is no leader.
    pub fn observe(&self) -> Watch {
        self.cluster.watch(&self.name).library(ELECTIONS)
    }
}

/// A candidacy, which resolves to a [`Leadership`]. Created by [`Election::campaign`].
#[must_use = "a campaign does nothing until it is awaited"]
pub struct Campaign {
    caller: Caller,
    name: String,
    value: Result<Value, Error>,
    pub(super) tenure: Tenure,
    accepts_calls: bool,
}

impl Campaign {
    timeout_method!(caller);
    due_method!(caller);
    tenure_methods!();

    /// Lets a leader with a [TTL](Self::ttl), or [within](Self::bound_to) a TTL session, receive [`Election::call`]
    /// through [`Leadership::messages`]. A leader with neither option always can.
    ///
    /// A TTL session belongs to no node, so the leader also keeps an ordinary session for its requests, which
    /// [`Cluster::elections`] lists under a name that starts with `paxoskv.serve/`. While it is disconnected, calls
    /// wait. Rust and JavaScript members can call each other in this way.
    ///
    /// This marks the election permanently, with a key in the bucket `paxoskv.serve`. From then on, a call to a leader
    /// that has a TTL but lacks this option waits for the next leader, instead of being refused.
    ///
    /// Within a session that has no TTL, the campaign fails with [`Error::InvalidArgument`].
    pub fn accept_calls(self) -> Self {
        Self { accepts_calls: true, ..self }
    }

    /// Becomes the leader ahead of other candidates, by ending the current leader's session.
    ///
    /// As with [`Lock::steal`](super::Lock::steal), that leader is notified only afterwards, so its work must be
    /// protected by its [fencing token](Leadership::token).
    ///
    /// # Errors
    /// The errors of [`Election::campaign`].
    pub async fn steal(self) -> Result<Leadership, Error> {
        self.boxed(Otherwise::Steal).await
    }

    /// Avoids duplicating the code in every caller.
    fn boxed(self, otherwise: Otherwise) -> BoxFuture<Leadership> {
        // Only campaigns write this key, and their entries are never permanent.
        let permanent = || Error::invalid("cannot campaign: this election has a permanent leader");
        let (cluster, name) = (self.caller.cluster.clone(), self.name.clone());
        let run = if self.accepts_calls { Self::run_with_mailbox } else { Self::run };
        let elected = unless_draining(cluster, name, run(self, otherwise));
        Box::pin(async move { elected.await?.map(Leadership).ok_or_else(permanent) })
    }

    pub(super) fn run(self, otherwise: Otherwise) -> BoxFuture<Option<Holding>> {
        Box::pin(async move {
            let (call, name) = (self.caller.begin(), self.name.clone());
            let waits_here = otherwise == Otherwise::Wait && !self.tenure.is_delegated;
            let request =
                pin!(request_key(call.clone(), self.tenure, ELECTIONS, self.name, self.value?, otherwise));
            name_on_timeout(&call, (ELECTIONS, &name), waits_here, request).await
        })
    }

    fn run_with_mailbox(self, otherwise: Otherwise) -> BoxFuture<Option<Holding>> {
        Box::pin(async move {
            if self.tenure.ttl_session()?.is_none() && self.tenure.ttl.is_none() {
                let why = "a leader within a session cannot accept calls unless that has a TTL: give the session one, \
                           or campaign without it";
                return if self.tenure.within.is_some() {
                    Err(Error::invalid(why))
                } else {
                    self.run(otherwise).await
                };
            }
            let (call, name) = (self.caller.clone().begin(), self.name.clone());
            mailbox::mark_served(&call, &name).await?;
            let Some(mut leadership) = self.due(call.due).run(otherwise).await? else { return Ok(None) };
            leadership.accept_calls(&name)?;
            Ok(Some(leadership))
        })
    }
}

impl IntoFuture for Campaign {
    type Output = Result<Leadership, Error>;
    type IntoFuture = BoxFuture<Leadership>;
    fn into_future(mut self) -> Self::IntoFuture {
        self.caller = self.caller.waiting();
        self.boxed(Otherwise::Wait)
    }
}

/// A request to an election's leader. Created by [`Election::call`].
#[must_use = "a request is not sent until this is awaited"]
pub struct CallLeader {
    caller: Caller,
    name: String,
    request: Result<Value, Error>,
}

impl CallLeader {
    timeout_method!(caller);

    async fn run(self) -> Result<Found, Error> {
        let (request, call) = (self.request?, self.caller.begin());
        loop {
            let leader = call.cluster.get(&self.name).library(ELECTIONS).wait().due(call.due).await?;
            // Only campaigns write this key, and each has a session.
            let Some((leader, session)) = leader.and_then(|leader| Some((leader.clone(), leader.owner()?)))
            else {
                return Err(Error::invalid("cannot call the leader: its entry has no session"));
            };
            if leader.leases().len() > 1 && !session.has_ttl() {
                // Another claim within that session could receive the request.
                return Err(Error::Refused {
                    why: "a leader that shares its session cannot receive requests".into(),
                });
            }
            let receiver = match session.has_ttl() {
                true => mailbox::find(call.clone(), self.name.clone(), leader.clone()).await?,
                false => Some(session),
            };
            let Some(receiver) = receiver else { continue };
            match call.cluster.call(receiver, request.clone()).due(call.due).await {
                // The leader's session ended before it received the request, so try the next leader.
                Err(Error::LeaseEnded) => {}
                answer => return answer.map(|answer| leader.with_answer(answer)),
            }
        }
    }
}

impl IntoFuture for CallLeader {
    type Output = Result<Found, Error>;
    type IntoFuture = BoxFuture<Found>;
    fn into_future(self) -> Self::IntoFuture {
        let name = format!("election {}", Quoted(&self.name));
        Box::pin(async move { self.run().await.map_err(|error| error.about(|| Subject::new(name))) })
    }
}
