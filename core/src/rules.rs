//! The safety rules, some with counterexamples that show why they are needed.
//!
//! Mutation tests disable one rule at a time, with the feature `broken-rules`, and check that a test then fails. In any
//! other build each rule is the constant `true`.

mod switch;

#[cfg_attr(not(feature = "broken-rules"), allow(unreachable_pub))]
pub use switch::Rules;
use switch::rules;

rules! {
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
    /// A seat replies only to queries of its own epoch.
    epochs_match: EpochsMatch,
    /// Replies to the queries of an epoch are ignored in the next one.
    queries_end_with_epoch: QueriesEndWithEpoch,
    /// A seat that has learned the next roster does not vote until its state transfer is complete.
    ///
    /// Counterexample: a seat promises a ballot of the next epoch before its state transfer is complete. An entry that
    /// it adopts afterwards passes for a vote of its own.
    sealed_seats_are_silent: SealedSeatsAreSilent,
    /// A seat sends its state only once its seal is durable.
    seal_before_state: SealBeforeState,
    /// A seat votes in a new epoch only once its store has durably recorded that epoch.
    ///
    /// Counterexample: a process whose store was opened by another counts itself as sealed before that is durable. The
    /// other process still votes in the old epoch, and two entries are chosen for one key.
    seal_before_take_over: SealBeforeTakeOver,
    /// A seat votes in a new epoch only once it knows what a quorum of the previous epoch has accepted.
    take_over_from_quorum: TakeOverFromQuorum,
    /// A state transfer includes entries that are accepted but not known to be chosen.
    take_over_undecided: TakeOverUndecided,
    /// A state transfer includes catching up with its source stores.
    take_over_learned: TakeOverLearned,
    /// A state transfer counts only source stores that have learned the same roster.
    take_over_from_sealed: TakeOverFromSealed,
    /// One store that votes in an epoch can replace a sealed quorum of the previous epoch as the source.
    take_over_from_voter: TakeOverFromVoter,
    /// A state transfer is sent one part at a time, so that it fits in every queue.
    pull_state_in_pages: PullStateInPages,
    /// A seat counts its own vote in an epoch only once the write for that epoch is durable.
    own_state_by_epoch: OwnStateByEpoch,
    /// A read does not count an entry adopted in a state transfer as a vote.
    taken_over_is_no_vote: TakenOverIsNoVote,
    /// A heartbeat counts once a quorum of one roster has acknowledged it.
    ///
    /// Counterexample: an observer counts two seats of different rosters as a quorum, and keeps a lock that another
    /// node has acquired.
    heartbeats_of_one_roster: HeartbeatsOfOneRoster,
    /// A seat measures missed heartbeats only from when it began to vote in its epoch.
    grace_from_take_over: GraceFromTakeOver,
    /// The decision about an empty seat holds for the epoch in which it was made.
    fill_seats_by_epoch: FillSeatsByEpoch,
    /// A seat accepts a roster only while a quorum of it is linked and has caught up.
    roster_needs_quorum: RosterNeedsQuorum,
    /// A store is sent the rosters that it has missed before it is refused.
    rosters_before_refusals: RostersBeforeRefusals,
    /// A node that meets a seat of another cluster stops announcing the addresses of absent seats.
    rivals_void_addresses: RivalsVoidAddresses,
    /// A backup is copied while a quorum is paused.
    pause_for_backup: PauseForBackup,
    /// A backup has no change from after its pause, however late it is read.
    backups_omit_later_changes: BackupsOmitLaterChanges,
    /// TTL sessions are renewed during a pause.
    renewals_pass_pauses: RenewalsPassPauses,
    /// Seats keep acknowledging heartbeats while the epoch changes, if the stores stay the same.
    heartbeats_bridge_epochs: HeartbeatsBridgeEpochs,
    /// A floor needs a frozen quorum, or other seats could choose an entry that it voids.
    compaction_needs_quorum: CompactionNeedsQuorum,
    /// A frozen seat does not adopt a roster that too few stores are left for.
    frozen_seats_skip_lost_rosters: FrozenSeatsSkipLostRosters,
    /// A seat that is frozen for compaction accepts nothing in its epoch but renewals and the next roster.
    bound_seats_are_silent: BoundSeatsAreSilent,
    /// A frozen seat stays frozen across a restart.
    persist_bound: PersistBound,
    /// State below the floor is ignored, unless it is an entry known to be in force.
    ///
    /// Counterexamples:
    /// * A seat that has not learned the floor reports a key in generation 1, and the others follow it below the
    ///   floor.
    /// * A spare that was away during the compaction brings back an erased key.
    raise_to_floor: RaiseToFloor,
    /// An entry in force stays below the floor, with its token.
    keep_entries_in_force: KeepEntriesInForce,
    /// The floor of an epoch is the highest that any roster up to it has named.
    ///
    /// Counterexample: `replace` proposes a roster that names no floor, and fencing tokens fall.
    floor_never_falls: FloorNeverFalls,
    /// A key's row is deleted only if the key is vacant at the floor.
    ///
    /// Counterexample: a key that no store remembers restarts in a new generation. A store that missed its last entry
    /// takes that for the following generation, and two entries are in force.
    forget_at_floor: ForgetAtFloor,
    /// A change number is never reused, even after its row is deleted.
    ///
    /// Counterexample: the row with the highest change number is deleted. After a restart another change gets that
    /// number, and seats that have already seen it never fetch the change.
    numbers_go_on: NumbersGoOn,
    /// The bit of an ended lease is written by the batch that removes the row of its end.
    ///
    /// Counterexample: only one store has accepted an entry, and the others forget that its lease has ended. The entry
    /// is later chosen, and appears to be in force.
    persist_ends: PersistEnds,
    /// A seat that catches up also learns which leases have ended.
    ///
    /// Counterexample: two seats are asked for the same page of ended leases, and the older reply counts for both. An
    /// erased key returns once the other seat is gone. A page therefore travels with the list that names it.
    catch_up_with_ends: CatchUpWithEnds,
    /// A peer is addressed in the newest version that both sides support.
    speak_common_version: SpeakCommonVersion,
    /// A release that does not support floors gets no seat in a cluster that has one.
    floor_needs_version: FloorNeedsVersion,
    /// A store's format rises with the first floor, so that older releases refuse it.
    format_follows_floor: FormatFollowsFloor,
    /// A store of a newer format is refused.
    refuse_newer_stores: RefuseNewerStores,
    /// A read finishes the round for an entry that only a minority accepted.
    finish_minority: FinishMinority,
    /// Replies to older queries are ignored.
    match_queries: MatchQueries,
    /// Votes count for one ballot only.
    count_by_ballot: CountByBallot,
    /// A quorum is computed from the cluster's size, not from the number of connected seats.
    quorum_of_size: QuorumOfSize,
    /// Only one store counts for each seat, also during bootstrap.
    one_store_a_seat: OneStoreASeat,
    /// A store votes in one bootstrapped cluster only, and not before it has learned in which.
    ///
    /// Counterexamples:
    /// * A peer sends Hello before any bootstrap and then joins another cluster. Its votes there are counted here.
    /// * An observer is linked to seats of two clusters of one name, and gets answers from each in turn.
    one_bootstrap: OneBootstrap,
    /// A store that has met a seat of an existing cluster takes no part in the bootstrap of another.
    ///
    /// Counterexample: two wiped seats of five are configured for a size of three, and bootstrap a second cluster
    /// before the rosters of the first arrive.
    no_bootstrap_after_meeting: NoBootstrapAfterMeeting,
    /// A store that may not propose a new cluster still finishes the bootstrap that it has met or voted for.
    ///
    /// Counterexample: only seat 1 learns the decision, and dies after its Hello. The other two wait for ever.
    finish_bootstrap: FinishBootstrap,
    /// A store votes durably for its bootstrap before sending it, and never proposes another.
    ///
    /// Counterexample: two joiners choose seat 1's value. It restarts, and proposes another to two other joiners.
    one_bootstrap_per_founder: OneBootstrapPerFounder,
    /// Two new stores that claim one seat use different ballots, also after they were outbid.
    ///
    /// Counterexample: seat 1 has promised round r, and rejects two stores that claim seat 2. Both continue with round
    /// r + 1. Seat 1 promises that ballot to both and accepts both values, so each store bootstraps its own cluster.
    distinct_bootstrap_ballots: DistinctBootstrapBallots,
    /// Messages for an older generation are answered Stale.
    stale_generations: StaleGenerations,
    /// A put checks whether a leased entry has ended before it returns it.
    put_checks_flags: PutChecksFlags,
    /// A get checks whether a leased entry has ended before it returns it.
    get_checks_flags: GetChecksFlags,
    /// Flags count only from acceptors that knew the entry or were asked by name after it was chosen.
    ///
    /// Counterexample: a lease has ended, but the reader's quorum has only acceptors that missed the end or do not hold
    /// the entry. None of them reports a flag.
    flags_from_knowers: FlagsFromKnowers,
    /// An end counts as soon as it is accepted, not only when it is learned.
    ///
    /// Counterexample: two of three acceptors have accepted the end of a lease, so it is chosen. Neither has learned
    /// that yet, so a reader's quorum reports no flag and the ended entry is returned.
    flag_when_accepted: FlagWhenAccepted,
    /// A get that has finished an end reads the next generation.
    ///
    /// Counterexample: a get finishes an end and reports the key absent, although another node has already put the next
    /// generation.
    read_after_end: ReadAfterEnd,
    /// A put does not overlook its own success.
    ///
    /// Counterexample: a put's entry is chosen, seen by others, and ends. The put then returns its successor as if it
    /// had lost.
    own_leases_first: OwnLeasesFirst,
    /// An observer accepts only the response to its latest request.
    ///
    /// Counterexample: the response to an observer's earlier request is taken for the response to a later one.
    match_requests: MatchRequests,
    /// A put on another node's behalf happens in one generation only.
    ///
    /// Counterexamples:
    /// * A forwarded or retried copy of a put is chosen in a later generation, after the caller was told that it lost.
    /// * A put names the floor as its generation while another entry is in force below it. The caller is told of that
    ///   entry, and the put is chosen later.
    bind_to_generation: BindToGeneration,
    /// A put reports success only if its entry, with its leases, was in force when a quorum accepted it.
    win_must_be_in_force: WinMustBeInForce,
    /// A generation is opened only once the end of the previous one is decided.
    finish_ends: FinishEnds,
    /// A session ends only when a quorum suspects its node.
    suspicion_of_quorum: SuspicionOfQuorum,
    /// A suspicion expires after a short time, and the querying seat must still suspect the node itself.
    ///
    /// Counterexample: a suspicion query ends sessions that were opened after it was sent.
    suspicion_is_fresh: SuspicionIsFresh,
    /// A node whose heartbeat another seat relays is not suspected.
    relayed_heartbeats: RelayedHeartbeats,
    /// A node's later boot ends the sessions of the earlier ones.
    later_boot_ends: LaterBootEnds,
    /// A seat that accepts an entry whose owner has left has its session ended.
    check_owner_of_accepted: CheckOwnerOfAccepted,
    /// A seat that has just started, or was paused, measures missed heartbeats only from then on.
    ///
    /// Counterexample: a seat confirms a suspicion before it has listened for long enough to receive a heartbeat.
    grace_from_quorum: GraceFromQuorum,
    /// An end that a node proposes for itself does not depend on a client's request, which may be cancelled.
    own_ends_are_separate: OwnEndsAreSeparate,
    /// A lock's holder loses it permanently when its session is suspended.
    suspended_is_final: SuspendedIsFinal,
    /// An erase ends the latch that it first saw, even when it is retried.
    ///
    /// Counterexample: an erase succeeds but its response is lost. Another node puts the key, and the retry erases that
    /// entry.
    erase_what_was_seen: EraseWhatWasSeen,
    /// A heartbeat's age is measured from when it was sent, not from when it was acknowledged.
    heartbeats_from_sending: HeartbeatsFromSending,
    /// A seat's new announcement ends the backoff of the nodes that dial it.
    redial_announced: RedialAnnounced,
    /// It also closes the links to that seat's previous run.
    close_restarted: CloseRestarted,
    /// An owner sends a heartbeat whenever it gains or loses a link to a seat.
    heartbeats_follow_links: HeartbeatsFollowLinks,
    /// Heartbeats are relayed to a seat until it acknowledges one directly.
    relay_until_direct: RelayUntilDirect,
    /// With the default session times, heartbeats count for longer while a quorum is slow.
    heartbeats_are_extended: HeartbeatsAreExtended,
    /// A seat counts no silence during an extension that it has granted.
    extensions_delay_suspicion: ExtensionsDelaySuspicion,
    /// After a restart or a reconfiguration, a seat waits for every extension that may have been granted before.
    extensions_are_inherited: ExtensionsAreInherited,
    /// When a link times out, its peer's silence counts from the last frame.
    silence_from_last_frame: SilenceFromLastFrame,
    /// Silence never counts from before a relayed heartbeat, on whose acknowledgement the owner may rely.
    latest_contact_counts: LatestContactCounts,
    /// An unconfirmed suspicion query is sent again at each check.
    resend_suspicion_queries: ResendSuspicionQueries,
    /// A seat confirms a suspicion even if only the querying seat has a quorum.
    any_voter_confirms: AnyVoterConfirms,
    /// Only a limited number of pauses of a seat restart one silence.
    starved_seats_suspect: StarvedSeatsSuspect,
    /// A clock's reading counts even if the query has been repeated since.
    late_clock_replies_count: LateClockRepliesCount,
    /// Timeouts and backoff last at least a few times as long as a quorum currently takes to reply.
    ///
    /// Counterexample: syncs take a second, and three seats outbid one another for ever to finish one swap.
    timeouts_follow_pace: TimeoutsFollowPace,
    /// A link's timeout grows if it expires before the Hello, or while the whole cluster is slow.
    link_timeouts_grow: LinkTimeoutsGrow,
    /// An acceptor votes for a revision only after it has learned the one before.
    ///
    /// Counterexample: a quorum skips a revision, and so lacks its receipt. That swap's retry is told that it lost.
    learn_before_next_vote: LearnBeforeNextVote,
    /// A read does not return a revision while a vote shows that the next one may be chosen.
    votes_flag_reads: VotesFlagReads,
    /// A read never returns a revision that only a minority accepted.
    finish_minority_revision: FinishMinorityRevision,
    /// Any revision that was chosen after a request arrived can answer it, so that a busy key does not starve reads.
    later_revisions_answer: LaterRevisionsAnswer,
    /// A lease check counts only acceptors that held the revision, or were asked after it was chosen.
    ///
    /// Counterexample: one acceptor replies, the lease ends, and a later swap is chosen. A second acceptor, which
    /// missed the end, reports that swap, and the read returns a value that was never in force.
    leases_by_revision: LeasesByRevision,
    /// A swap reports success only if a quorum saw no ended lease.
    swap_must_be_in_force: SwapMustBeInForce,
    /// A swap, and every copy of it, is proposed for one revision only.
    bind_to_revision: BindToRevision,
    /// The home seat uses round 0 once per revision, and only if it has neither promised nor accepted there.
    home_once_per_revision: HomeOncePerRevision,
    /// Learning a revision sets the receipt of its swap.
    keep_receipts: KeepReceipts,
    /// A receipt replaces only those of earlier swaps in its lane.
    ///
    /// Counterexample: a client gives up on a swap, and its next one wins. Then the first wins too, at another key, and
    /// the retry of the second is told that it lost.
    receipts_only_rise: ReceiptsOnlyRise,
    /// Catching up transfers receipts, because it skips replaced revisions.
    catch_up_with_receipts: CatchUpWithReceipts,
    /// Dropping a receipt raises its key's horizon, so that a retry is not told that it lost.
    receipts_leave_a_horizon: ReceiptsLeaveAHorizon,
    /// Catching up transfers horizons.
    catch_up_with_horizons: CatchUpWithHorizons,
    /// Dropping the horizon of a compacted key raises the one for all such keys.
    compacted_keys_share_a_horizon: CompactedKeysShareAHorizon,
    /// A store that drops receipts has a newer format, and refuses seats that would ignore its horizons.
    horizons_need_version: HorizonsNeedVersion,
    /// A store keeps the vacant row of a session's state or an intent until it has learned of the lease's end.
    rows_outlast_their_lease: RowsOutlastTheirLease,
    /// A missing receipt means a loss only once the revision after the swap's own is chosen.
    receipts_after_next: ReceiptsAfterNext,
    /// A seat can tell the first try of a swap from a retry and from a repeated frame.
    retries_are_marked: RetriesAreMarked,
    /// A hedged swap of a future version returns to the seats that it left. Otherwise a brief delay makes it time out.
    recall_hedged_swaps: RecallHedgedSwaps,
    /// A vote for a revision counts as undecided in fences, pauses and state transfers.
    revision_votes_are_undecided: RevisionVotesAreUndecided,
    /// A seat that catches up compares revisions.
    catch_up_with_revisions: CatchUpWithRevisions,
    /// The announcement of a decision names its revision.
    ///
    /// Counterexample: the home seat uses the same ballot in every revision, so a late announcement passes for that of
    /// the next vote.
    decided_by_revision: DecidedByRevision,
    /// A seat that has not learned the version that a swap expects reads the key before it answers.
    read_when_behind: ReadWhenBehind,
    /// A watcher is notified of each later revision.
    watch_revisions: WatchRevisions,
    /// A seat catches up with a quorum before it lists keys for a watcher that comes from elsewhere.
    sync_before_listing: SyncBeforeListing,
    /// A seat answers Sync only once its votes are decided: the only seat that has learned an entry may be down.
    sync_waits_for_votes: SyncWaitsForVotes,
    /// Only a tombstone can follow a write-once entry, and only if that is erasable.
    write_once_stays: WriteOnceStays,
    /// A store that has enabled swaps refuses seats whose release does not support them.
    swaps_need_version: SwapsNeedVersion,
    /// Only a seat that was last seen with an older release blocks swaps. One that was never seen does not.
    unknown_seats_are_current: UnknownSeatsAreCurrent,
    /// Seats tell each other about older ones, so that one broken link does not lock such a seat out.
    share_older_seats: ShareOlderSeats,
    /// A store's format rises when it enables swaps, so that it remembers this and older releases refuse it.
    format_follows_swaps: FormatFollowsSwaps,
    /// A tombstone's lease is ended only after a quorum has durably learned the tombstone.
    ///
    /// Counterexample: only the eraser's seat has the receipt, and fails. Its retry loses, so nobody wins.
    tombstone_before_end: TombstoneBeforeEnd,
    /// A seat that learns a tombstone ends its lease, in case the eraser has failed.
    finish_tombstones: FinishTombstones,
    /// A backup treats a tombstone's lease as ended.
    backups_apply_tombstones: BackupsApplyTombstones,
    /// The failure detector leaves TTL sessions alone.
    ttl_sessions_are_not_suspected: TtlSessionsAreNotSuspected,
    /// Renewals of TTL sessions leave no receipts.
    renewals_without_receipts: RenewalsWithoutReceipts,
    /// A TTL session expires through a swap, which competes with its renewal for one register.
    ///
    /// Counterexample: a seat that has missed a renewal ends the session, while its client relies on it.
    expire_by_swap: ExpireBySwap,
    /// Time in which a seat was paused or had no quorum does not count towards a TTL.
    restart_ttl_timers: RestartTtlTimers,
    /// A holder counts its TTL from when it sent the renewal, not from the reply.
    ttl_from_sending: TtlFromSending,
    /// A renewal that finds its session gone fails for good.
    gone_sessions_stay_gone: GoneSessionsStayGone,
    /// A node renews a TTL session for as long as it holds or waits for anything with it.
    renew_while_waiting: RenewWhileWaiting,
    /// A node renews a waiting client's session only while that holds nothing. The client may be frozen.
    holders_renew_themselves: HoldersRenewThemselves,
    /// A TTL session that the cluster does not have, as after a restore, gets no keys and no state that can be renewed.
    unknown_sessions_are_gone: UnknownSessionsAreGone,
    /// No claim is attached to a session that has been suspended. An old proposal to end it could win at any time.
    claims_avoid_late_ends: ClaimsAvoidLateEnds,
    /// Releasing a shared request at the gate ends the request. If only the gate ended, it would still take a place.
    releases_end_whole_claims: ReleasesEndWholeClaims,
    /// Releasing the claim that opened a TTL session does not end the session while that has further claims.
    releases_keep_other_claims: ReleasesKeepOtherClaims,
    /// A further claim renews such a session after its intent, so that a release that has missed it cannot close it.
    further_claims_renew: FurtherClaimsRenew,
    /// A request within a TTL session puts an intent first. Otherwise its put could be chosen after a release.
    requests_announce_intents: RequestsAnnounceIntents,
    /// A scan of a session's keys needs a quorum, because one seat may have missed some.
    scans_ask_a_quorum: ScansAskAQuorum,
    /// A scan counts only replies of the current epoch.
    scans_of_one_epoch: ScansOfOneEpoch,
    /// A scan is refused while a seat without scans votes.
    scans_need_version: ScansNeedVersion,
    /// Requests that wait for a slow seat move to another.
    hedge_at_slow_seats: HedgeAtSlowSeats,
    /// New requests avoid a slow seat.
    skip_slow_seats: SkipSlowSeats,
    /// A silent seat is slow only if a quorum has answered, so that general overload causes no hedging.
    slow_needs_witnesses: SlowNeedsWitnesses,
    /// A seat's silence counts only from its usual round-trip time.
    distant_is_not_slow: DistantIsNotSlow,
    /// A seat is not slow while the messages ahead of the probe make progress.
    busy_is_not_slow: BusyIsNotSlow,
    /// No seat counts as slow or isolated just after the probing node, or a whole quorum, was delayed.
    overload_is_not_slow: OverloadIsNotSlow,
    /// A pause of the probing node uses up only one step of a silent seat's grace period.
    own_pause_is_one_step: OwnPauseIsOneStep,
    /// A seat stays slow for a minimum time, which limits how often requests are hedged.
    slow_seats_stay_slow: SlowSeatsStaySlow,
    /// An observer's probe makes the seats probe too, so that they do not forward its request to the slow seat.
    seats_probe_with_observers: SeatsProbeWithObservers,
    /// A seat that cannot reach a quorum notifies the peers that can still reach it.
    report_isolation: ReportIsolation,
    /// So does a seat whose only quorum answers pings but has a hung disk.
    report_stalled_quorum: ReportStalledQuorum,
    /// Calls of any age leave a seat that stays without a quorum, and prefer even a slow seat to it.
    leave_stranded_seats: LeaveStrandedSeats,
    /// Calls that have timed out together are not retried together again.
    retries_are_spread: RetriesAreSpread,
    /// A node limits how many overdue calls it sends to seats at once.
    retries_have_a_window: RetriesHaveAWindow,
    /// A seat with a quorum executes the calls that it forwarded before it could vote, if others do not answer them.
    voters_take_calls_back: VotersTakeCallsBack,
    /// A seat that refuses a write that it has taken back reports an unknown outcome.
    taken_calls_may_have_won: TakenCallsMayHaveWon,
    /// `StoreFull` is reported only if no copy of the write can take effect.
    full_means_no_effect: FullMeansNoEffect,
    /// A put that exceeds the quota reads its key first, because an earlier try may have won.
    read_before_refusing: ReadBeforeRefusing,
    /// A call is hedged at most once for each other seat.
    hedges_are_limited: HedgesAreLimited,
    /// A put that has been waiting in a queue is not hedged.
    waiters_keep_their_place: WaitersKeepTheirPlace,
    /// After a quorum's inconclusive replies, the other acceptors get only a short time.
    no_wait_for_stragglers: NoWaitForStragglers,
    /// A home seat passes a rival's decision on to the seats that have forwarded entries to it.
    home_relays_decisions: HomeRelaysDecisions,
    /// A revision that a slow seat has proposed is finished without reading it first.
    finish_for_slow_seats: FinishForSlowSeats,
    /// An isolated seat gives an observer time to cancel its request before it starts a ballot.
    isolated_seats_wait: IsolatedSeatsWait,
    /// After both phases, the votes for a revision answer observers' gets and losing swaps.
    votes_replace_a_read: VotesReplaceARead,
    /// Votes answer only the requests that arrived before the Accept was sent.
    votes_follow_the_request: VotesFollowTheRequest,
    /// An outbid proposer waits until its rival's Accept can have arrived.
    rivals_get_a_round_trip: RivalsGetARoundTrip,
    /// A restore from several stores takes the latest revision.
    restore_latest_revision: RestoreLatestRevision,
    /// A restore moves revisions ahead, so that no version from after the backup matches a new value.
    restore_skips_revisions: RestoreSkipsRevisions,
}
