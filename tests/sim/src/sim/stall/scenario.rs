//! The dimensions of a run, and their combinations.

use std::time::Duration;

/// What happens to the faulty seats. No connection is reset, so their peers notice only silence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Frozen,
    CutOff(Scope),
    CannotReceive(Scope),
    CannotSend(Scope),
    /// Each sync takes 200 ms.
    SlowDisk,
}

/// The peers that a cut affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    All,
    /// Observers still reach the seat, although it has no quorum.
    Seats,
    /// Only the first healthy seat, so the faulty one keeps a quorum.
    OneSeat,
}

const FAULTS: [Fault; 10] = [
    Fault::Frozen,
    Fault::CutOff(Scope::All),
    Fault::CannotReceive(Scope::All),
    Fault::CannotSend(Scope::All),
    Fault::CutOff(Scope::Seats),
    Fault::CannotReceive(Scope::Seats),
    Fault::CannotSend(Scope::Seats),
    Fault::CannotReceive(Scope::OneSeat),
    Fault::CannotSend(Scope::OneSeat),
    Fault::SlowDisk,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Links {
    Loopback,
    /// 50 ms in each direction.
    Distant,
}

impl Links {
    /// The shortest one-way delay.
    pub(super) fn delay(self) -> Duration {
        match self {
            Self::Loopback => Duration::from_micros(100),
            Self::Distant => Duration::from_millis(50),
        }
    }

    /// The longest that a request may take.
    pub(super) fn latency_limit(self) -> Duration {
        match self {
            Self::Loopback => Duration::from_millis(100),
            Self::Distant => 8 * 2 * self.delay(),
        }
    }

    /// The period over which throughput is measured.
    pub(super) fn window(self) -> Duration {
        match self {
            Self::Loopback => Duration::from_millis(250),
            Self::Distant => Duration::from_secs(3),
        }
    }
}

/// Where requests are made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Client {
    /// At a healthy seat's own handle, which is also what its HTTP API uses.
    Embedded,
    /// At an observer that stays connected.
    Observer,
    /// At a new observer for each request, whose first addresses are those of the faulty seats.
    OneShot,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Workload {
    /// Of new keys.
    Put,
    /// Each client has its own keys.
    Swap,
    /// Of mutable keys, so that each needs a quorum.
    Get,
    /// One client swaps the keys that the others get.
    GetWhileSwapped,
    /// Each client alternates between puts, swaps and gets.
    Mixed,
    /// All clients swap the same key, and move on to another after a few revisions.
    Contended,
}

const WORKLOADS: [Workload; 6] = [
    Workload::Put,
    Workload::Swap,
    Workload::Get,
    Workload::GetWhileSwapped,
    Workload::Mixed,
    Workload::Contended,
];

/// One run.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The seed of its jitter and entropy.
    pub seed: u64,
    pub(super) seats: u8,
    pub(super) links: Links,
    pub(super) client: Client,
    pub(super) clients: usize,
    pub(super) workload: Workload,
    pub(super) fault: Option<Fault>,
    /// How long the fault lasts. It is either brief or outlasts the run, because closed links are not dialled again.
    pub(super) lasts: Duration,
    /// Seat numbers.
    pub(super) faulty: Vec<u8>,
    /// Whether the clients start only with the fault, so that their nodes know few response times.
    pub(super) is_cold: bool,
    /// The shortest sync of a healthy disk.
    pub(super) sync: Duration,
}

/// Replaces each scenario with one copy for each value.
fn vary<T: Copy>(all: &mut Vec<Scenario>, values: &[T], set: fn(&mut Scenario, T)) {
    for scenario in std::mem::take(all) {
        for value in values {
            let mut copy = Scenario { seed: all.len() as u64, ..scenario.clone() };
            set(&mut copy, *value);
            all.push(copy);
        }
    }
}

/// Every choice of one of three seats, or two of five.
fn minorities(seats: u8) -> Vec<Vec<u8>> {
    match seats {
        3 => (1..=seats).map(|seat| vec![seat]).collect(),
        _ => (1..=seats).flat_map(|high| (1..high).map(move |low| vec![low, high])).collect(),
    }
}

impl Scenario {
    pub(super) fn healthy_seats(&self) -> impl Iterator<Item = u8> {
        (1..=self.seats).filter(|seat| !self.faulty.contains(seat))
    }

    fn layouts(client: Client) -> Vec<Self> {
        let mut all = vec![Self {
            seed: 0,
            seats: 3,
            links: Links::Loopback,
            client,
            clients: 2,
            workload: Workload::Mixed,
            fault: None,
            lasts: Duration::from_secs(60),
            faulty: Vec::new(),
            is_cold: false,
            sync: Duration::from_millis(1),
        }];
        vary(&mut all, &[Links::Loopback, Links::Distant], |s, links| s.links = links);
        vary(&mut all, &[3, 5], |s, seats| s.seats = seats);
        all
    }

    /// Every fault under every workload, each with up to `choices` sets of faulty seats, taken in rotation.
    pub fn with_faults(client: Client, choices: usize) -> Vec<Self> {
        let mut kinds = Self::layouts(client);
        vary(&mut kinds, &FAULTS, |s, fault| s.fault = Some(fault));
        vary(&mut kinds, &WORKLOADS, |s, workload| {
            (s.workload, s.is_cold) = (workload, workload == Workload::Mixed);
        });
        let brief = |cold: &Self| Self { lasts: Duration::from_millis(400), is_cold: false, ..cold.clone() };
        kinds.extend(kinds.iter().filter(|kind| kind.is_cold).map(brief).collect::<Vec<_>>());
        let mut all = Vec::new();
        for (index, kind) in kinds.iter().enumerate() {
            let sets = minorities(kind.seats);
            for faulty in
                sets.iter().cycle().skip(index + index / WORKLOADS.len()).take(choices.min(sets.len()))
            {
                all.push(Self { seed: all.len() as u64, faulty: faulty.clone(), ..kind.clone() });
            }
        }
        all
    }

    /// Healthy clusters on fast and slow disks, from nearly idle to saturated.
    pub fn healthy(client: Client) -> Vec<Self> {
        let mut all = Self::layouts(client);
        vary(&mut all, &[1, 8], |s, millis| s.sync = Duration::from_millis(millis));
        let clients: &[usize] = if client == Client::OneShot { &[2] } else { &[2, 128, 1_024] };
        vary(&mut all, clients, |s, clients| s.clients = clients);
        all
    }
}
