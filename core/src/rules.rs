//! The safety rules. Each can be taken out in a build with the feature `broken-rules`, which only tests have, to see
//! that the tests notice.
//!
//! In any other build a rule is the constant `true`: there is no switch, and the compiler leaves no trace of one.

/// Which rules a replica keeps: all of them, but for one that a test takes out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(not(feature = "broken-rules"), allow(unreachable_pub))]
pub struct Rules {
    #[cfg(feature = "broken-rules")]
    without: Option<Rule>,
    /// A smaller limit for the outbox, in bytes.
    #[cfg(feature = "broken-rules")]
    max_waiting: Option<u32>,
}

macro_rules! rules {
    ($($(#[doc = $doc:literal])* $name:ident: $rule:ident,)*) => {
        /// A safety rule.
        #[cfg(feature = "broken-rules")]
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rule {
            $($(#[doc = $doc])* $rule,)*
        }

        #[cfg(feature = "broken-rules")]
        impl Rule {
            /// Every rule.
            pub const ALL: &[Self] = &[$(Self::$rule),*];

            /// The rule's name.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$rule => stringify!($name),)*
                }
            }
        }

        impl Rules {
            $($(#[doc = $doc])*
            #[cfg(feature = "broken-rules")]
            pub fn $name(self) -> bool {
                self.without != Some(Rule::$rule)
            }

            $(#[doc = $doc])*
            #[cfg(not(feature = "broken-rules"))]
            #[allow(dead_code, reason = "some are rules of those who carry the replica")]
            pub(crate) const fn $name(self) -> bool {
                true
            })*
        }
    };
}

#[cfg(feature = "broken-rules")]
impl Rules {
    /// All rules but this one.
    pub fn without(rule: Rule) -> Self {
        Self { without: Some(rule), max_waiting: None }
    }

    /// The same rules with an outbox of `bytes`, so that a test can fill it with small values.
    pub fn with_max_waiting(self, bytes: u32) -> Self {
        Self { max_waiting: Some(bytes), ..self }
    }
}

impl Rules {
    /// The outbox's limit in bytes: `default`, unless a test has set another.
    pub(crate) fn max_waiting(self, default: usize) -> usize {
        #[cfg(feature = "broken-rules")]
        if let Some(bytes) = self.max_waiting {
            return bytes as usize;
        }
        default
    }
}

rules! {
    /// An acceptor persists before it answers.
    persist_before_answer: PersistBeforeAnswer,
    /// A read's reply waits until all that it shows is durable.
    durable_reads: DurableReads,
    /// A proposer's own promise is durable before its Accept leaves.
    durable_before_accept: DurableBeforeAccept,
    /// A promise survives a restart.
    persist_promises: PersistPromises,
    /// An acceptor refuses ballots below its promise.
    keep_promises: KeepPromises,
    /// A proposer adopts the entry of the highest ballot that its quorum accepted.
    highest_accepted_wins: HighestAcceptedWins,
    /// The opening goes up at each start, so that no ballot is used twice.
    count_openings: CountOpenings,
    /// Each batch asserts that the store's opening is still its own.
    check_opening: CheckOpening,
    /// Answers for which nothing has to be written are covered by such an assertion, too.
    assert_with_answers: AssertWithAnswers,
    /// The home seat uses round 0 once, and not where it has promised or accepted.
    home_once: HomeOnce,
    /// Only the home seat uses round 0.
    home_only: HomeOnly,
    /// After a restart the home seat uses round 0 only once a quorum has fenced off its earlier openings.
    fence_before_round_zero: FenceBeforeRoundZero,
    /// A seat accepts no ballot of round 0 that it has fenced off.
    keep_fences: KeepFences,
    /// A seat says that it has fenced off earlier openings only once all that it accepted of them is decided.
    fence_what_is_decided: FenceWhatIsDecided,
    /// A quorum of empty promises releases a fence only for the generation that the promises were about.
    nothing_by_generation: NothingByGeneration,
    /// The home seat has caught up with the seats that have fenced off its earlier openings.
    catch_up_with_fence: CatchUpWithFence,
    /// A seat replies to queries of its own epoch alone.
    epochs_match: EpochsMatch,
    /// Replies to the queries of an epoch count for nothing in the next one.
    queries_end_with_epoch: QueriesEndWithEpoch,
    /// A seat that has learned of the next roster has no vote until it has taken over.
    sealed_seats_are_silent: SealedSeatsAreSilent,
    /// A seat tells others what it knows only once its seal is durable.
    seal_before_state: SealBeforeState,
    /// A seat votes in a new epoch only once it is durable that its store has learned of it.
    seal_before_take_over: SealBeforeTakeOver,
    /// A seat votes in a new epoch only once it knows what a quorum of the one before has accepted.
    take_over_from_quorum: TakeOverFromQuorum,
    /// What a seat takes over includes what was accepted and is not known to be chosen.
    take_over_undecided: TakeOverUndecided,
    /// A seat has caught up with the stores that it takes over from.
    take_over_learned: TakeOverLearned,
    /// A seat takes over only from stores that have learned of the same roster.
    take_over_from_sealed: TakeOverFromSealed,
    /// One store that votes in an epoch stands for a sealed quorum of the epoch before.
    take_over_from_voter: TakeOverFromVoter,
    /// A state transfer goes one part at a time, so that it fits in every queue.
    pull_state_in_pages: PullStateInPages,
    /// A seat counts its own vote in an epoch only once the write for that epoch is durable.
    own_state_by_epoch: OwnStateByEpoch,
    /// A read does not count an entry that was taken over as a vote.
    taken_over_is_no_vote: TakenOverIsNoVote,
    /// A heartbeat counts once a quorum of one roster has acknowledged it.
    heartbeats_of_one_roster: HeartbeatsOfOneRoster,
    /// A seat counts every silence from when it began to vote in its epoch.
    grace_from_take_over: GraceFromTakeOver,
    /// The decision about an empty seat holds for the epoch in which it was made.
    fill_seats_by_epoch: FillSeatsByEpoch,
    /// A seat accepts a roster only while a quorum of it is linked, and has copied what is known.
    roster_needs_quorum: RosterNeedsQuorum,
    /// A store is told the rosters that it has missed before it is refused.
    rosters_before_refusals: RostersBeforeRefusals,
    /// What is copied for a backup is copied while a quorum decides nothing.
    pause_for_backup: PauseForBackup,
    /// A seat that is bound accepts nothing in its epoch any more but the next roster.
    bound_seats_are_silent: BoundSeatsAreSilent,
    /// A seat that is bound stays so over a restart.
    persist_bound: PersistBound,
    /// What is below the floor and not known to be in force counts for nothing.
    raise_to_floor: RaiseToFloor,
    /// An entry in force stays below the floor, with its token.
    keep_entries_in_force: KeepEntriesInForce,
    /// The floor of an epoch is the highest that any roster up to it has named.
    floor_never_falls: FloorNeverFalls,
    /// A name is forgotten only if its key is vacant at the floor.
    forget_at_floor: ForgetAtFloor,
    /// The number of a change is never given out again, though its row is forgotten.
    numbers_go_on: NumbersGoOn,
    /// The bit of an ended lease is written by the batch that removes the row of its end.
    persist_ends: PersistEnds,
    /// A seat that catches up takes in which leases have ended.
    catch_up_with_ends: CatchUpWithEnds,
    /// A peer is addressed in the newest version that both sides speak.
    speak_common_version: SpeakCommonVersion,
    /// A release that knows no floor gets no seat in a cluster that has one.
    floor_needs_version: FloorNeedsVersion,
    /// A store's format rises with the first floor, so that older releases refuse it.
    format_follows_floor: FormatFollowsFloor,
    /// A store of a newer format is refused.
    refuse_newer_stores: RefuseNewerStores,
    /// A read finishes what only a minority accepted.
    finish_minority: FinishMinority,
    /// Replies to older queries count for nothing.
    match_queries: MatchQueries,
    /// Votes count for one ballot only.
    count_by_ballot: CountByBallot,
    /// A quorum is of the cluster's size, not of those that are connected.
    quorum_of_size: QuorumOfSize,
    /// One store a seat, also at bootstrap.
    one_store_a_seat: OneStoreASeat,
    /// A store votes in one bootstrapped cluster only, and not before it has learned in which.
    one_bootstrap: OneBootstrap,
    /// Messages for an older generation are answered Stale.
    stale_generations: StaleGenerations,
    /// A put checks whether a leased entry has ended before it returns it.
    put_checks_flags: PutChecksFlags,
    /// A get checks whether a leased entry has ended before it returns it.
    get_checks_flags: GetChecksFlags,
    /// Flags count only from acceptors that knew the entry or were asked by name after it was chosen.
    flags_from_knowers: FlagsFromKnowers,
    /// An end counts as soon as it is accepted, not only when it is learned.
    flag_when_accepted: FlagWhenAccepted,
    /// A get that has finished an end reads the next generation.
    read_after_end: ReadAfterEnd,
    /// A put does not jump over its own success.
    own_leases_first: OwnLeasesFirst,
    /// An observer takes a response for that of its last request only.
    match_requests: MatchRequests,
    /// A put on another node's behalf happens in one generation only.
    bind_to_generation: BindToGeneration,
    /// A put reports success only if its entry, with its leases, was in force when a quorum accepted it.
    win_must_be_in_force: WinMustBeInForce,
    /// A generation is opened only once the end of the one before is decided.
    finish_ends: FinishEnds,
    /// A session ends only when a quorum suspects its node.
    suspicion_of_quorum: SuspicionOfQuorum,
    /// A suspicion counts for a short time, and the seat that asks must still suspect the node itself.
    suspicion_is_fresh: SuspicionIsFresh,
    /// A node whose heartbeat another seat relays is not suspected.
    relayed_heartbeats: RelayedHeartbeats,
    /// A node's later boot ends the sessions of the earlier ones.
    later_boot_ends: LaterBootEnds,
    /// A seat that accepts an entry whose owner has left has its session ended.
    check_owner_of_accepted: CheckOwnerOfAccepted,
    /// A seat that has just started, or stood still, counts every silence from then on.
    grace_from_quorum: GraceFromQuorum,
    /// An end that a node wants for itself does not depend on a client's request, which may be cancelled.
    own_ends_are_separate: OwnEndsAreSeparate,
    /// A lock's holder gives it up for good when its session is suspended.
    suspended_is_final: SuspendedIsFinal,
    /// An erase ends the latch that it saw, also when it is tried again, and not whatever is there by then.
    erase_what_was_seen: EraseWhatWasSeen,
    /// A session lives from when the heartbeat that a quorum answered was sent.
    heartbeats_from_sending: HeartbeatsFromSending,
}
