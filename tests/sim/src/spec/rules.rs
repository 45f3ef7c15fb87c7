//! The safety rules. Each has a switch of the same name in `core/src/rules`, and a claim in the safety argument.

/// All rules, or all but one.
#[derive(Clone, Copy)]
pub(crate) struct Rules {
    pub(crate) without: Option<Rule>,
}

impl Rules {
    pub(crate) fn keeps(self, rule: Rule) -> bool {
        self.without != Some(rule)
    }
}

macro_rules! rules {
    ($($(#[$doc:meta])* $rule:ident,)*) => {
        /// A rule that can be removed from the specification.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rule {
            $($(#[$doc])* $rule,)*
        }

        impl Rule {
            /// Every rule.
            pub const ALL: &[Self] = &[$(Self::$rule,)*];
        }
    };
}

rules! {
    // One register.
    /// An acceptor refuses ballots below its promise.
    KeepPromises,
    /// A proposer adopts the vote with the highest ballot among its promises.
    HighestAcceptedWins,
    /// Only the home seat uses round 0.
    HomeOnly,
    /// It does so once in each register, and only if it has neither promised nor accepted there.
    HomeOnce,
    /// A restarted seat does not use round 0.
    FenceBeforeRoundZero,
    /// A promise survives a crash.
    PersistPromises,
    /// A vote survives a crash.
    PersistBeforeAnswer,
    /// A read does not return an entry that only a minority accepted.
    FinishMinority,

    // Generations and lease ends.
    /// An acceptor refuses queries for an older generation.
    StaleGenerations,
    /// A store leaves a generation only once the end of its lease is chosen.
    FinishEnds,
    /// A read does not return an entry whose lease is flagged.
    GetChecksFlags,
    /// Only acceptors that held the revision, or were asked after it was chosen, show that it is in force.
    FlagsFromKnowers,
    /// Votes show a win only if none of them is flagged.
    WinMustBeInForce,
    /// The end of a lease survives a crash.
    PersistEnds,

    // Revisions, receipts and retries.
    /// A swap is proposed only after the version that it expects.
    BindToRevision,
    /// An acceptor takes part in a revision only once it has learned the one before.
    LearnBeforeNextVote,
    /// A read does not return a revision while there is a vote for the next.
    VotesFlagReads,
    /// Learning a revision writes its receipt.
    KeepReceipts,
    /// Dropping a receipt raises the horizon, within which a missing receipt shows no loss.
    ReceiptsLeaveAHorizon,
    /// A seat knows that a retry may have been proposed elsewhere.
    RetriesAreMarked,
    /// A client that has sent a retry ignores the response to its first try.
    MatchRequests,
    /// A swap that may have been proposed has an unknown outcome once its generation is over.
    UnknownAfterEnd,
    /// Its outcome is also unknown while the key has not reached the version that it expects.
    UnknownBeforeVersion,

    // Inquiries.
    /// An acceptor that has accepted the end of an entry votes for no revision of it.
    NoVotesAfterAnEnd,
    /// Unless a quorum abstains, a swap has lost only if no seat at all has its receipt.
    InquiriesAskAllSeats,
    /// An inquiry counts only the seats of the swap's first try, and none that has restarted since.
    InquiriesEndWithTerm,
    /// A store that replies has left the swap's generation, so it can no longer learn the swap.
    InquiriesCloseTheRegister,
    /// A store that has dropped a vote with the swap's generation does not abstain.
    VotersDoNotAbstain,
    /// The home seat's own vote in round 0 is an exception only if no seat has counted it.
    CountedVotesAreVotes,
    /// A store abstains only for a generation that it has left while it voted in its current epoch.
    AbstentionsEndWithEpoch,
    /// A put goes on to a later generation only if a quorum does not flag its lease.
    PutsInquireFirst,

    // Epochs.
    /// An acceptor replies only to queries of its own epoch.
    EpochsMatch,
    /// A sealed store does not vote until its state transfer is complete.
    SealedSeatsAreSilent,
    /// A state transfer needs a quorum of the previous epoch, or one voter of the new one.
    TakeOverFromQuorum,
    /// That quorum is sealed.
    TakeOverFromSealed,
    /// A state transfer includes votes.
    TakeOverUndecided,
    /// It also includes votes for revisions.
    RevisionVotesAreUndecided,
    /// A read does not count transferred votes as votes of the new epoch.
    TakenOverIsNoVote,
    /// Catching up transfers the learned entry.
    TakeOverLearned,
    /// Catching up transfers lease ends.
    CatchUpWithEnds,
    /// Catching up transfers receipts.
    CatchUpWithReceipts,
    /// Catching up transfers the horizon.
    CatchUpWithHorizons,

    // Floors.
    /// A roster names a floor only once a quorum is frozen.
    CompactionNeedsQuorum,
    /// A seat freezes only once its votes are decided.
    DrainBeforeFreeze,
    /// Seats catch up with each other before they freeze.
    CatchUpBeforeFreeze,
    /// A frozen seat accepts nothing.
    BoundSeatsAreSilent,
    /// It stays frozen after a crash.
    PersistBound,
    /// Votes below the floor are void.
    RaiseToFloor,
    /// A learned entry stays below the floor until it ends.
    KeepEntriesInForce,
    /// The floor is the highest that any roster so far has named.
    FloorNeverFalls,
    /// A store drops a vacant row only at the floor.
    ForgetAtFloor,
}
