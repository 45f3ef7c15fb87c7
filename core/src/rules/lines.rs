//! The rules of shared and counting locks.

super::group::group! { $ lines:
    /// A request is in the line before it takes its ticket.
    ///
    /// Counterexample: a rival takes the next ticket and lists the line before the request appears there.
    tickets_follow_entries: TicketsFollowEntries,
    /// A rival that has not published its ticket counts as ahead.
    unknown_tickets_are_ahead: UnknownTicketsAreAhead,
    /// A request lists the line through a quorum, because one seat may have missed a holder.
    lines_need_a_quorum: LinesNeedAQuorum,
    /// A listing serves only the waiters that had their tickets before it began.
    ///
    /// Counterexample: a rival enters the line after a node's listing, and before that node's next waiter.
    listings_follow_tickets: ListingsFollowTickets,
    /// A request respects the limits of those ahead of it, and not only its own.
    lowest_limit_applies: LowestLimitApplies,
    /// A request that has waited is granted only if its entry has lasted, and others may no longer erase it.
    waiters_confirm_their_entry: WaitersConfirmTheirEntry,
    /// A counter is erased only if the floor is above its last ticket, or the next tokens would repeat.
    counters_end_below_floor: CountersEndBelowFloor,
    /// A counter is erased only if its line is empty, or an exclusive request would find the lock free.
    counters_outlast_their_lines: CountersOutlastTheirLines,
}
