//! Checks at startup that a node's addresses all lead to one cluster.
//!
//! A replica stays with the first cluster that it meets, so without this check the fastest address would decide which
//! data a client sees. The survey delays incoming frames until every address has answered or failed. To the replica,
//! that is just a slow network.

use std::time::Duration;

use crate::codec::Quoted;
use crate::replica::{Replica, Setup};
use crate::transport::{Event, LinkId};
use crate::types::{ClusterId, Error};
use crate::wire::{Hello, Message, Messages};

/// How long frames may be delayed, so that a hung node cannot block the others.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// The delay is also limited to a call's timeout, and the peer timeout, divided by this.
const TIMEOUT_DIVISOR: u32 = 4;

/// The survey ends early once the delayed events take this many bytes.
const MAX_DELAYED_BYTES: usize = 1 << 20;

/// The driver's view of a survey. It is a trait so that a build that never dials, as for tabs, omits the code.
pub(crate) trait Gate: Send {
    /// Sets the cluster that the node's own store belongs to.
    fn set_stored(&mut self, id: Option<ClusterId>);

    /// Returns the event, unless it has to wait.
    fn admit(&mut self, now: Duration, event: Event) -> Option<Event>;

    /// When to call [`finish`](Self::finish), given the earliest deadline of any call.
    fn ends_at(&self, next_due: Option<Duration>) -> Option<Duration>;

    /// Returns the delayed events, after stopping the replica if there are several clusters.
    fn finish(self: Box<Self>, replica: &mut Replica) -> Vec<Event>;
}

/// The type of [`start`].
pub(crate) type Start = fn(&Setup, &[String]) -> Box<dyn Gate>;

pub(crate) fn start(setup: &Setup, addresses: &[String]) -> Box<dyn Gate> {
    let mut targets = Vec::new();
    for address in addresses {
        let target = target_of(address);
        if !targets.contains(&target) {
            targets.push(target);
        }
    }
    Box::new(Survey {
        accepts_any_name: setup.cluster.is_none(),
        name: setup.cluster.clone(),
        max_delay: MAX_DELAY.min(setup.settings.peer_timeout / TIMEOUT_DIVISOR),
        targets: targets.len(),
        ..Survey::default()
    })
}

/// Multiaddrs with the same peer ID result in a single link, so they count as one.
fn target_of(address: &str) -> &str {
    let address = address.strip_prefix("ws://").unwrap_or(address);
    match address.rsplit_once('/') {
        Some((path, peer)) if path.ends_with("/p2p") => peer,
        _ => address,
    }
}

#[derive(Default)]
struct Survey {
    accepts_any_name: bool,
    /// The name and ID that all further answers must have.
    name: Option<String>,
    id: Option<ClusterId>,
    /// Whether `id` comes from this node's store.
    is_stored: bool,
    /// The number of addresses. Answers can only be counted, because a link does not reveal its address.
    targets: usize,
    answers: usize,
    /// Addresses that failed. Each counts as one answer, however often it is retried.
    failed: Vec<String>,
    /// Dialled links whose first frame has not arrived.
    silent: Vec<LinkId>,
    delayed: Vec<Event>,
    delayed_bytes: usize,
    /// When the first event was delayed.
    since: Option<Duration>,
    max_delay: Duration,
    conflict: Option<String>,
}

impl Survey {
    /// Counts a link's first frame, or its end, as an answer. Returns whether it counted.
    fn count_answer(&mut self, link: LinkId) -> bool {
        let Some(index) = self.silent.iter().position(|silent| *silent == link) else { return false };
        self.silent.swap_remove(index);
        self.answers += 1;
        true
    }

    /// Describes how a seat's `Hello` conflicts with the earlier ones, if it does.
    fn compare(&mut self, hello: Hello) -> Option<String> {
        let theirs = hello.claim.and(hello.cluster)?;
        let name = self.name.get_or_insert_with(|| theirs.clone());
        if *name != theirs {
            // A node that knows its cluster's name refuses the other peer by itself.
            return self.accepts_any_name.then(|| {
                let (name, theirs) = (Quoted(name), Quoted(&theirs));
                format!(
                    "the addresses lead to different clusters, {name} and {theirs}: choose one by its name"
                )
            });
        }
        let theirs = hello.cluster_id?;
        let id = *self.id.get_or_insert(theirs);
        (id != theirs).then(|| match self.is_stored {
            true => format!(
                "this spare's store belongs to cluster {id}, but its addresses lead to a different cluster, {theirs}: \
                 to join that one, use an empty data directory; otherwise stop that cluster's nodes"
            ),
            false => format!(
                "the addresses lead to different clusters with the same name, {id} and {theirs}: stop the nodes of \
                 one, or remove their addresses"
            ),
        })
    }
}

impl Gate for Survey {
    fn set_stored(&mut self, id: Option<ClusterId>) {
        (self.id, self.is_stored) = (id, id.is_some());
    }

    fn admit(&mut self, now: Duration, event: Event) -> Option<Event> {
        match &event {
            Event::Up { link, dialed, attested } => {
                if *dialed && !*attested {
                    self.silent.push(*link);
                }
                return Some(event);
            }
            Event::Unreachable { address, .. } => {
                if !address.is_empty() && !self.failed.contains(address) {
                    self.failed.push(address.clone());
                    self.answers += 1;
                }
                return Some(event);
            }
            Event::Frame { link, bytes } => {
                self.delayed_bytes += bytes.len();
                if self.count_answer(*link)
                    && self.conflict.is_none()
                    && let Some(Ok(Message::Hello { hello })) = Messages::new(bytes).next()
                {
                    self.conflict = self.compare(hello);
                }
            }
            Event::Down { link, .. } => {
                self.count_answer(*link);
            }
            Event::Left { .. } => {}
        }
        self.since.get_or_insert(now);
        self.delayed_bytes += size_of::<Event>();
        self.delayed.push(event);
        None
    }

    fn ends_at(&self, next_due: Option<Duration>) -> Option<Duration> {
        let has_nothing_to_compare = self.targets + usize::from(self.is_stored) < 2;
        let is_complete = has_nothing_to_compare || self.answers >= self.targets && self.silent.is_empty();
        if is_complete || self.conflict.is_some() || self.delayed_bytes > MAX_DELAYED_BYTES {
            return Some(Duration::ZERO);
        }
        let since = self.since?;
        let timeout = next_due.unwrap_or(Duration::MAX).saturating_sub(since);
        Some(since + self.max_delay.min(timeout / TIMEOUT_DIVISOR))
    }

    fn finish(self: Box<Self>, replica: &mut Replica) -> Vec<Event> {
        if let Some(why) = self.conflict {
            replica.stop_refused(Error::Refused { why });
        }
        self.delayed
    }
}
