//! The rules of one register: durability, ballots and the fast path.

super::group::group! { $ paxos:
    /// An acceptor persists before it answers.
    persist_before_answer: PersistBeforeAnswer,
    /// A read's reply waits until the state that it reports is durable.
    ///
    /// Counterexample: a read is answered from a vote that is not yet written. A crash loses the vote, and a later read
    /// finds the key absent.
    durable_reads: DurableReads,
    /// A proposer's own promise is durable before its Accept leaves.
    ///
    /// Counterexample: a proposer counts its own promise before it is written, sends Accept and crashes. After the
    /// restart its acceptor accepts a lower ballot, so two entries can be chosen.
    durable_before_accept: DurableBeforeAccept,
    /// A promise survives a restart.
    persist_promises: PersistPromises,
    /// An acceptor refuses ballots below its promise.
    keep_promises: KeepPromises,
    /// A proposer adopts the entry of the highest ballot that its quorum accepted.
    highest_accepted_wins: HighestAcceptedWins,
    /// The opening increases at each start, so that no ballot is used twice.
    ///
    /// Counterexample: two processes run in one seat with the same boot number, and use one ballot for different
    /// entries.
    count_openings: CountOpenings,
    /// Each batch asserts that the store's opening is still its own.
    ///
    /// Counterexample: a new process reads the store, and a late write of the previous process lands afterwards. The
    /// new process never sees that promise or vote.
    check_opening: CheckOpening,
    /// Replies that need no write also wait for a batch that asserts the opening.
    ///
    /// Counterexamples:
    /// * A process is paused while another opens its store. It resumes and answers a read from stale memory, because
    ///   the read needs no write.
    /// * Such a process also counts its own suspicion of a node, whose heartbeats the new process in its seat is
    ///   acknowledging.
    assert_with_answers: AssertWithAnswers,
    /// The home seat uses round 0 once per register, and only if it has neither promised nor accepted there.
    ///
    /// Counterexamples:
    /// * The home seat's own acceptor refuses a roster that the seat proposed in round 0. The round looks unused, and
    ///   the same ballot proposes a second roster. Rosters therefore never use round 0.
    /// * A seat that is frozen for compaction refuses its own round-0 proposal, and likewise uses the ballot twice.
    home_once: HomeOnce,
    /// Only the home seat uses round 0.
    home_only: HomeOnly,
    /// After a restart the home seat uses round 0 only once a quorum has fenced off its earlier openings.
    fence_before_round_zero: FenceBeforeRoundZero,
    /// A seat accepts no ballot of round 0 that it has fenced off.
    keep_fences: KeepFences,
    /// A seat accepts Fence, Pause and Bind only from the store that holds the sender's seat in the current roster.
    ///
    /// Counterexamples:
    /// * A restarted store's Fence is delayed until the store has been replaced. It then fences off the first opening
    ///   of the seat's next holder, whose round-0 proposals are ignored for the rest of the epoch.
    /// * A replaced store's Bind has the query number of its successor's pause. A seat freezes without having caught up
    ///   with the successor.
    current_holder_only: CurrentHolderOnly,
    /// A seat confirms a fence only once everything that it accepted from the fenced openings is decided.
    ///
    /// Counterexample: two proposers finish a proposal that the restarted home seat has forgotten. One learns from a
    /// fenced seat that nothing was accepted, the other gets an entry chosen, and the home seat proposes a third in
    /// round 0.
    fence_what_is_decided: FenceWhatIsDecided,
    /// A quorum of empty promises releases a fence only for the generation that the promises were about.
    nothing_by_generation: NothingByGeneration,
    /// The home seat has caught up with the seats that have fenced off its earlier openings.
    ///
    /// Counterexamples:
    /// * A key's lease ends during the catch-up, which moves the key to a later page. The home seat takes the pages so
    ///   far for the whole list, and misses the key.
    /// * The sending seat crashes between two pages, and a key falls back to a page that was already sent.
    /// * A page leaves out keys whose last change is not yet written.
    /// * The list names keys by a short hash. A client picks two keys that collide, and one is never fetched.
    catch_up_with_fence: CatchUpWithFence,
    /// A read finishes the round for an entry that only a minority accepted.
    finish_minority: FinishMinority,
    /// Replies to older queries are ignored.
    match_queries: MatchQueries,
    /// Votes count for one ballot only.
    count_by_ballot: CountByBallot,
    /// Shared votes count for one ballot in one version. Otherwise a late vote for the previous revision, which has
    /// the same ballot, completes a quorum.
    shared_votes_by_proposal: SharedVotesByProposal,
    /// A vote is shared only once it is durable, even with the voter's own seat.
    shared_votes_are_durable: SharedVotesAreDurable,
    /// A shared vote flags ended leases, or a put with an ended session would win.
    shared_votes_have_flags: SharedVotesHaveFlags,
    /// An entry that was adopted in a state transfer is not shared as a vote. A seat that is still in the previous
    /// epoch would count it, although another quorum can start the new epoch without that entry.
    adopted_votes_are_not_shared: AdoptedVotesAreNotShared,
    /// A quorum is computed from the cluster's size, not from the number of connected seats.
    quorum_of_size: QuorumOfSize,
    /// Seats refuse a second process on a copy of a store.
    ///
    /// Counterexample: each copy forms a quorum with a different seat, and one key gets two winners.
    refuse_copies: RefuseCopies,
}
