//! Replays simulated runs against the [specification](crate::spec), one key at a time.
//!
//! A trace has the frames that seats send, the batches that become durable, and the clients' calls and outcomes. A
//! seat's replies to itself come from `Replica::own_replies`. The replay keeps a store of the specification for each
//! disk, and objects to whatever no step of the specification explains.
//!
//! | Observed | Step | Module |
//! |---|---|---|
//! | Accept | Propose: in round 0, or after a quorum of promises | `registers` |
//! | Decided, Chosen, a learned row | Learn, which needs a quorum of votes | `registers` |
//! | A new generation | Vacate, which needs the end of a lease, or a floor | `registers` |
//! | Promise, Accepted, Voted, ReadReply | Deliver, with the same reply | `batches` |
//! | A row | The steps that lead to it. It must then equal the specification's store | `batches` |
//! | A new opening | Crash, which undoes what was learned but not written | `epochs` |
//! | A freeze, a first vote in an epoch | Freeze, TakeOver. A sealed store sends no reply | `epochs` |
//! | A value, a vacancy or a win | The conclusion of a read or of a ballot, for the latest try | `answers` |
//! | The loss of a swap without a rival | Inquire: all stores reply and none has restarted, or a quorum abstains | `inquiries` |
//! | A receipt, a horizon | TakeOver transfers them | `receipts` |
//!
//! # What is left out
//!
//! [`Omission`] lists what is skipped, and the replay counts each case. The rosters come from the oracle. These checks
//! are more lenient than the specification, and are not counted:
//!
//! * A reply counts once it is durable, whether or not it arrives, and for the calls at any seat. One whose query
//!   appeared on no link shows only in the row.
//! * The steps of one batch are sorted by register and ballot, because their order cannot be seen. So a vote that
//!   shares a batch with a state transfer can hide what that transfer gave.
//! * End registers have no steps. A lease has ended once a quorum of any roster has accepted its end. A reply has to
//!   flag the ends that its store has accepted, but may flag more.
//! * The home seat is the first to use round 0 in an epoch. A generation may skip to the floor of any roster.
//! * The receipts and horizons in replies are not compared, and neither is a put's inquiry. Instead, a put, a swap or an
//!   update that is told that it lost is never learned. Sets and conditional erases have no such check.
//! * A seat need not have drained or caught up before it freezes.

mod answers;
mod batches;
mod epochs;
mod index;
mod inquiries;
mod receipts;
mod registers;

use std::collections::BTreeMap;
use std::fmt;

use paxoskv_core::KeyId;

use crate::sim::trace::{Event, Trace};
use crate::spec::{self, Rules};
use answers::Calls;
use epochs::Replayed;
use index::Index;
use registers::Registers;

/// Receipts are replayed one at a time, so writers need no place in the specification's small sets.
const RULES: Rules = Rules { without: Some(spec::Rule::KeepReceipts) };

/// A step of the specification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// A ballot's first Accept.
    Propose,
    /// Phase 1b.
    Promise,
    /// Phase 2b.
    Vote,
    /// A store's reply to a read.
    Read,
    /// A store learns an entry.
    Learn,
    /// A store enters a generation.
    Vacate,
    /// A store freezes for a compaction.
    Freeze,
    /// A store starts to vote in a later epoch.
    TakeOver,
    /// A client gets a value, a vacancy or a win.
    Answer,
    /// An inquiry shows that a proposed swap has lost.
    Inquire,
}

/// What the replay leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    /// A run of whole nodes, whose replicas cannot be observed, or one in which two stores share a seat.
    Run,
    /// A row of one of the cluster's own keys. End registers count only as flags.
    SystemRow,
    /// The rest of a key's trace once the cluster has one seat, whose queries appear on no link.
    OneSeat,
    /// The rest of a key's trace once it has more than 255 writers, generations, revisions, epochs or openings.
    Overflow,
    /// A reply that shows no definite state: its query was repeated with other contents, as an inquiry can be, or it
    /// omits a vote just after a state transfer. Its effect on the row is still checked.
    Reply,
    /// Round 0 of a restarted seat, which needs only a quorum of fences here, or of a process that has lost its store.
    RoundZeroAfterRestart,
    /// A vote for a tombstone. It is checked as a revision whose lease has not ended.
    Tombstone,
    /// A permanent entry as an outcome. It only has to be chosen.
    PermanentEntry,
    /// Any other outcome for a key: an error, an erase, or that of an update or a set.
    Outcome,
}

/// How often each step was replayed, and each omission made.
#[derive(Default)]
pub struct Coverage {
    /// Summed over all keys.
    pub steps: BTreeMap<Step, u64>,
    /// Summed over all keys.
    pub omissions: BTreeMap<Omission, u64>,
    /// The keys that were replayed, wholly or in part.
    pub keys: u64,
}

impl Coverage {
    fn count(&mut self, step: Step) {
        *self.steps.entry(step).or_default() += 1;
    }

    fn omit(&mut self, omission: Omission) {
        *self.omissions.entry(omission).or_default() += 1;
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} keys\nsteps: {:?}\nleft out: {:?}", self.keys, self.steps, self.omissions)
    }
}

/// Why the replay of a key ends early.
enum Stop {
    Objection(String),
    Omitted(Omission),
}

type Checked<T = ()> = Result<T, Stop>;

fn require(condition: bool, objection: impl FnOnce() -> String) -> Checked {
    if condition { Ok(()) } else { Err(Stop::Objection(objection())) }
}

/// Converts to one of the specification's small numbers. The highest is kept free for successors.
fn small(number: u64) -> Checked<u8> {
    u8::try_from(number).ok().filter(|number| *number < u8::MAX).ok_or(Stop::Omitted(Omission::Overflow))
}

/// The replay of one key.
struct Replay<'a> {
    trace: &'a Trace,
    index: &'a Index<'a>,
    id: &'a KeyId,
    /// The position of the current event in the trace.
    now: usize,
    /// One for each disk.
    stores: Vec<Replayed>,
    registers: Registers,
    calls: Calls<'a>,
    coverage: &'a mut Coverage,
}

impl<'a> Replay<'a> {
    fn handle(&mut self, event: &'a Event) -> Checked {
        match event {
            Event::Sent { store, message, .. } => self.check_sent(*store, message),
            Event::Written(write) => self.replay_write(write),
            Event::Called { host, call, op } => {
                self.calls.record(self.id, self.now, (*host, *call), op);
                Ok(())
            }
            Event::Requested { host, write } => {
                self.calls.record_request(self.now, *host, *write);
                Ok(())
            }
            Event::Responded(_) => Ok(()),
            Event::Answered { call, outcome } => self.check_answer(*call, outcome),
        }
    }
}

/// Runs one seed and replays it. If the simulation fails, that ends the trace but is no objection.
///
/// # Errors
/// The first event of some key that the specification does not allow.
pub fn check(seed: u64, rules: paxoskv_core::Rules, coverage: &mut Coverage) -> Result<(), String> {
    let Some(trace) = crate::sim::record(seed, rules) else {
        coverage.omit(Omission::Run);
        return Ok(());
    };
    *coverage.omissions.entry(Omission::SystemRow).or_default() += trace.system_rows;
    let index = Index::new(&trace);
    for id in &index.keys {
        coverage.keys += 1;
        let stores = vec![Replayed::default(); trace.stores];
        let (registers, calls) = Default::default();
        let mut replay =
            Replay { trace: &trace, index: &index, id, now: 0, stores, registers, calls, coverage };
        let checked = trace.events.iter().enumerate().try_for_each(|(now, (_, event))| {
            replay.now = now;
            replay.handle(event)
        });
        match checked {
            Ok(()) => {}
            Err(Stop::Omitted(omission)) => replay.coverage.omit(omission),
            Err(Stop::Objection(what)) => {
                return Err(format!("seed {seed}, at {}, {id:?}: {what}", trace.events[replay.now].0));
            }
        }
    }
    Ok(())
}
