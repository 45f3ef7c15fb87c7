//! The rules of generations, leases, sessions and locks.

super::group::group! { $ leases:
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
    /// A get reports the vacancy between two generations only if a quorum was in the first after the get arrived.
    vacancy_follows_the_get: VacancyFollowsTheGet,
    /// A put does not overlook its own success.
    ///
    /// Counterexample: a put's entry is chosen, seen by others, and ends. The put then returns its successor as if it
    /// had lost.
    own_leases_first: OwnLeasesFirst,
    /// An observer tells the responses to the tries of a call apart.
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
    /// Unless its store is exclusive, a seat acknowledges a heartbeat only after a batch.
    ///
    /// Counterexample: a replaced process goes on acknowledging an owner that its successor suspects.
    acks_detect_takeovers: AcksDetectTakeovers,
    /// A seat opens no session before its boot is durable.
    ///
    /// Counterexample: it crashes, and the next boot has the same number, so two sessions have one ID.
    sessions_wait_for_boot: SessionsWaitForBoot,
    /// A seat that acknowledges at once grants an extension only if the episode's entry is durable.
    ///
    /// Counterexample: the seats restart, inherit nothing, and end a session whose owner still relies on a heartbeat.
    grants_are_durable: GrantsAreDurable,
    /// An owner uses the shortest `suspend_after` that any seat has last reported, not only those of its quorum.
    ///
    /// Counterexample: one seat has a short time. The owner is cut off, and a second seat restarts with that time from
    /// a store that has no record of its grace. The two end the session while the owner still relies on it.
    owners_use_shortest_time: OwnersUseShortestTime,
    /// A seat that restarts with a shorter grace first waits for the one that it had.
    ///
    /// Counterexample: an owner is cut off, a quorum restarts with short times, and ends the session before the owner
    /// has given up.
    grace_survives_restarts: GraceSurvivesRestarts,
    /// A seat that begins to vote with other stores first waits for the longest grace that any store has announced.
    ///
    /// Counterexample: an owner is cut off, and a cluster of one seat grows by two that have short times.
    grace_is_inherited: GraceIsInherited,
    /// A seat counts no silence during an extension that it has granted.
    extensions_delay_suspicion: ExtensionsDelaySuspicion,
    /// After a restart or a reconfiguration, a seat waits for every extension that may have been granted before.
    extensions_are_inherited: ExtensionsAreInherited,
    /// An owner ends an episode of extended heartbeats only once the last of them has run out.
    ///
    /// Counterexample: the seats restart, inherit nothing, and end a session whose owner still relies on a heartbeat.
    episodes_outlast_heartbeats: EpisodesOutlastHeartbeats,
    /// A seat grants an extension only if it has learned the entry of the heartbeat's own episode.
    ///
    /// Counterexample: the end of an episode is delayed. The seats grant the next one, the end arrives, and they
    /// restart.
    grants_match_the_episode: GrantsMatchTheEpisode,
    /// Silence never counts from before a relayed heartbeat, on whose acknowledgement the owner may rely.
    latest_contact_counts: LatestContactCounts,
    /// A duration counts from the latest clock of a quorum.
    ///
    /// Counterexample: a seat whose clock is an hour behind puts a key for 30 minutes, which the others expire at once.
    durations_count_from_quorum: DurationsCountFromQuorum,
    /// A write reports a win only if the seats' clocks had not reached its deadline when it was chosen.
    ///
    /// Counterexample: a put waits through an outage, in which a rival's entry with the same deadline wins and expires.
    wins_precede_deadlines: WinsPrecedeDeadlines,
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
    /// A timer from the store or from another seat applies only to the revision for which it was started.
    ///
    /// Counterexample: a seat that has missed a renewal passes on its timer, and the session expires by the old time.
    timers_match_revisions: TimersMatchRevisions,
    /// A holder counts its TTL from when it sent the renewal, not from the reply.
    ttl_from_sending: TtlFromSending,
    /// A renewal that loses relies on a rival's only if that was chosen after it began.
    adopt_later_renewals_only: AdoptLaterRenewalsOnly,
    /// A renewal that finds its session gone fails for good.
    gone_sessions_stay_gone: GoneSessionsStayGone,
    /// A node renews a TTL session for as long as it holds or waits for anything with it.
    renew_while_waiting: RenewWhileWaiting,
    /// A lock is not granted in a session that was suspended while it waited.
    check_before_grant: CheckBeforeGrant,
    /// Requests share a renewal for only half of the seats' margin. The rest covers clock drift.
    shared_renewals_keep_a_margin: SharedRenewalsKeepAMargin,
    /// A node renews a waiting client's session only while that holds nothing. The client may be frozen.
    holders_renew_themselves: HoldersRenewThemselves,
    /// A named request is granted only with a renewal, because its client relies on it for a TTL from when it was sent.
    named_requests_renew: NamedRequestsRenew,
    /// A request or release is refused if its name holds another claim, which would end with it.
    names_hold_one_claim: NamesHoldOneClaim,
    /// A TTL session that the cluster does not have, as after a restore, gets no keys and no state that can be renewed.
    unknown_sessions_are_gone: UnknownSessionsAreGone,
    /// No claim is attached to a session that has been suspended. An old proposal to end it could win at any time.
    claims_avoid_late_ends: ClaimsAvoidLateEnds,
    /// Releasing a reader in a lock's gate ends its request. If only the gate ended, it would still take a place.
    releases_end_whole_claims: ReleasesEndWholeClaims,
    /// A thief ends only the request of a client that was not a holder. Its session may hold other claims.
    thieves_spare_waiters: ThievesSpareWaiters,
    /// A remote client whose request a thief ends is either not granted the claim, or loses its session.
    remote_holders_learn_of_theft: RemoteHoldersLearnOfTheft,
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
}
