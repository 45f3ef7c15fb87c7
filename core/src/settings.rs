//! A node's limits and timeouts, with their defaults and valid ranges.

use std::time::Duration;

use crate::types::{MAX_KEY, MAX_VALUE};

/// The limits and timeouts of a node.
///
/// Use the same sizes and session times on all seats. An observer that leaves them at their defaults adopts the seats'.
/// [`Builder::build`](crate::Builder::build) fails with an error that names any setting that is out of range.
///
/// The times for retries (`forward_timeout`, `retry_after`, `backoff` and `finish_after`) apply to a fast cluster. A
/// node waits longer while a quorum is slow to reply.
///
/// ```
/// use std::time::Duration;
/// use paxoskv_core::{Cluster, Settings, memory};
///
/// let settings = Settings { max_value: 64 << 10, heartbeat: Duration::MAX, ..Settings::default() };
/// let built = Cluster::builder("demo").timer(memory::SystemTimer::new()).entropy([7; 32]).settings(settings).build();
/// let error = built.err().expect("the heartbeat is out of range");
/// assert_eq!(error.to_string(), "the setting heartbeat must be from 10 to 3600000 ms");
/// ```
#[derive(Clone, Debug)]
pub struct Settings {
    /// The maximum size of an encoded key, in bytes.
    ///
    /// Default: 4 KiB. Range: 64 bytes to 7 KiB.
    pub max_key: usize,
    /// The maximum size of an encoded value, in bytes.
    ///
    /// Default: 1 MiB. Range: 64 bytes to 32 MiB.
    pub max_value: usize,
    /// The maximum size of a frame, and of a message from an observer, in bytes. Seats and spares may send longer
    /// messages in parts, so that values stay readable that were stored under higher limits.
    ///
    /// Default: 4 MiB. Range: `max_key` + `max_value` + 4 KiB to 64 MiB.
    pub max_frame: usize,
    /// The maximum number of requests in flight at this node, including those of its observers. Reads and writes
    /// may exceed it by an eighth, and renewals may double it, so that watches cannot starve them.
    ///
    /// Default: 16,384. Range: 1 to 1,048,576.
    pub max_requests: usize,
    /// The maximum number of links at this node. One link per seat is reserved, so observers cannot lock out a seat. A
    /// transport must allow [some more](Self::links_with_unauthenticated).
    ///
    /// Default: 1,024. Range: 1 to 65,536.
    pub max_links: usize,
    /// The interval between pings on a link. Observers are pinged only while they are silent.
    ///
    /// Default: 500 ms. Range: 10 ms to 1 hour.
    pub heartbeat: Duration,
    /// How long a link may be silent before it is closed. The timeout is longer on slow links and in a slow cluster,
    /// and is at least one and a half [`heartbeat`](Self::heartbeat) intervals.
    ///
    /// Default: 2 s. Range: 10 ms to 1 day.
    pub peer_timeout: Duration,
    /// How long a quorum of seats must be out of contact with a node before ending its sessions, which vacates the keys
    /// attached to them. It counts from when a link breaks, or from the last frame of one that reaches
    /// [`peer_timeout`](Self::peer_timeout). With 0, sessions end as soon as a link is down. Use the same value on all
    /// seats.
    ///
    /// Default: 1 s. Range: 0 to 1 day.
    pub session_grace: Duration,
    /// How long a session may go without a response from a quorum before it is suspended. Must be less than
    /// [`session_grace`](Self::session_grace), unless that is 0. If both have their default values, they are extended
    /// while a quorum is slow to reply, and an observer adopts the seats' longer times. A seat's shorter time always
    /// applies.
    ///
    /// Default: 500 ms. Range: 10 ms to 1 day.
    pub suspend_after: Duration,
    /// How long a seat waits for a request that it forwarded to the key's home seat, before proposing it itself.
    /// It stops waiting much sooner if the home seat answers no pings.
    ///
    /// Default: 500 ms. Range: 1 ms to 1 hour.
    pub forward_timeout: Duration,
    /// How long to wait for acceptors before sending a query again. The wait doubles with each retry, up to 8 times
    /// this value.
    ///
    /// Default: 500 ms. Range: 1 ms to 1 hour.
    pub retry_after: Duration,
    /// The upper limit of a proposer's first random backoff after it was outbid. The limit doubles with each attempt,
    /// up to 64 times this value.
    ///
    /// Default: 10 ms. Range: 0 to 1 minute.
    pub backoff: Duration,
    /// How long an entry may stay accepted but not learned before this seat finishes its register in the background.
    ///
    /// Default: 1 s. Range: 10 ms to 1 hour.
    pub finish_after: Duration,
    /// How long the write that marks an entry as learned may be delayed, so that it can join another batch.
    ///
    /// Default: 50 ms. Range: 0 to 1 hour.
    pub lazy_write: Duration,
    /// How long a seat's store must be unreachable before a node that is waiting for the seat replaces it, as with
    /// [`Cluster::replace`](crate::Cluster::replace). With `None`, such a node is refused. This suits in-memory stores,
    /// which never come back. Use the same value on all seats.
    ///
    /// Default: `None`. Range: 10 ms to 1 day.
    pub auto_replace: Option<Duration>,
    /// The number of vacant keys at which compaction starts, provided that at least half of all keys are vacant. With
    /// 0, compaction runs as often as [`keep_names_for`](Self::keep_names_for) and the slowest seat allow.
    ///
    /// Default: 10,000. Range: 0 to `usize::MAX >> 4`.
    pub keep_names: usize,
    /// How long a running seat retains vacant keys, and the interval between compactions. Both are shorter when the
    /// store nears its quota. A prefix watcher that was disconnected for longer gets a full listing again.
    ///
    /// This is also the *retention time*. The results of swaps and the records of ended TTL sessions are kept for one
    /// to two times this long, also while a seat is down. A swap that is retried later can fail with an unknown
    /// outcome. The retention time is at most 2 minutes in a store above three quarters of its quota, and at least 40
    /// times as long as a quorum takes to reply. Keep it well above [`heartbeat`](Self::heartbeat), or seats can pass
    /// an expired record back and forth instead of freeing it.
    ///
    /// Default: 10 minutes. Range: 10 ms to 1 day.
    pub keep_names_for: Duration,
    /// Whether only seat 1 bootstraps the cluster, using its own cluster size, while other nodes join the cluster that
    /// they find. This is for nodes that can take any seat, such as browser tabs. Nodes with fixed seats would have to
    /// wait for seat 1. One store in seat 1 creates at most one cluster, even if other nodes take the same seats.
    ///
    /// Default: `false`.
    pub first_seat_founds: bool,
    /// Whether this node stops with [`Error::Outdated`](crate::Error::Outdated) when it meets a node with a newer,
    /// incompatible protocol, so that newer nodes can take over its seat and store. Otherwise the two refuse each
    /// other. This is for web pages, which upgrade by reloading.
    ///
    /// Default: `false`.
    pub yields_to_newer: bool,
}

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(60 * 60);
pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The minimum for periodic intervals. With less, a node would be busy with nothing else.
pub(crate) const LEAST: Duration = Duration::from_millis(10);

/// The upper limit of `max_frame`, in bytes.
pub(crate) const MAX_FRAME: usize = 64 << 20;

/// What a frame needs besides a key and a value, in bytes.
const FRAME_OVERHEAD: usize = 4 << 10;

/// The upper limit of any duration in the state machine, about 270 years, so that adding it to the clock cannot
/// overflow.
const NEVER: Duration = Duration::from_secs(1 << 33);

impl Default for Settings {
    fn default() -> Self {
        Self {
            max_key: 4 << 10,
            max_value: 1 << 20,
            max_frame: 4 << 20,
            max_requests: 16_384,
            max_links: 1_024,
            heartbeat: Duration::from_millis(500),
            peer_timeout: Duration::from_secs(2),
            session_grace: Duration::from_secs(1),
            suspend_after: Duration::from_millis(500),
            forward_timeout: Duration::from_millis(500),
            retry_after: Duration::from_millis(500),
            backoff: Duration::from_millis(10),
            finish_after: Duration::from_secs(1),
            lazy_write: Duration::from_millis(50),
            auto_replace: None,
            keep_names: 10_000,
            keep_names_for: 10 * MINUTE,
            first_seat_founds: false,
            yields_to_newer: false,
        }
    }
}

/// The allowance for links whose peer has not yet identified itself.
const UNAUTHENTICATED: usize = 64;

/// A setting's name, value, minimum and maximum.
type Bound<T> = (&'static str, T, T, T);

impl Settings {
    /// Returns the defaults of an application's instances that start with a list of peers.
    ///
    /// An instance keeps its locks through a pause of 3 s, and those of a dead one pass on after 8 s. A spare replaces
    /// a seat that has been absent for 10 s.
    pub fn for_peers() -> Self {
        Self {
            peer_timeout: Duration::from_secs(5),
            session_grace: Duration::from_secs(8),
            // The last heartbeat before a pause can be a third of this old.
            suspend_after: Duration::from_secs(6),
            auto_replace: Some(Duration::from_secs(10)),
            ..Self::default()
        }
    }

    /// Returns the number of links that a transport must allow: [`max_links`](Self::max_links) plus an allowance for
    /// unauthenticated ones, so that a seat can still connect and identify itself when the limit is reached.
    pub fn links_with_unauthenticated(&self) -> usize {
        self.max_links.saturating_add(UNAUTHENTICATED)
    }

    /// Session times other than the defaults are the user's choice.
    pub(crate) fn has_default_times(&self) -> bool {
        let Self { session_grace, suspend_after, .. } = Self::default();
        (self.session_grace, self.suspend_after) == (session_grace, suspend_after)
    }

    /// The largest value that a frame holds beside any key.
    pub(crate) fn max_frame_value(&self) -> usize {
        self.max_frame.saturating_sub(MAX_KEY + FRAME_OVERHEAD)
    }

    /// How long a seat still acknowledges heartbeats for an epoch that it has left. No voter of the next suspects an
    /// owner before those have run out.
    pub(crate) fn overlap(&self) -> Duration {
        self.session_grace.saturating_sub(self.suspend_after)
    }

    /// How often a seat checks for expired leases.
    pub(crate) fn look_every(&self) -> Duration {
        (self.session_grace / 4).clamp(Duration::from_millis(20), Duration::from_millis(250))
    }

    fn sizes(&self) -> [Bound<usize>; 6] {
        [
            ("max_key", self.max_key, 64, MAX_KEY),
            ("max_value", self.max_value, 64, MAX_VALUE),
            ("max_frame", self.max_frame, 0, MAX_FRAME),
            ("max_requests", self.max_requests, 1, 1 << 20),
            ("max_links", self.max_links, 1, 1 << 16),
            ("keep_names", self.keep_names, 0, usize::MAX >> 4),
        ]
    }

    fn times(&self) -> [Bound<Duration>; 10] {
        let (none, ms) = (Duration::ZERO, Duration::from_millis(1));
        [
            ("heartbeat", self.heartbeat, LEAST, HOUR),
            ("peer_timeout", self.peer_timeout, LEAST, DAY),
            ("session_grace", self.session_grace, none, DAY),
            ("suspend_after", self.suspend_after, LEAST, DAY),
            ("forward_timeout", self.forward_timeout, ms, HOUR),
            ("retry_after", self.retry_after, ms, HOUR),
            ("backoff", self.backoff, none, MINUTE),
            ("finish_after", self.finish_after, LEAST, HOUR),
            ("lazy_write", self.lazy_write, none, HOUR),
            ("keep_names_for", self.keep_names_for, LEAST, DAY),
        ]
    }

    /// Validates the settings of a new node. The error names the invalid setting.
    pub(crate) fn check_bounds(&self) -> Result<(), String> {
        for (name, size, least, most) in self.sizes() {
            if !(least..=most).contains(&size) {
                return Err(format!("the setting {name} must be from {least} to {most}"));
            }
        }
        let replace = self.auto_replace.map(|time| ("auto_replace", time, LEAST, DAY));
        for (name, time, least, most) in self.times().into_iter().chain(replace) {
            if !(least..=most).contains(&time) {
                let (least, most) = (millis(least), millis(most));
                return Err(format!("the setting {name} must be from {least} to {most} ms"));
            }
        }
        self.check()
    }

    /// Checks only what the state machine needs: that the settings are consistent, and cause neither overflow nor a
    /// busy loop. The model check uses durations outside the public ranges.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.max_frame < self.max_key.saturating_add(self.max_value).saturating_add(FRAME_OVERHEAD) {
            return Err("the setting max_frame must be at least max_key + max_value + 4 KiB".into());
        }
        if self.suspend_after >= self.session_grace && !self.session_grace.is_zero() {
            return Err("the setting suspend_after must be below session_grace, so that a session is \
                        suspended before it can end"
                .into());
        }
        for (name, time, least, _) in self.times() {
            let least = if least == LEAST { least } else { Duration::ZERO };
            if !(least..=NEVER).contains(&time) {
                return Err(format!("the setting {name} must be at least {} ms", millis(least)));
            }
        }
        Ok(())
    }
}

/// A duration in whole milliseconds, saturating at `u64::MAX`.
pub(crate) fn millis(time: Duration) -> u64 {
    time.as_secs().saturating_mul(1_000).saturating_add(time.subsec_millis().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    type Field<T> = fn(&mut Settings) -> &mut T;

    #[test]
    fn the_defaults_are_within_the_bounds() {
        assert_eq!(Settings::default().check_bounds(), Ok(()));
    }

    #[test]
    fn a_setting_outside_of_its_bounds_is_named() {
        let sizes: [(&str, Field<usize>); 6] = [
            ("max_key", |s| &mut s.max_key),
            ("max_value", |s| &mut s.max_value),
            ("max_frame", |s| &mut s.max_frame),
            ("max_requests", |s| &mut s.max_requests),
            ("max_links", |s| &mut s.max_links),
            ("keep_names", |s| &mut s.keep_names),
        ];
        for (name, setting) in sizes {
            for wrong in [0, usize::MAX] {
                let mut settings = Settings::default();
                *setting(&mut settings) = wrong;
                if (name, wrong) == ("keep_names", 0) {
                    continue;
                }
                let error = settings.check_bounds().unwrap_err();
                assert!(error.contains(name), "{name} {wrong}: {error}");
            }
        }
        let times: [(&str, bool, Field<Duration>); 10] = [
            ("heartbeat", true, |s| &mut s.heartbeat),
            ("peer_timeout", true, |s| &mut s.peer_timeout),
            ("session_grace", false, |s| &mut s.session_grace),
            ("suspend_after", true, |s| &mut s.suspend_after),
            ("forward_timeout", true, |s| &mut s.forward_timeout),
            ("retry_after", true, |s| &mut s.retry_after),
            ("backoff", false, |s| &mut s.backoff),
            ("finish_after", true, |s| &mut s.finish_after),
            ("lazy_write", false, |s| &mut s.lazy_write),
            ("keep_names_for", true, |s| &mut s.keep_names_for),
        ];
        for (name, has_least, setting) in times {
            for wrong in [Duration::MAX, Duration::from_secs(25 * 60 * 60), Duration::ZERO] {
                let mut settings = Settings::default();
                *setting(&mut settings) = wrong;
                let checked = settings.check_bounds();
                if wrong.is_zero() && !has_least {
                    assert_eq!(checked, Ok(()), "{name}");
                } else {
                    assert!(checked.as_ref().unwrap_err().contains(name), "{name} {wrong:?}: {checked:?}");
                }
            }
        }
    }

    #[test]
    fn a_seat_is_not_replaced_at_once() {
        let settings = Settings { auto_replace: Some(Duration::ZERO), ..Settings::default() };
        assert!(settings.check_bounds().unwrap_err().contains("auto_replace"));
    }

    #[test]
    fn a_state_machine_takes_no_times_that_overflow() {
        let settings = Settings { peer_timeout: Duration::MAX, ..Settings::default() };
        assert!(settings.check().unwrap_err().contains("peer_timeout"));
    }
}
