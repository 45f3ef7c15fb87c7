//! The rules of bootstrap, reconfiguration, compaction, backups and upgrades.

super::group::group! { $ epochs:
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
    /// A backup is copied while a quorum is paused.
    pause_for_backup: PauseForBackup,
    /// A backup has no change from after its pause, however late it is read.
    backups_omit_later_changes: BackupsOmitLaterChanges,
    /// A backup has each key with a TTL, and the state of its session. Without this, a seat is like one of 0.1.2.
    backups_keep_ttl_keys: BackupsKeepTtlKeys,
    /// A drain waits for a vote that changes a TTL, which may have been acknowledged by a seat that has failed since.
    drains_await_ttl_changes: DrainsAwaitTtlChanges,
    /// If the stores change, a seat acknowledges heartbeats for its old epoch only briefly.
    ///
    /// Counterexample: it and the removed store keep an owner's lock alive, while the other two seats end its session.
    overlaps_are_brief: OverlapsAreBrief,
    /// Sealed seats that acknowledge a heartbeat for the next epoch must meet every quorum of the old one too.
    ///
    /// Counterexample: five seats shrink to three. Two are sealed, and the three others end the session.
    sealed_seats_need_both_quorums: SealedSeatsNeedBothQuorums,
    /// A floor needs a frozen quorum, or other seats could choose an entry that it voids.
    compaction_needs_quorum: CompactionNeedsQuorum,
    /// A seat freezes, or pauses for a backup, only once its votes and proposals are decided.
    ///
    /// Counterexample: the only seat that has learned an acknowledged put fails. The floor voids the other vote for it.
    drain_before_freeze: DrainBeforeFreeze,
    /// The coordinator of a pause catches up with its quorum, and each seat with the coordinator before it freezes.
    ///
    /// Counterexample: one frozen seat has learned an acknowledged put, and fails. The other starts the next epoch with
    /// a seat that has only a vote for it, which the floor voids.
    catch_up_before_freeze: CatchUpBeforeFreeze,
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
    /// An older store gets the current format with its first change, so that releases that would misread it refuse it.
    format_follows_changes: FormatFollowsChanges,
    /// A store of a newer format is refused.
    refuse_newer_stores: RefuseNewerStores,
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
    /// A restore from several stores takes the latest revision.
    restore_latest_revision: RestoreLatestRevision,
    /// A restore moves revisions ahead, so that no version from after the backup matches a new value.
    restore_skips_revisions: RestoreSkipsRevisions,
}
