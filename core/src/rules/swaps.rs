//! The rules of mutable keys: revisions, receipts and tombstones.

super::group::group! { $ swaps:
    /// An acceptor votes for a revision only after it has learned the one before.
    ///
    /// Counterexample: a quorum skips a revision, and so lacks its receipt. That swap's retry is told that it lost.
    learn_before_next_vote: LearnBeforeNextVote,
    /// A read does not return a revision while a vote shows that the next one may be chosen.
    votes_flag_reads: VotesFlagReads,
    /// A read never returns a revision that only a minority accepted.
    finish_minority_revision: FinishMinorityRevision,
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
    /// A store keeps the vacant row of a session's state or an intent until it has learned of the lease's end.
    rows_outlast_their_lease: RowsOutlastTheirLease,
    /// A compaction retires no page with a lease that an entry has. That entry would vanish.
    retire_unused_only: RetireUnusedOnly,
    /// Pages are retired only with a frozen quorum. Otherwise the other seats can still give a lease an entry.
    retire_when_frozen: RetireWhenFrozen,
    /// A missing receipt means a loss only once the revision after the swap's own is chosen.
    receipts_after_next: ReceiptsAfterNext,
    /// A seat can tell the first try of a swap from a retry and from a repeated frame.
    retries_are_marked: RetriesAreMarked,
    /// A swap that may have been proposed has an unknown outcome while the key has not reached the expected version.
    ///
    /// Counterexample: a hedged swap is told that it lost. The key then reaches that version, and the first try wins.
    unknown_before_version: UnknownBeforeVersion,
    /// A swap of a value that may have been proposed has an unknown outcome once its generation is over.
    ///
    /// Counterexample: only one seat learns a swap, and fails. The entry ends, and the retry is told that it lost.
    unknown_after_end: UnknownAfterEnd,
    /// A vote for a revision counts as undecided in fences, pauses and state transfers.
    revision_votes_are_undecided: RevisionVotesAreUndecided,
    /// A seat that catches up compares revisions.
    catch_up_with_revisions: CatchUpWithRevisions,
    /// The announcement of a decision names its revision.
    ///
    /// Counterexample: the home seat uses the same ballot in every revision, so a late announcement passes for that of
    /// the next vote.
    decided_by_revision: DecidedByRevision,
    /// A combined swap competes in the register of its first revision.
    ///
    /// Counterexample: a swap from revision 0 to 3 overwrites a chosen revision 1, so two swaps of revision 0 win.
    registers_by_first_revision: RegistersByFirstRevision,
    /// Only an update that has certainly lost is answered without a read.
    ///
    /// Counterexample: a retry whose first try has won is told that it lost, and the change applies twice.
    hints_follow_a_loss: HintsFollowALoss,
    /// An acceptor that has accepted the end of an entry votes for no revision of it, in any round.
    ///
    /// Counterexample: a seat that has missed an erase votes for a later set. Another finishes that, and its receipt
    /// makes the set succeed although the key stays vacant.
    no_votes_after_an_end: NoVotesAfterAnEnd,
    /// Unless a quorum abstains, a swap whose generation is over has lost only if no seat at all has its receipt.
    ///
    /// Counterexample: one seat has learned an update and returned its value. The update applies again after the erase.
    inquiries_ask_all_seats: InquiriesAskAllSeats,
    /// None of those seats may have restarted since it was sent, because a restart can lose a receipt.
    inquiries_end_with_term: InquiriesEndWithTerm,
    /// An acceptor that replies to an inquiry leaves the swap's generation, so that it can no longer learn the swap.
    ///
    /// Counterexample: the swap is told that it lost. Then a late vote reaches its proposer, which returns the value.
    inquiries_close_the_register: InquiriesCloseTheRegister,
    /// A store that has dropped a vote with a generation does not abstain in an inquiry about it.
    ///
    /// Counterexample: a silent seat has chosen an update with that vote. The update applies again after the erase.
    voters_do_not_abstain: VotersDoNotAbstain,
    /// The home seat's own vote in round 0 is an exception only if no seat has counted it, or can still do so.
    counted_votes_are_votes: CountedVotesAreVotes,
    /// A store abstains only for generations that it has left while it voted in its current epoch.
    ///
    /// Counterexample: a swap was chosen with the vote of a store that has been replaced. Its successor abstains.
    abstentions_end_with_epoch: AbstentionsEndWithEpoch,
    /// The replies to an inquiry no longer count once the seats have changed.
    ///
    /// Counterexample: one of three seats abstains. The cluster shrinks to that seat, whose reply becomes a quorum.
    replies_are_of_one_roster: RepliesAreOfOneRoster,
    /// A put of a mutable entry that was sent goes on to a later generation only if a quorum flags none of its leases.
    ///
    /// Counterexample: the entry is chosen and erased before the put's seat learns that. It is then chosen again.
    puts_inquire_first: PutsInquireFirst,
    /// A put whose latch a compaction has ended may never have been chosen, so it is not reported as erased.
    retired_latches_show_no_win: RetiredLatchesShowNoWin,
    /// Only the first try of a set gets an offer. Otherwise two seats give out the same revisions.
    only_first_tries_carry: OnlyFirstTriesCarry,
    /// An observer reports no loss of a put if an earlier request for it named no generation.
    ///
    /// Counterexample: the entry ends, and the abandoned seat gets the put chosen.
    stray_puts_may_win: StrayPutsMayWin,
    /// An offered revision goes only to a set that was waiting at the offer. The swap may have won before a later one
    /// began.
    passengers_precede_the_swap: PassengersPrecedeTheSwap,
    /// A seat that has not learned the version that a swap expects reads the key before it answers.
    read_when_behind: ReadWhenBehind,
    /// A watcher is notified of each later revision.
    watch_revisions: WatchRevisions,
    /// A seat catches up with a quorum before it lists keys for a watcher that comes from elsewhere.
    sync_before_listing: SyncBeforeListing,
    /// A seat answers Sync only once its votes are decided: the only seat that has learned an entry may be down.
    sync_waits_for_votes: SyncWaitsForVotes,
    /// A report names undecided votes. The only seat that knows of an acknowledged write may be outside the quorum.
    reports_include_votes: ReportsIncludeVotes,
    /// A seat sends no report that omits changes, because the syncing seat may lack exactly those.
    reports_are_complete: ReportsAreComplete,
    /// A later page of a listing needs a sync unless it reaches the same process. Another may lag.
    pages_sync_elsewhere: PagesSyncElsewhere,
    /// Only a tombstone can follow a write-once entry, and only if that is erasable.
    write_once_stays: WriteOnceStays,
    /// A tombstone's lease is ended only after a quorum has durably learned the tombstone.
    ///
    /// Counterexample: only the eraser's seat has the receipt, and fails. Its retry loses, so nobody wins.
    tombstone_before_end: TombstoneBeforeEnd,
    /// A seat that learns a tombstone ends its lease, in case the eraser has failed.
    finish_tombstones: FinishTombstones,
    /// A backup treats a tombstone's lease as ended.
    backups_apply_tombstones: BackupsApplyTombstones,
}
