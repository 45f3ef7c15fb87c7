//! Swarm testing (Groce et al., 2012): each run enables a random subset of the faults and draws its own limits. A fault
//! that is always on hides the bugs that need its absence.

use paxoskv_core::Round;
use paxoskv_core::wire::Message;

use super::Dice;

/// Messages by their role in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Greetings and pings. Only faults of whole frames affect them.
    Link,
    /// Prepare and Read.
    Query,
    /// Promise and Rejected.
    Promise,
    /// The reply to a Read.
    ReadReply,
    /// An Accept in round 0, which leaves before its sender's own vote is durable.
    FastProposal,
    /// Any other Accept, Forward and Queued.
    Proposal,
    /// Accepted, and shared votes.
    Vote,
    /// News that an entry is chosen or a generation is over.
    Decision,
    /// Lists of decisions, and requests for them.
    CatchUp,
    /// Fence and Fenced.
    Fence,
    /// The steps of a backup or a compaction.
    Pause,
    /// Heartbeats, suspicion and clocks.
    Lease,
    /// Requests of observers and their responses.
    Request,
    /// State transfer between rosters.
    Transfer,
}

impl Class {
    const FAULTY: [Self; 13] = [
        Self::Query,
        Self::Promise,
        Self::ReadReply,
        Self::FastProposal,
        Self::Proposal,
        Self::Vote,
        Self::Decision,
        Self::CatchUp,
        Self::Fence,
        Self::Pause,
        Self::Lease,
        Self::Request,
        Self::Transfer,
    ];

    /// The class of a message.
    pub fn of(message: &Message) -> Self {
        use Message as M;
        match message {
            M::Hello { .. } | M::Refuse { .. } | M::Goodbye {} | M::Addresses { .. } => Self::Link,
            M::Ping { .. }
            | M::Pong { .. }
            | M::Probe {}
            | M::Isolated {}
            | M::Receiving {}
            | M::Runs { .. }
            | M::Challenge { .. }
            | M::Copied { .. }
            | M::Voting { .. }
            | M::Part { .. } => Self::Link,
            M::Prepare { .. } | M::PrepareRevision { .. } | M::Read { .. } => Self::Query,
            M::Promise { .. } | M::Rejected { .. } => Self::Promise,
            M::ReadReply { .. } => Self::ReadReply,
            M::Accept { ballot, .. } if ballot.round == Round(0) => Self::FastProposal,
            M::Waiting { .. } | M::RelayedWaiting { .. } => Self::Request,
            M::Accepted { .. } | M::ShareVote { .. } | M::Voted { .. } => Self::Vote,
            M::Accept { .. } | M::Forward { .. } | M::Queued { .. } => Self::Proposal,
            M::Decided { .. } | M::DecidedRevision { .. } | M::Chosen { .. } | M::Stale { .. } => {
                Self::Decision
            }
            M::Pull { .. } | M::RevisedPage { .. } | M::Fetch { .. } => Self::CatchUp,
            M::Fence { .. } | M::Fenced { .. } => Self::Fence,
            M::Pause { .. } | M::Paused { .. } | M::Bind { .. } => Self::Pause,
            M::Heartbeat { .. } | M::HeartbeatAck { .. } | M::Left { .. } => Self::Lease,
            M::RelayedHeartbeat { .. } | M::RelayedHeartbeatAck { .. } => Self::Lease,
            M::SuspicionQuery { .. } | M::SuspicionReply { .. } => Self::Lease,
            M::ClockQuery { .. } | M::ClockReply { .. } => Self::Lease,
            M::Request { .. } | M::Response { .. } | M::Cancel { .. } => Self::Request,
            _ => Self::Transfer,
        }
    }
}

/// What a [`Hazard`] does to a message.
#[derive(Clone, Copy, Debug)]
pub enum Fate {
    /// It never arrives.
    Lost,
    /// It arrives up to this many microseconds late.
    Late(u64),
    /// It arrives just after the next message of this class to the same host, or when the faults end.
    Overtaken(Class),
}

/// A fault that affects one class of messages for as long as faults last.
#[derive(Clone, Copy, Debug)]
pub struct Hazard {
    /// The affected messages.
    pub class: Class,
    /// The affected sender; all senders if `None`.
    pub from: Option<usize>,
    /// The affected receiver; all receivers if `None`.
    pub to: Option<usize>,
    /// The share of those messages that is affected, in thousandths.
    pub chance: u64,
    /// The effect.
    pub fate: Fate,
}

impl Hazard {
    /// Gives each class a hazard with a chance of `per_mille`. Those with a single receiver share it, so that the other
    /// hosts keep making progress.
    fn random(dice: &mut Dice, victim: usize, per_mille: u64) -> Vec<Self> {
        let mut hazards = Vec::new();
        for class in Class::FAULTY {
            if dice.chance(per_mille) {
                let fate = dice.one_of([Fate::Lost, Fate::Lost, Fate::Late(400_000), Fate::Late(1_500_000)]);
                let to = dice.chance(600).then_some(victim);
                let chance = if to.is_some() { dice.one_of([600, 1_000]) } else { dice.one_of([300, 600]) };
                hazards.push(Self { class, from: None, to, chance, fate });
            }
        }
        hazards
    }

    /// Holds back some classes on their way to one host, each with its own chance, until another class overtakes them.
    /// That is how an old reply meets new state.
    fn overtaken(dice: &mut Dice, victim: usize, by: Class, per_mille: impl Fn(Class) -> u64) -> Vec<Self> {
        let classes =
            Class::FAULTY.into_iter().filter(|class| *class != by && dice.chance(per_mille(*class)));
        classes
            .map(|class| Self {
                class,
                from: None,
                to: Some(victim),
                chance: 1_000,
                fate: Fate::Overtaken(by),
            })
            .collect()
    }
}

/// The optional faults, client behaviour and limits of a run. Chances are in thousandths.
#[derive(Clone, Debug)]
pub struct Swarm {
    /// Weight of the fault that stalls one direction between two hosts for up to four seconds.
    pub stall: u64,
    /// Weight of the fault that makes every write of one host very slow for up to five seconds.
    pub slow_disk: u64,
    /// The longest of those writes, in microseconds.
    pub slowest_write: u64,
    /// Microseconds without hazards or clients, in which the cluster can bootstrap.
    pub warm_up: u64,
    /// A host at which client 0 only reads, and which the other clients avoid.
    pub reader: Option<usize>,
    /// Faults of single classes of messages. The first that applies to a message counts.
    pub hazards: Vec<Hazard>,
    /// The chance that a seat crashes between sending a message of this class and finishing its write.
    pub aimed_crash: Option<(Class, u64)>,
    /// The chance that a client cancels a request.
    pub cancel: u64,
    /// The chance that a request has a timeout of at most 100 ms.
    pub short_timeout: u64,
    /// The chance that a client ends another client's session, as a lock's thief does.
    pub steal: u64,
    /// Whether every entry can be erased, so that keys never stop cycling.
    pub always_erasable: bool,
    /// Clients that watch one key or all keys.
    pub watchers: usize,
    /// The largest value, in bytes.
    pub value_bytes: usize,
    /// The setting `max_frame`.
    pub max_frame: usize,
    /// The outbox's limit in bytes; the real one if `None`.
    pub max_waiting: Option<u32>,
    /// The setting `heartbeat`.
    pub heartbeat_ms: u64,
    /// The setting `peer_timeout`.
    pub peer_timeout_ms: u64,
    /// The setting `lazy_write`.
    pub lazy_write_ms: u64,
}

impl Default for Swarm {
    /// No further faults.
    fn default() -> Self {
        Self {
            stall: 0,
            slow_disk: 0,
            slowest_write: 1_500_000,
            warm_up: 0,
            reader: None,
            hazards: Vec::new(),
            aimed_crash: None,
            cancel: 0,
            short_timeout: 0,
            steal: 0,
            always_erasable: false,
            watchers: 0,
            value_bytes: 0,
            max_frame: 4 << 20,
            max_waiting: None,
            heartbeat_ms: 200,
            peer_timeout_ms: 900,
            lazy_write_ms: 50,
        }
    }
}

impl Swarm {
    pub(super) fn random(dice: &mut Dice) -> Self {
        let (heartbeat_ms, peer_timeout_ms) = dice.one_of([(200, 900), (200, 3_000), (500, 3_000)]);
        let (victim, by) = (dice.index(3), dice.one_of(Class::FAULTY));
        let hazards = match dice.below(5) {
            0 => Hazard::overtaken(dice, victim, by, |_| 300),
            1 => Hazard::random(dice, victim, 150),
            2 => Hazard::random(dice, victim, 300),
            _ => Vec::new(),
        };
        let swarm = Self {
            stall: dice.one_of([0, 3]),
            slow_disk: dice.one_of([0, 0, 2]),
            slowest_write: dice.one_of([500_000, 1_500_000]),
            warm_up: dice.one_of([0, 700_000]),
            reader: dice.chance(100).then_some(victim),
            hazards,
            aimed_crash: dice.chance(400).then(|| (dice.one_of(Class::FAULTY), dice.one_of([20, 100]))),
            cancel: dice.one_of([0, 100, 400]),
            short_timeout: dice.one_of([0, 100, 400]),
            steal: dice.one_of([0, 0, 100]),
            always_erasable: dice.chance(500),
            watchers: dice.one_of([0, 0, 2]),
            heartbeat_ms,
            peer_timeout_ms,
            lazy_write_ms: dice.one_of([0, 50, 50, 400]),
            ..Self::default()
        };
        if dice.chance(150) { swarm.with_small_queues(dice) } else { swarm }
    }

    /// Values, frames and queues of a few kilobytes behave as the real limits do with megabytes.
    fn with_small_queues(self, dice: &mut Dice) -> Self {
        let max_waiting = Some(dice.one_of([16 << 10, 32 << 10]));
        Self { value_bytes: dice.one_of([1_000, 2_000]), max_frame: 8 << 10, max_waiting, ..self }
    }

    /// One host only reads, and its replies are overtaken by what the other seats do meanwhile.
    pub(super) fn for_cycles(dice: &mut Dice) -> Self {
        let victim = dice.index(3);
        let by = if dice.chance(800) { Class::Fence } else { dice.one_of(Class::FAULTY) };
        let is_news = |class| matches!(class, Class::Promise | Class::Decision);
        let mut hazards = Hazard::overtaken(dice, victim, by, |class| if is_news(class) { 900 } else { 20 });
        // A reader that misses one seat's reply has to finish a vote that stays in the minority.
        let (from, to) = (Some((victim + 1 + dice.index(2)) % 3), Some(victim));
        hazards.push(Hazard { class: Class::ReadReply, from, to, chance: 1_000, fate: Fate::Lost });
        let chance = dice.one_of([500, 700, 800]);
        hazards.push(Hazard { class: Class::FastProposal, from: None, to: None, chance, fate: Fate::Lost });
        if chance > 500 {
            // Any news of a later generation would make the reader abandon its ballot before the promises arrive.
            let lost = |class| Hazard { class, from: None, to, chance: 1_000, fate: Fate::Lost };
            hazards.splice(..0, [Class::CatchUp, Class::Decision].map(lost));
        }
        let class = if dice.chance(800) { Class::FastProposal } else { dice.one_of(Class::FAULTY) };
        Self {
            reader: dice.chance(850).then_some(victim),
            hazards,
            aimed_crash: Some((class, dice.one_of([100, 200, 300]))),
            warm_up: 900_000,
            always_erasable: true,
            ..if dice.chance(250) { Self::random(dice) } else { Self::default() }
        }
    }

    pub(super) fn for_backlogs(dice: &mut Dice) -> Self {
        Self { slow_disk: 6, warm_up: 700_000, ..Self::random(dice) }.with_small_queues(dice)
    }
}
