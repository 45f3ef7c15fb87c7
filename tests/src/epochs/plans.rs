//! The small worlds: which rosters follow one another, and what is called under each.

use paxoskv_core::Rule;

/// The stores that hold the seats of an epoch, by their numbers, and the floor that the roster names.
#[derive(Clone, Copy, Debug)]
pub(super) struct Roster {
    pub(super) stores: &'static [usize],
    pub(super) floor: u64,
}

impl Roster {
    pub(super) fn quorum(self) -> usize {
        self.stores.len() / 2 + 1
    }
}

/// A call at a store. It may begin whenever the store votes in that epoch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) epoch: usize,
    pub(super) store: usize,
    /// The round of a put, which is 0 at the key's home. A get has none.
    pub(super) round: Option<u64>,
}

/// A small world.
#[derive(Debug)]
pub struct Plan {
    /// Its subject.
    pub name: &'static str,
    /// Something goes wrong here without any one of these rules.
    pub needs: &'static [Rule],
    pub(super) rosters: &'static [Roster],
    pub(super) calls: &'static [Call],
    /// Whether the entries have leases, which may end.
    pub(super) leased: bool,
}

const fn of(stores: &'static [usize]) -> Roster {
    Roster { stores, floor: 0 }
}

const fn put(epoch: usize, store: usize, round: u64) -> Call {
    Call { epoch, store, round: Some(round) }
}

const fn get(epoch: usize, store: usize) -> Call {
    Call { epoch, store, round: None }
}

const THREE: Roster = of(&[0, 1, 2]);

/// All worlds.
pub const PLANS: &[Plan] = &[
    Plan {
        name: "a store is replaced, and the new one is the key's home",
        needs: &[
            Rule::EpochsMatch,
            Rule::SealedSeatsAreSilent,
            Rule::TakeOverFromQuorum,
            Rule::TakeOverFromSealed,
            Rule::TakeOverUndecided,
            Rule::TakeOverLearned,
        ],
        rosters: &[THREE, of(&[0, 1, 3])],
        calls: &[put(0, 2, 0), put(1, 3, 0)],
        leased: false,
    },
    Plan {
        name: "a read meets entries that were taken over",
        needs: &[Rule::TakenOverIsNoVote],
        rosters: &[THREE, THREE],
        calls: &[put(0, 0, 0), put(0, 2, 1), get(1, 0), put(1, 2, 1)],
        leased: false,
    },
    Plan {
        name: "one seat becomes three, and three become one",
        needs: &[Rule::TakeOverFromQuorum],
        rosters: &[of(&[0]), THREE, of(&[0])],
        calls: &[put(0, 0, 0), put(1, 1, 0), get(1, 2), put(2, 0, 0)],
        leased: false,
    },
    Plan {
        name: "a floor above the key's generation",
        needs: &[Rule::BoundSeatsAreSilent, Rule::KeepEntriesInForce],
        rosters: &[THREE, Roster { floor: 2, ..THREE }],
        calls: &[put(0, 0, 0), put(1, 1, 1), get(1, 2)],
        leased: true,
    },
    Plan {
        name: "a floor in the midst of the key's generations",
        needs: &[Rule::ForgetAtFloor],
        rosters: &[THREE, Roster { floor: 1, ..THREE }],
        calls: &[put(0, 0, 0), put(0, 1, 1), put(1, 0, 0)],
        leased: true,
    },
    Plan {
        name: "new stores come after a name was forgotten",
        needs: &[Rule::FloorNeverFalls],
        rosters: &[of(&[0]), Roster { floor: 1, ..of(&[0]) }, THREE],
        calls: &[put(0, 0, 0), put(1, 0, 0), put(2, 1, 0), get(2, 2)],
        leased: true,
    },
];
