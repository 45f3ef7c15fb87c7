//! The rules of requests: hedging, retries and admission.

super::group::group! { $ routing:
    /// Requests that wait for a slow seat move to another.
    hedge_at_slow_seats: HedgeAtSlowSeats,
    /// New requests avoid a slow seat.
    skip_slow_seats: SkipSlowSeats,
    /// Acceptors also send their votes to a distant seat that has forwarded the entry.
    share_distant_votes: ShareDistantVotes,
    /// Requests avoid a seat that is much further away than the others.
    avoid_detours: AvoidDetours,
    /// A seat that is far from a quorum leaves compactions to a nearer one.
    near_seats_compact: NearSeatsCompact,
    /// A pause does not wait for a distant seat to announce its decisions.
    pauses_finish_distant_votes: PausesFinishDistantVotes,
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
    /// The timeout of a forwarded call grows only with the time for which this process has run.
    sleep_lengthens_no_timeout: SleepLengthensNoTimeout,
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
    /// A seat leaves a vacant key to another seat that has announced an older request.
    seats_take_turns: SeatsTakeTurns,
    /// It does so only for a few round trips, because the withdrawal of an announcement can be lost.
    lock_turns_expire: LockTurnsExpire,
    /// After a quorum's inconclusive replies, the other acceptors get only a short time.
    no_wait_for_stragglers: NoWaitForStragglers,
    /// A home seat passes a rival's decision on to the seats that have forwarded entries to it.
    home_relays_decisions: HomeRelaysDecisions,
    /// A revision that a slow seat has proposed is finished without reading it first.
    finish_for_slow_seats: FinishForSlowSeats,
    /// An isolated seat gives an observer time to cancel its request before it starts a ballot.
    isolated_seats_wait: IsolatedSeatsWait,
    /// Votes show a loss only to the swaps that arrived before the Accept was sent.
    ///
    /// Counterexample: the next revision is chosen meanwhile, and a later swap is told of the one before.
    votes_follow_the_request: VotesFollowTheRequest,
    /// An outbid proposer waits until its rival's Accept can have arrived.
    rivals_get_a_round_trip: RivalsGetARoundTrip,
}
