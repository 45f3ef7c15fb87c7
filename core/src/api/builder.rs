//! Node construction.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::Cluster;
use crate::driver::{Driver, Published, survey};
use crate::random::Random;
use crate::replica::Setup;
use crate::settings::Settings;
use crate::storage::{NoStorage, Storage};
use crate::timer::{Moment, Timer};
use crate::transport::{Joined, NoTransport, Transport};
use crate::types::{Error, MIN_QUOTA, Manager, Seat};

/// The timer type of a [`Builder`] until [`Builder::timer`] is called. A node cannot be built with it.
#[derive(Clone, Copy, Debug)]
pub struct NoTimer;

/// Configures and builds a node. Created by [`Cluster::builder`].
#[must_use = "a builder does nothing until `build` is called"]
pub struct Builder<S, T, C> {
    plan: Plan,
    storage: S,
    transport: T,
    timer: C,
}

/// The options that do not affect the builder's type.
struct Plan {
    cluster: Option<String>,
    cluster_size: Option<u8>,
    spare: bool,
    may_bootstrap: bool,
    seat: Option<u8>,
    entropy: Option<[u8; 32]>,
    settings: Settings,
    default_timeout: Option<Duration>,
    keeps_session_times: bool,
    manager: Option<Manager>,
    quota: Option<u64>,
    dial: Vec<String>,
    survey: Option<survey::Start>,
}

impl Plan {
    /// Validates and returns the cluster size, if known, and the seat.
    fn place(&self) -> Result<(Option<u8>, Option<Seat>), Error> {
        let size = self.cluster_size.or(self.seat.map(|_| CLUSTER_SIZE)).filter(|_| self.may_bootstrap);
        if size.is_some_and(|size| Seat::new(size).is_none()) {
            return Err(Error::invalid(format!("a cluster has 1 to {} seats", Seat::MAX)));
        }
        let seat = |n| {
            Seat::new(n).ok_or_else(|| {
                let size = size.unwrap_or(Seat::MAX);
                Error::invalid(format!("there is no seat {n} in a cluster of {size}: choose 1 to {size}"))
            })
        };
        Ok((size, self.seat.map(seat).transpose()?))
    }
}

/// The default number of seats.
const CLUSTER_SIZE: u8 = 3;

impl Cluster {
    /// Returns a builder for a node of the named cluster.
    ///
    /// Every node needs a [`timer`](Builder::timer) and [`entropy`](Builder::entropy). A node with a seat also needs
    /// [`storage`](Builder::storage), and one that talks to other nodes needs a [`transport`](Builder::transport).
    pub fn builder(name: impl Into<String>) -> Builder<NoStorage, NoTransport, NoTimer> {
        let plan = Plan {
            cluster: Some(name.into()),
            cluster_size: None,
            spare: false,
            may_bootstrap: true,
            seat: None,
            entropy: None,
            settings: Settings::default(),
            default_timeout: None,
            keeps_session_times: false,
            manager: None,
            quota: None,
            dial: Vec::new(),
            survey: None,
        };
        Builder { plan, storage: NoStorage, transport: NoTransport, timer: NoTimer }
    }
}

impl<S, T, C> Builder<S, T, C> {
    /// Sets the number of seats at bootstrap, from 1 to 31. The default is 3.
    ///
    /// A seat joins an existing cluster of any size. An observer that sets this is refused by a cluster of another
    /// size, unless that cluster has been reconfigured since its bootstrap.
    pub fn cluster_size(mut self, size: u8) -> Self {
        self.plan.cluster_size = Some(size);
        self
    }

    /// Makes the node a spare, which joins an existing cluster of any size and never takes part in a bootstrap.
    ///
    /// If the node's seat does not exist yet, the node copies the data while it waits for [`Cluster::resize`] or
    /// [`Cluster::replace_with`].
    ///
    /// A spare with an existing store resumes its role in that store's cluster, and logs a warning. It is
    /// [refused](Cluster::refused) if an [address](Self::dial) leads to a different cluster, as after a restore.
    pub fn spare(mut self) -> Self {
        self.plan.spare = true;
        self.no_bootstrap()
    }

    /// Forbids the node to take part in a bootstrap. With an empty store, it waits for an existing cluster.
    ///
    /// Set this once the cluster exists. Otherwise a majority of seats that have lost their stores bootstrap a new,
    /// empty cluster while the other seats are down.
    pub fn no_bootstrap(mut self) -> Self {
        self.plan.may_bootstrap = false;
        self
    }

    /// Sets the node's seat (a voting member's slot), numbered from 1.
    ///
    /// Without a seat, the node is an observer: it does not vote, and forwards its calls to seats.
    pub fn seat(mut self, seat: u8) -> Self {
        self.plan.seat = Some(seat);
        self
    }

    /// Lets an observer join the first cluster that it finds, regardless of the name.
    pub fn any_cluster(mut self) -> Self {
        self.plan.cluster = None;
        self
    }

    /// Sets the storage for the seat's durable state.
    pub fn storage<S2: Storage>(self, storage: S2) -> Builder<S2, T, C> {
        let Self { plan, transport, timer, .. } = self;
        Builder { plan, storage, transport, timer }
    }

    /// Adds a transport for reaching other nodes. If you add several, the node uses all of them.
    pub fn transport<T2: Transport>(self, added: T2) -> Builder<S, Joined<T, T2>, C> {
        let Self { plan, storage, transport, timer } = self;
        Builder { plan, storage, transport: Joined::new(transport, added), timer }
    }

    /// Sets the timer that drives the protocol's timers and call timeouts.
    pub fn timer<C2: Timer>(self, timer: C2) -> Builder<S, T, C2> {
        let Self { plan, storage, transport, .. } = self;
        Builder { plan, storage, transport, timer }
    }

    /// Sets the seed from which request IDs are generated.
    ///
    /// It must come from a real random source, and be different on every start.
    pub fn entropy(mut self, seed: [u8; 32]) -> Self {
        self.plan.entropy = Some(seed);
        self
    }

    /// Overrides the default limits and timeouts.
    pub fn settings(mut self, settings: Settings) -> Self {
        self.plan.settings = settings;
        self
    }

    /// Sets a timeout for every call that names none. Without this, such calls wait indefinitely for a quorum.
    ///
    /// It covers the whole call, and so all of a listing or a backup. A call's own `timeout` replaces it, and
    /// [`Duration::MAX`] there means no timeout. [`build`](Self::build) refuses zero.
    ///
    /// It does not apply to calls that wait for others:
    ///
    /// * Awaiting a [lock](Cluster::lock), a [campaign](crate::recipes::Election::campaign), a
    ///   [barrier](Cluster::barrier) or [`register_key`](Cluster::register_key). It does apply to `try_now` and
    ///   `steal`.
    /// * Watches, streams of messages, [`Get::wait`](crate::Get::wait) and [`monitor`](Cluster::monitor). It does apply
    ///   to the first listing of [`watch_map`](Cluster::watch_map).
    ///
    /// Nor does it limit background work, such as renewals and the release of a dropped guard.
    pub fn default_timeout(mut self, timeout: Duration) -> Self {
        self.plan.default_timeout = Some(timeout);
        self
    }

    /// Not part of the API: an observer keeps its session times even if they equal the defaults. This is for the CLI
    /// and JavaScript, which know whether their user has set them.
    #[doc(hidden)]
    pub fn keep_session_times(mut self) -> Self {
        self.plan.keeps_session_times = true;
        self
    }

    /// Not part of the API: the node belongs to an instance or a room, which changes the rosters that it accepts.
    #[doc(hidden)]
    pub fn managed_by(mut self, manager: Manager) -> Self {
        self.plan.manager = Some(manager);
        self
    }

    /// Limits the size of the seat's store, in bytes. The default is the [storage's](Storage::default_quota).
    /// The storage's [capacity](Storage::max_quota) caps it. [`build`](Self::build) refuses less than 4,000.
    ///
    /// Writes that would exceed the lowest setting among the seats fail with [`Error::StoreFull`]. All other calls
    /// keep working, and a store that is already larger still opens.
    // See `docs/reference/limits.md#quota`.
    pub fn quota(mut self, bytes: u64) -> Self {
        self.plan.quota = Some(bytes);
        self
    }

    /// Adds addresses of other nodes, in the format of any of the transports. One reachable address is enough.
    ///
    /// When it starts, an observer or spare waits up to 500 ms for all of them to answer. If they lead to different
    /// clusters, it stops, and all calls fail with [`Error::Refused`]. An observer waits at most 20 ms for an address
    /// that the cluster announces as its own. A conflict that appears later is logged as a warning.
    pub fn dial(mut self, addresses: impl IntoIterator<Item = String>) -> Self {
        self.plan.dial.extend(addresses);
        self.plan.survey = Some(survey::start);
        self
    }
}

impl<S: Storage, T: Transport, C: Timer> Builder<S, T, C> {
    /// Builds the node, returning its handle and its driver.
    ///
    /// The driver is a future that runs the node: spawn it on any executor. It is `Send` if the storage, transport and
    /// timer are. It resolves to `Ok(())` after [`Cluster::leave`], or once all handles are dropped.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if options are missing or inconsistent, or a [setting](Settings) is out of range.
    ///
    /// The driver fails with [`Error::Storage`] if the storage fails, or belongs to another seat or cluster.
    pub fn build(self) -> Result<(Cluster, impl Future<Output = Result<(), Error>>), Error> {
        let Self { plan, storage, transport, timer } = self;
        let entropy = plan.entropy.ok_or_else(|| Error::invalid("missing entropy: set 32 random bytes"))?;
        let (cluster_size, seat) = plan.place()?;
        plan.settings.check_bounds().map_err(Error::invalid)?;
        if plan.default_timeout == Some(Duration::ZERO) {
            return Err(Error::invalid(
                "a default_timeout of zero would fail every call: raise it, or omit it",
            ));
        }
        let quota = plan.quota;
        if let Some(bytes) = quota.filter(|bytes| *bytes == 0 || seat.is_some() && *bytes < MIN_QUOTA) {
            return Err(Error::invalid(format!(
                "a quota of {bytes} bytes is too small for locks: check its unit, and set at least {MIN_QUOTA}"
            )));
        }
        // The handle and the replica use separate streams of the same seed.
        let random = Random::new(entropy, 1);
        let published = Published::new(Arc::new(timer.clock()), timer.wall_clock());
        let published = Arc::new(published.named(plan.cluster.clone(), seat));
        published.set_clocks(Moment { steady: timer.now(), unix: timer.unix() });
        let name = plan.cluster.clone().unwrap_or_default();
        let settings = plan.settings;
        let (cluster, commands) = Cluster::new(
            name,
            settings.clone(),
            plan.default_timeout,
            random,
            seat.is_some(),
            published.clone(),
        );
        let setup = Setup { cluster: plan.cluster, cluster_size, seat, settings, entropy };
        let (dial, is_spare) = (plan.dial, plan.spare);
        let survey = plan.survey.filter(|_| is_spare || seat.is_none()).map(|start| start(&setup, &dial));
        let after_epoch = seat.map(|_| cluster.counter_eraser());
        let driver = Driver {
            setup,
            quota,
            storage,
            transport,
            timer,
            commands,
            published,
            dial,
            is_spare,
            keeps_session_times: plan.keeps_session_times,
            manager: plan.manager,
            survey,
            after_epoch,
        };
        Ok((cluster, driver.run()))
    }
}
