//! Mutation tests for the rules that handles and restores enforce: without each, one of the other tests fails.

use paxoskv_core::{Rule, Rules};

use crate::expiry::{deadlines, ttl};
use crate::seats::restore;

#[test]
fn ttl_from_sending() {
    assert!(
        Rules::without(Rule::TtlFromSending)
            .fail(ttl::the_holder_counts_the_ttl_from_when_it_sent_the_renewal)
    );
}

#[test]
fn adopt_later_renewals_only() {
    assert!(
        Rules::without(Rule::AdoptLaterRenewalsOnly).fail(ttl::a_holder_does_not_rely_on_an_earlier_renewal)
    );
}

#[test]
fn gone_sessions_stay_gone() {
    assert!(Rules::without(Rule::GoneSessionsStayGone).fail(ttl::a_renewal_does_not_revive_an_ended_session));
}

#[test]
fn renew_while_waiting() {
    assert!(
        Rules::without(Rule::RenewWhileWaiting)
            .fail(ttl::holders_and_waiters_are_renewed_and_survive_a_pause)
    );
}

#[test]
fn wins_precede_deadlines() {
    assert!(
        Rules::without(Rule::WinsPrecedeDeadlines)
            .fail(deadlines::a_put_that_waits_through_an_outage_does_not_win_an_expired_key)
    );
}

#[test]
fn restore_skips_revisions() {
    assert!(
        Rules::without(Rule::RestoreSkipsRevisions)
            .fail(restore::no_version_from_after_the_backup_matches_a_value_of_the_restored_cluster)
    );
}
