//! Mechanisms on which only progress depends. Disabling one shows that a measure of the simulation can fail.

super::group::group! { $ progress:
    /// Requests that wait for a slow seat move to another.
    hedge_at_slow_seats: HedgeAtSlowSeats,
    /// New requests avoid a slow seat.
    skip_slow_seats: SkipSlowSeats,
    /// A seat's silence counts only from its usual round-trip time.
    distant_is_not_slow: DistantIsNotSlow,
    /// A seat that is far from a quorum leaves compactions to a nearer one.
    near_seats_compact: NearSeatsCompact,
    /// A compaction leaves each linked seat the time to vote in the current epoch, and to serve its clients.
    ///
    /// Counterexample: a distant seat learns of the next epoch before it has finished the transfer into this one.
    epochs_outlast_transfers: EpochsOutlastTransfers,
    /// A seat repeats its scans, its sync and a backup's drain as soon as it or another seat votes in a new epoch.
    ///
    /// Counterexample: each repeat at a tick meets a sealed seat, because compactions start at ticks too.
    new_voters_are_asked_again: NewVotersAreAskedAgain,
    /// A seat leaves a vacant key to another seat that has announced an older request.
    seats_take_turns: SeatsTakeTurns,
    /// Compactions retire pages of ended leases and earlier rosters. Otherwise stores grow under steady load.
    compactions_retire: CompactionsRetire,
    /// Timeouts and backoff last at least a few times as long as a quorum currently takes to reply.
    ///
    /// Counterexample: syncs take a second, and three seats outbid one another for ever to finish one swap.
    timeouts_follow_pace: TimeoutsFollowPace,
    /// A clock's reading counts even if the query has been repeated since.
    late_clock_replies_count: LateClockRepliesCount,
    /// A seat confirms a suspicion even if only the querying seat has a quorum.
    any_voter_confirms: AnyVoterConfirms,
}
