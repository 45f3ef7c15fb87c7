//! The lines of JSON between the driver and an instance. Times are microseconds since the Unix epoch.

use std::ops::Range;
use std::path::PathBuf;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

/// The time on the clock that all processes of the machine share.
pub fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_micros() as u64)
}

/// The configuration of one instance.
#[derive(Debug, Serialize, Deserialize)]
pub struct Instance {
    /// Its number, from 1.
    pub number: usize,
    /// Two loopback addresses for each instance. PaxosKV uses only the first.
    pub addresses: Vec<[String; 2]>,
    /// Its data directory.
    pub data: PathBuf,
    /// The secret of the cluster.
    pub secret: String,
    /// Whether to sync each write before acknowledging it, if that is not the store's default.
    pub sync: bool,
}

/// What the driver asks of an instance.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Starts clients. There is no response.
    Start(Load),
    /// Asks for a [`Status`].
    Status,
    /// Stops the clients, and asks for their [`Outcome`].
    Stop,
}

/// What each client repeats, one call at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Writes a new key, on condition that it is new.
    Put,
    /// Writes a new key unconditionally.
    Set,
    /// Takes and releases a lock of its own.
    OwnLock,
    /// Takes and releases the lock that all clients share.
    SharedLock,
}

/// The clients of one instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Load {
    /// What they do.
    pub operation: Operation,
    /// Their numbers. Keys contain them, so a cluster must not see a number twice.
    pub clients: Vec<u32>,
    /// Makes each stop after this many calls and record none, because records would count as the store's memory.
    pub limit: Option<u64>,
}

/// The state of an instance.
#[derive(Debug, Serialize, Deserialize)]
pub struct Status {
    /// The instance that it takes for the leader.
    pub leader: Option<usize>,
    /// The number of clients that have not ended.
    pub running: usize,
    /// Every client has completed a call that started at or after this time.
    pub all_served_at: u64,
}

/// A completed call.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Call {
    /// The number of its client.
    pub client: u32,
    /// When it ran, including retries. For the shared lock, when the lock was held.
    pub time: Range<u64>,
}

/// What clients did.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// The completed calls.
    pub calls: Vec<Call>,
    /// The number of writes that were sent again after an error or a timeout.
    pub retries: u64,
    /// Why clients failed, or that they hung.
    pub errors: Vec<String>,
}
