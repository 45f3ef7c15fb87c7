//! The rules of what a request may be told after a retry or a refusal.

super::group::group! { $ requests:
    /// A seat that refuses a write that it has taken back reports an unknown outcome.
    taken_calls_may_have_won: TakenCallsMayHaveWon,
    /// `StoreFull` is reported only if no copy of the write can take effect.
    full_means_no_effect: FullMeansNoEffect,
    /// A put that exceeds the quota reads its key first, because an earlier try may have won.
    read_before_refusing: ReadBeforeRefusing,
    /// Votes show a loss only to the swaps that arrived before the Accept was sent.
    ///
    /// Counterexample: the next revision is chosen meanwhile, and a later swap is told of the one before.
    votes_follow_the_request: VotesFollowTheRequest,
}
