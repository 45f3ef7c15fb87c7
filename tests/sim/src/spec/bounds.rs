//! The bounds within which the specification is explored.

use super::Op::{End, Get, Put, Retry, Swap};
use super::Rule::*;
use super::properties::*;
use super::store::Version;
use super::{Bounds, Call, FIRST, Id, Op, Roster};

/// A call at a seat. `Retry` and `End` name another call by its position in the list.
const fn at(seat: Id, op: Op) -> Call {
    Call { op, seat, epoch: None, is_abandoned: false, inquires: false }
}

impl Call {
    const fn in_epoch(self, epoch: u8) -> Self {
        Self { epoch: Some(epoch), ..self }
    }

    const fn abandoned(self) -> Self {
        Self { is_abandoned: true, ..self }
    }

    const fn inquiring(self) -> Self {
        Self { inquires: true, ..self }
    }
}

/// A swap of this revision of generation 0.
const fn swap(revision: u8) -> Op {
    Swap(Version { generation: 0, revision })
}

const fn seats(stores: &'static [Id]) -> Roster {
    Roster { stores, floor: 0 }
}

const THREE: Roster = seats(&[0, 1, 2]);
const REPLACED: Roster = seats(&[3, 0, 1]);
const COMPACTED: Roster = Roster { floor: 2, ..THREE };

const VACANT: Bounds = Bounds {
    name: "",
    needs: &[],
    reaches: &[],
    rosters: &[THREE],
    calls: &[],
    has_entry: false,
    crashes: &[],
    has_expiry: false,
};

const OCCUPIED: Bounds = Bounds { has_entry: true, ..VACANT };

/// The bounds of the normal tier. Together they need every rule.
pub const NORMAL: &[Bounds] = &[
    Bounds {
        name: "rival puts, a get and a crash",
        needs: &[
            KeepPromises,
            HighestAcceptedWins,
            HomeOnly,
            PersistPromises,
            PersistBeforeAnswer,
            FinishMinority,
        ],
        reaches: &[WIN_AFTER_CRASH],
        calls: &[at(0, Put), at(2, Put), at(1, Get)],
        crashes: &[1],
        ..VACANT
    },
    Bounds {
        name: "rival swaps at a home seat that crashes",
        needs: &[HomeOnce, FenceBeforeRoundZero],
        reaches: &[WIN_AFTER_CRASH, LOSS],
        calls: &[at(0, swap(0)).abandoned(), at(0, swap(0))],
        crashes: &[0],
        ..OCCUPIED
    },
    Bounds {
        name: "two puts, an end and a crash",
        needs: &[StaleGenerations, FinishEnds, WinMustBeInForce, PersistEnds, ForgetAtFloor],
        reaches: &[SUCCESSOR],
        calls: &[at(0, Put), at(1, Put), at(2, End(0))],
        crashes: &[2],
        ..VACANT
    },
    Bounds {
        name: "a put, an end and a get",
        needs: &[FlagsFromKnowers],
        reaches: &[VACANCY],
        calls: &[at(0, Put).abandoned(), at(2, End(0)), at(1, Get)],
        ..VACANT
    },
    Bounds {
        name: "a swap, an end and a get",
        needs: &[GetChecksFlags, VotesFlagReads],
        reaches: &[REVISION, VACANCY],
        calls: &[at(0, swap(0)).abandoned(), at(2, End(FIRST)), at(1, Get)],
        ..OCCUPIED
    },
    Bounds {
        name: "a swap that outlives its entry",
        needs: &[UnknownAfterEnd],
        reaches: &[OUTLIVED],
        calls: &[at(0, swap(0)), at(1, Retry(0)), at(2, End(FIRST))],
        ..OCCUPIED
    },
    Bounds {
        name: "the inquiry of a swap, expiry and a crash",
        needs: &[
            NoVotesAfterAnEnd,
            InquiriesAskAllSeats,
            InquiriesEndWithTerm,
            InquiriesCloseTheRegister,
            VotersDoNotAbstain,
        ],
        reaches: &[INQUIRY_WIN, VOID],
        calls: &[at(1, swap(0)).inquiring(), at(2, End(FIRST))],
        crashes: &[2],
        has_expiry: true,
        ..OCCUPIED
    },
    Bounds {
        name: "the inquiries of a swap in round 0 and of its retry",
        needs: &[CountedVotesAreVotes],
        reaches: &[ABSTENTIONS],
        calls: &[at(0, swap(0)).inquiring(), at(1, Retry(0)).inquiring(), at(2, End(FIRST))],
        ..OCCUPIED
    },
    Bounds {
        name: "the inquiry of a retry after a store is replaced",
        needs: &[AbstentionsEndWithEpoch],
        rosters: &[THREE, REPLACED],
        calls: &[
            at(0, swap(0)).in_epoch(0),
            at(2, End(FIRST)).in_epoch(0),
            at(1, Retry(0)).in_epoch(1).inquiring(),
        ],
        ..OCCUPIED
    },
    Bounds {
        name: "the inquiry of a put and its end",
        needs: &[PutsInquireFirst],
        calls: &[at(1, Put).inquiring(), at(2, End(0))],
        ..VACANT
    },
    Bounds {
        name: "the inquiry of a put and a rival's end",
        reaches: &[SECOND_PUT],
        calls: &[at(1, Put).inquiring(), at(0, Put), at(2, End(1))],
        ..VACANT
    },
    Bounds {
        name: "a hedged swap, an end and a replaced store",
        reaches: &[SWAP_END_AND_EPOCH, INHERITED_VOTE, OUTLIVED],
        rosters: &[THREE, REPLACED],
        calls: &[at(0, swap(0)).in_epoch(0), at(3, Retry(0)), at(1, End(FIRST)).in_epoch(0)],
        ..OCCUPIED
    },
    Bounds {
        name: "a swap, an end, an inquiry and a compaction",
        reaches: &[INQUIRY_WIN, VOID],
        rosters: &[THREE, COMPACTED],
        calls: &[at(1, swap(0)).inquiring(), at(0, End(FIRST))],
        ..OCCUPIED
    },
    Bounds {
        name: "a hedged swap, the next swap and expiry",
        needs: &[LearnBeforeNextVote, KeepReceipts, ReceiptsLeaveAHorizon, RetriesAreMarked, MatchRequests],
        reaches: &[RECEIPT, FORGOTTEN],
        calls: &[at(0, swap(0)), at(1, Retry(0)), at(0, swap(1)).abandoned()],
        has_expiry: true,
        ..OCCUPIED
    },
    Bounds {
        name: "a hedged swap of a future version",
        needs: &[UnknownBeforeVersion],
        reaches: &[REVISION],
        calls: &[at(0, swap(1)), at(1, Retry(0)), at(0, swap(0)).abandoned()],
        ..OCCUPIED
    },
    Bounds {
        name: "rival puts and a replaced store",
        needs: &[
            EpochsMatch,
            SealedSeatsAreSilent,
            TakeOverFromQuorum,
            TakeOverFromSealed,
            TakeOverUndecided,
            TakeOverLearned,
        ],
        reaches: &[LAST_EPOCH, INHERITED_VOTE],
        rosters: &[THREE, REPLACED],
        calls: &[at(2, Put), at(3, Put)],
        ..VACANT
    },
    Bounds {
        name: "rival swaps and a replaced store",
        needs: &[RevisionVotesAreUndecided],
        reaches: &[LAST_EPOCH, INHERITED_VOTE, LOSS],
        rosters: &[THREE, REPLACED],
        calls: &[at(2, swap(0)).abandoned(), at(3, swap(0))],
        ..OCCUPIED
    },
    Bounds {
        name: "a get among transferred votes",
        needs: &[TakenOverIsNoVote],
        reaches: &[LAST_EPOCH, INHERITED_VOTE],
        rosters: &[THREE, seats(&[2, 0, 1])],
        calls: &[at(0, Put).in_epoch(0), at(0, Get).in_epoch(1), at(2, Put).in_epoch(1)],
        ..VACANT
    },
    Bounds {
        name: "one seat, three seats and one again",
        reaches: &[LAST_EPOCH],
        rosters: &[seats(&[0]), seats(&[1, 0, 2]), seats(&[0])],
        calls: &[at(0, Put).in_epoch(0), at(1, Put), at(2, Get), at(0, Put).in_epoch(2)],
        ..VACANT
    },
    Bounds {
        name: "two puts, a compaction and a crash",
        needs: &[
            CompactionNeedsQuorum,
            DrainBeforeFreeze,
            CatchUpBeforeFreeze,
            BoundSeatsAreSilent,
            PersistBound,
            KeepEntriesInForce,
        ],
        reaches: &[AT_FLOOR],
        rosters: &[THREE, COMPACTED],
        calls: &[at(0, Put).in_epoch(0), at(1, Put).in_epoch(1)],
        crashes: &[1],
        ..VACANT
    },
    Bounds {
        name: "a vote below the floor",
        needs: &[RaiseToFloor],
        reaches: &[AT_FLOOR],
        rosters: &[THREE, COMPACTED],
        calls: &[at(0, Put).in_epoch(0).abandoned(), at(0, Put).in_epoch(1), at(2, Get).in_epoch(1)],
        ..VACANT
    },
    Bounds {
        name: "an end, a put, a get and a compaction",
        reaches: &[AT_FLOOR, BELOW_FLOOR, VACANCY],
        rosters: &[THREE, COMPACTED],
        calls: &[at(0, Put), at(1, Get), at(2, End(FIRST))],
        ..OCCUPIED
    },
    Bounds {
        name: "everything, with one seat",
        needs: &[BindToRevision, CatchUpWithEnds, CatchUpWithReceipts, CatchUpWithHorizons, FloorNeverFalls],
        reaches: &[AT_FLOOR, BELOW_FLOOR, RECEIPT, FORGOTTEN, OUTLIVED],
        rosters: &[seats(&[0]), Roster { floor: 2, ..seats(&[0]) }, seats(&[1])],
        calls: &[at(0, swap(0)), at(1, Retry(0)), at(0, swap(1)).abandoned(), at(0, End(FIRST)), at(1, Put)],
        has_expiry: true,
        crashes: &[0],
        ..OCCUPIED
    },
];

/// The further bounds of the long tier.
pub const LONG: &[Bounds] = &[
    Bounds {
        name: "a swap, an end, an inquiry and a replaced store",
        reaches: &[SWAP_END_AND_EPOCH, INHERITED_VOTE, INQUIRY_WIN, VOID],
        rosters: &[THREE, REPLACED],
        calls: &[at(1, swap(0)).inquiring(), at(0, End(FIRST))],
        ..OCCUPIED
    },
    Bounds {
        name: "two puts, an end and a get",
        reaches: &[SUCCESSOR, VACANCY],
        calls: &[at(0, Put), at(1, Put), at(2, End(0)), at(2, Get)],
        ..VACANT
    },
    Bounds {
        name: "a hedged swap, an end and a crash",
        reaches: &[OUTLIVED, WIN_AFTER_CRASH],
        calls: &[at(0, swap(0)), at(1, Retry(0)), at(2, End(FIRST))],
        crashes: &[0],
        ..OCCUPIED
    },
    Bounds {
        name: "a hedged swap, the next swap, expiry and a replaced store",
        reaches: &[RECEIPT, FORGOTTEN, INHERITED_VOTE],
        rosters: &[THREE, REPLACED],
        calls: &[at(2, swap(0)).in_epoch(0), at(3, Retry(0)), at(0, swap(1)).in_epoch(0).abandoned()],
        has_expiry: true,
        ..OCCUPIED
    },
    Bounds {
        name: "a hedged swap, an end, a put and a compaction",
        reaches: &[OUTLIVED, AT_FLOOR, BELOW_FLOOR],
        rosters: &[THREE, COMPACTED],
        calls: &[
            at(0, swap(0)).in_epoch(0),
            at(1, Retry(0)).in_epoch(1),
            at(2, End(FIRST)),
            at(0, Put).in_epoch(1),
        ],
        ..OCCUPIED
    },
    Bounds {
        name: "a floor among the key's generations",
        reaches: &[SUCCESSOR, AT_FLOOR],
        rosters: &[THREE, Roster { floor: 1, ..THREE }],
        calls: &[at(0, Put).in_epoch(0), at(2, End(0)), at(1, Put).in_epoch(0), at(0, Put).in_epoch(1)],
        ..VACANT
    },
    Bounds {
        name: "new stores after a compaction",
        reaches: &[SUCCESSOR, AT_FLOOR, LAST_EPOCH],
        rosters: &[seats(&[0]), Roster { floor: 1, ..seats(&[0]) }, seats(&[1, 0, 2])],
        calls: &[
            at(0, Put).in_epoch(0),
            at(0, End(0)).in_epoch(0),
            at(0, Put).in_epoch(1),
            at(1, Put),
            at(2, Get),
        ],
        ..VACANT
    },
    Bounds {
        name: "three puts and a get across epochs",
        reaches: &[LAST_EPOCH, INHERITED_VOTE],
        rosters: &[THREE, THREE],
        calls: &[
            at(0, Put).in_epoch(0),
            at(2, Put).in_epoch(0),
            at(0, Get).in_epoch(1),
            at(2, Put).in_epoch(1),
        ],
        ..VACANT
    },
];
