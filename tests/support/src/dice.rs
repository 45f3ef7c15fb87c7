//! The simulation's only source of randomness.
//!
//! Each actor draws from its own stream. So a change that sends one more frame does not redraw the faults, the
//! workload, or the delays of other links and disks.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;

use futures::FutureExt;
use futures::future::LocalBoxFuture;

/// The seeds of a long test. They start at `PAXOSKV_TEST_SEED`, which the long tier takes from the commit.
pub fn seeds_of_commit(count: u64) -> Range<u64> {
    let first = std::env::var("PAXOSKV_TEST_SEED").map_or(0, |seed| seed.parse().unwrap());
    first..first + count
}

/// A seeded random number generator.
pub struct Dice(fastrand::Rng);

impl Dice {
    /// The same seed gives the same numbers.
    pub fn new(seed: u64) -> Self {
        // Seeds are consecutive numbers, so the generator starts from a hash of one.
        Self(fastrand::Rng::with_seed(seed).fork())
    }

    /// An independent generator. It costs this one a single draw, however much it is used.
    pub fn fork(&mut self) -> Self {
        Self(self.0.fork())
    }

    /// A number below `n`, or 0.
    pub fn below(&mut self, n: u64) -> u64 {
        self.0.u64(..n.max(1))
    }

    /// A number from `low` to `high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high - low + 1)
    }

    /// True in `per_mille` of a thousand cases.
    pub fn chance(&mut self, per_mille: u64) -> bool {
        self.below(1000) < per_mille
    }

    /// One of several.
    pub fn pick<T: Copy>(&mut self, of: &[T]) -> Option<T> {
        let at = usize::try_from(self.below(of.len() as u64)).ok()?;
        of.get(at).copied()
    }

    /// One of a fixed list of choices.
    pub fn one_of<T: Copy, const N: usize>(&mut self, of: [T; N]) -> T {
        of[self.index(N)]
    }

    /// An index into a list of `len` items, or 0.
    pub fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).unwrap_or(0)
    }

    /// Random bytes.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.0.fill(&mut bytes);
        bytes
    }
}

/// An actor with its own random numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stream {
    /// The time, kind and target of each fault.
    FaultPlan,
    /// The details of the nth fault, which depend on the cluster's state.
    Fault(usize),
    /// The frames from the first host to the second.
    Link(usize, usize),
    /// When two hosts connect, and notice a lost connection.
    Connection(usize, usize),
    /// A host's writes.
    Disk(usize),
    /// A host's start-up and entropy.
    Host(usize),
    Client(usize),
    /// Any other actor, by role and number.
    Other(&'static str, usize),
}

/// All streams of one seed.
pub struct Streams {
    seed: u64,
    used: BTreeMap<Stream, Dice>,
}

impl Streams {
    pub fn new(seed: u64) -> Self {
        Self { seed, used: BTreeMap::new() }
    }

    /// The generator of `stream`, which no use of another stream affects.
    pub fn of(&mut self, stream: Stream) -> &mut Dice {
        // Unlike `Hash`, the name is the same on every platform, and when a variant is added.
        let mix = |mut dice: Dice, byte| Dice::new(dice.0.u64(..) ^ u64::from(byte));
        self.used
            .entry(stream)
            .or_insert_with(|| format!("{stream:?}").bytes().fold(Dice::new(self.seed), mix))
    }
}

/// The generator of the task that is being polled, for actors that share async code.
pub struct TaskDice(Rc<RefCell<Dice>>);

impl TaskDice {
    pub fn new(seed: u64) -> Self {
        Self(Rc::new(RefCell::new(Dice::new(seed))))
    }

    pub fn current(&self) -> RefMut<'_, Dice> {
        self.0.borrow_mut()
    }

    /// Gives `task` its own stream, [forked](Dice::fork) from the caller's.
    pub fn fork<'a, T: 'a>(&self, task: impl Future<Output = T> + 'a) -> LocalBoxFuture<'a, T> {
        let (current, own) = (self.0.clone(), RefCell::new(self.current().fork()));
        let mut task = task.boxed_local();
        Box::pin(poll_fn(move |cx| {
            current.swap(&own);
            let poll = task.poll_unpin(cx);
            current.swap(&own);
            poll
        }))
    }
}
