//! Erases the counters of locks that nobody holds or requests.
//!
//! A counter's key continues at the floor, so a counter can go only once the floor is above its last ticket. Each seat
//! therefore looks for such counters after a compaction. The lowest seat that is up erases them. It would miss
//! the gaps between frequent exclusive requests, so those erase a disused counter themselves.
// See `docs/internals/protocol.md#shared-and-counting-locks`.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::TryStreamExt;
use futures::channel::oneshot;

use super::call::{BoxFuture, Call, User, all};
use super::{Cluster, Consistency, Found, Listed, Shared};
use crate::driver::{AfterEpoch, Command, Deadline};
use crate::rules::Rules;
use crate::sorted::Set;
use crate::types::{Bucket, Class, CounterUse, Epoch, Error, Generation, Key, KeyId, LOCKS, SeatState};
use crate::wire::{Op, Outcome};

/// The time before each pass is the retention time, within these limits.
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(10);

/// The longest pass. It keeps a node running whose handles have all been dropped.
const MAX_PASS: Duration = Duration::from_secs(10);

impl Cluster {
    pub(super) fn counter_eraser(&self) -> AfterEpoch {
        let shared = Arc::downgrade(&self.shared);
        Box::new(move |epoch| Box::pin(run(shared.clone(), epoch)))
    }
}

/// Returns when no counter is below the floor, or the task of a later epoch has taken over.
async fn run(shared: Weak<Shared>, epoch: Epoch) {
    while let Some(pause) = shared.upgrade().map(|shared| start_pause(&shared)) {
        pause.await.ok();
        let Some(shared) = shared.upgrade() else { return };
        let due = Deadline::after(shared.published.now(), MAX_PASS);
        let call = Call { cluster: Cluster { shared, user: User::Library }, due };
        let Ok(status) = call.cluster.status().await else { return };
        let is_seated = status.seats.iter().any(|seat| seat.state == SeatState::Own);
        let is_lowest =
            status.seats.iter().find(|seat| seat.is_up()).is_some_and(|seat| seat.state == SeatState::Own);
        if !is_seated {
            return;
        }
        let is_done = status.quorum && pass(&call, is_lowest).await == Ok(0);
        if is_done || status.epoch != epoch {
            return;
        }
    }
}

/// Unlike a call, the result does not keep the node running.
fn start_pause(shared: &Shared) -> impl Future<Output = Result<Outcome, oneshot::Canceled>> + use<> {
    let pause = shared.settings.keep_names_for.clamp(MIN_PAUSE, MAX_PAUSE);
    let (due, (reply, over)) = (Deadline::after(shared.published.now(), pause), oneshot::channel());
    shared.send(Command::Wait { call: shared.next_call(), due, reply }).ok();
    over
}

/// Returns how many counters were below the floor.
async fn pass(call: &Call, erases: bool) -> Result<usize, Error> {
    let rules = Rules::of_thread();
    let id_of = |key: &Key| KeyId::of(&Bucket::system(LOCKS), key);
    let floor = read_floor(call).await?;
    let (keys, mut counters) = (|| call.cluster.keys("").library(LOCKS).due(call.due), Vec::new());
    let mut known = keys().local();
    while let Some(Listed { key, found }) = known.try_next().await? {
        let id = id_of(&key);
        if is_below(floor, &id, &found) {
            counters.push((id, found.version()));
        }
    }
    let count = counters.len();
    if count == 0 || !erases {
        return Ok(count);
    }
    // A request is in the line before it gets its ticket. So either this finds it, or its ticket fails the erase.
    let (mut current, mut busy) = (keys(), Set::new());
    while let Some(Listed { key, .. }) = current.try_next().await? {
        if let Some(name) = key.line_name().filter(|_| rules.counters_outlast_their_lines()) {
            busy.insert(id_of(&Key::new(name)?));
        }
    }
    let erasures = counters.into_iter().filter(|(id, _)| !busy.contains(id)).map(|(id, version)| {
        let call = call.clone();
        Box::pin(async move { call.erase_version(id, version).await }) as BoxFuture<()>
    });
    all(erasures).await.map(|()| count)
}

impl Call {
    /// Erases the counter of the lock `name` if it is disused and below the floor, and its line is empty.
    pub(crate) async fn erase_if_disused(
        &self,
        name: &str,
        id: &KeyId,
        counter: &Found,
    ) -> Result<(), Error> {
        let cluster = &self.cluster;
        let period = cluster.shared.settings.keep_names_for;
        if !id.is_forgettable()
            || !CounterUse::of(counter.entry()).is_some_and(|used| used.is_disused(cluster.unix_ms(), period))
            || cluster.has_waiters(name)
            || !is_below(read_floor(self).await?, id, counter)
        {
            return Ok(());
        }
        // As in a pass, a request that this misses has a later ticket, which fails the erase.
        let keys =
            (Key::in_line(name, Class::Shared, 0, 0), Key::in_line(name, Class::Limited, u64::MAX, u64::MAX));
        // The local listing saves a busy line the round trip.
        for consistency in [Consistency::Local, Consistency::Quorum] {
            let (line, more) = self.range(Bucket::system(LOCKS), keys.clone(), consistency).await?;
            if (more || !line.is_empty()) && Rules::of_thread().counters_outlast_their_lines() {
                return Ok(());
            }
        }
        self.erase_version(id.clone(), counter.version()).await.map(drop)
    }
}

async fn read_floor(call: &Call) -> Result<Generation, Error> {
    // No node has the number 0, so this key is always at the floor.
    let unused = KeyId::of(&Bucket::system(LOCKS), &Key::in_line("", Class::Shared, 0, 0));
    let floor = call.state(Op::Peek { id: unused }).await?.generation;
    Ok(if Rules::of_thread().counters_end_below_floor() { floor } else { Generation(u64::MAX) })
}

/// Whether an entry is a counter whose key would continue above its tickets. A gate has no floor, so its counter stays.
fn is_below(floor: Generation, id: &KeyId, found: &Found) -> bool {
    id.is_forgettable() && id.last_ticket(found.generation(), found.entry()).is_some_and(|last| last < floor)
}
