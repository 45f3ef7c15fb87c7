//! Mutation tests: with any one rule disabled, the simulation must fail within a few thousand schedules.
//!
//! These searches test the simulation rather than the product, so they are in the long tier.
//!
//! To add a rule:
//!
//! 1. Add it to `rules!` in `core/src/rules`, with a counterexample.
//! 2. Guard the code with it, as `Acceptor::prepare` does with `keep_promises()`.
//! 3. Give it a mutation test that runs in CI. Prefer a script that passes with all rules and shows the harm without
//!    this one, as `needs!` in `core/tests/replicas/rules.rs` asserts. A world in `tests/sim/src/model/broken.rs` or a
//!    row in `replay.rs` also counts. `core/tests/replicas/coverage.rs` fails if a rule has none of these.
//! 4. List it here: in `found!` if the simulation detects its absence, and otherwise in `BY_STEPS` or `BY_MODEL`,
//!    according to its test. An unlisted rule fails `every_rule_is_here`.

use paxoskv_core::{Rule, Rules};
use paxoskv_sim::model::broken::BROKEN;
use paxoskv_sim::sim;
use paxoskv_sim::sim::plan::{
    BACKLOGS, BACKUPS, CYCLES, FORGETTING, HOT_KEYS, LATE_ANSWERS, LEASES, LOCKS, Plan, RESIZES, SWAPS,
    TAKE_OVERS, TTL_SESSIONS,
};
use paxoskv_sim::sim::rates::{Measurements, Metric, Sample};
use paxoskv_sim::sim::stall::{self, Client, Scenario};

/// How many schedules a broken rule may survive.
const SEEDS: u64 = 20_000;

/// Rules whose absence the model check finds much sooner than the simulation.
const BY_MODEL: &[&str] = &["flags_from_knowers", "win_must_be_in_force"];

/// Those that the simulation of rooms finds.
const BY_ROOMS: &[&str] = &[
    "stores_move_to_the_only_seat",
    "moved_stores_count",
    "learn_from_predecessor",
    "successors_must_answer",
];

/// Those with scripted tests in `core/tests` or `core/src/replica`. The simulation finds them only by luck.
const BY_STEPS: &[&str] = &[
    "registers_by_first_revision",
    "hints_follow_a_loss",
    "no_votes_after_an_end",
    "inquiries_ask_all_seats",
    "inquiries_end_with_term",
    "inquiries_close_the_register",
    "voters_do_not_abstain",
    "replies_are_of_one_roster",
    "counted_votes_are_votes",
    "abstentions_end_with_epoch",
    "puts_inquire_first",
    "unknown_before_version",
    "unknown_after_end",
    "drain_before_freeze",
    "catch_up_before_freeze",
    "backups_keep_ttl_keys",
    "drains_await_ttl_changes",
    "wins_precede_deadlines",
    "retired_latches_show_no_win",
    "only_first_tries_carry",
    "vacancy_follows_the_get",
    "shared_renewals_keep_a_margin",
    "stray_puts_may_win",
    "passengers_precede_the_swap",
    "heartbeats_from_sending",
    "suspicion_is_fresh",
    "nothing_by_generation",
    "reports_are_complete",
    "pages_sync_elsewhere",
    "near_seats_compact",
    "tickets_follow_entries",
    "listings_follow_tickets",
    "unknown_tickets_are_ahead",
    "lines_need_a_quorum",
    "lowest_limit_applies",
    "waiters_confirm_their_entry",
    "counters_end_below_floor",
    "counters_outlast_their_lines",
    "shared_votes_by_proposal",
    "shared_votes_are_durable",
    "shared_votes_have_flags",
    "adopted_votes_are_not_shared",
    "full_means_no_effect",
    "read_before_refusing",
    "latest_contact_counts",
    "any_voter_confirms",
    "late_clock_replies_count",
    "epochs_outlast_transfers",
    "new_voters_are_asked_again",
    "durations_count_from_quorum",
    "refuse_copies",
    "timeouts_follow_pace",
    "keep_fences",
    "fence_what_is_decided",
    "catch_up_with_fence",
    "epochs_match",
    "seal_before_take_over",
    "bound_seats_are_silent",
    "raise_to_floor",
    "seal_before_state",
    "take_over_from_sealed",
    "take_over_from_voter",
    "heartbeats_of_one_roster",
    "grace_from_take_over",
    "fill_seats_by_epoch",
    "roster_needs_quorum",
    "no_bootstrap_after_meeting",
    "finish_bootstrap",
    "one_bootstrap_per_founder",
    "current_holder_only",
    "persist_bound",
    "overlaps_are_brief",
    "sealed_seats_need_both_quorums",
    "frozen_seats_skip_lost_rosters",
    "numbers_go_on",
    "format_follows_changes",
    "refuse_newer_stores",
    "leases_by_revision",
    "restart_ttl_timers",
    "timers_match_revisions",
    "hedge_at_slow_seats",
    "skip_slow_seats",
    "distant_is_not_slow",
    "taken_calls_may_have_won",
    "extensions_delay_suspicion",
    "extensions_are_inherited",
    "episodes_outlast_heartbeats",
    "grants_match_the_episode",
    "grants_are_durable",
    "acks_detect_takeovers",
    "sessions_wait_for_boot",
    "owners_use_shortest_time",
    "grace_survives_restarts",
    "grace_is_inherited",
    "scans_of_one_epoch",
    "seats_take_turns",
    "votes_follow_the_request",
    "receipts_only_rise",
    "catch_up_with_receipts",
    "catch_up_with_horizons",
    "compacted_keys_share_a_horizon",
    "rows_outlast_their_lease",
    "retire_unused_only",
    "retire_when_frozen",
    "compactions_retire",
    "ttl_from_sending",
    "adopt_later_renewals_only",
    "gone_sessions_stay_gone",
    "renew_while_waiting",
    "check_before_grant",
    "holders_renew_themselves",
    "named_requests_renew",
    "names_hold_one_claim",
    "unknown_sessions_are_gone",
    "claims_avoid_late_ends",
    "releases_end_whole_claims",
    "thieves_spare_waiters",
    "remote_holders_learn_of_theft",
    "releases_keep_other_claims",
    "further_claims_renew",
    "requests_announce_intents",
    "scans_ask_a_quorum",
    "restore_latest_revision",
    "restore_skips_revisions",
];

/// The first seed of the kind of run that exercises a rule.
fn kind(rule: &str) -> u64 {
    match rule {
        "check_opening" | "assert_with_answers" => TAKE_OVERS,
        "stale_generations" | "get_checks_flags" | "flag_when_accepted" | "own_leases_first" => LATE_ANSWERS,
        "match_requests" | "bind_to_generation" | "erase_what_was_seen" => LATE_ANSWERS,
        "highest_accepted_wins" | "put_checks_flags" | "read_after_end" => CYCLES,
        "fence_before_round_zero" => CYCLES,
        "finish_ends" | "later_boot_ends" | "check_owner_of_accepted" | "own_ends_are_separate" => LEASES,
        "relayed_heartbeats" | "grace_from_quorum" | "suspended_is_final" => LOCKS,
        "queries_end_with_epoch" | "sealed_seats_are_silent" | "taken_over_is_no_vote" => RESIZES,
        "take_over_from_quorum" | "take_over_undecided" | "take_over_learned" => RESIZES,
        "pull_state_in_pages" | "own_state_by_epoch" => BACKLOGS,
        "pause_for_backup" | "backups_omit_later_changes" => BACKUPS,
        "compaction_needs_quorum" => FORGETTING,
        "keep_entries_in_force" | "floor_never_falls" | "forget_at_floor" => FORGETTING,
        "persist_ends" | "catch_up_with_ends" => FORGETTING,
        "learn_before_next_vote" | "votes_flag_reads" | "finish_minority_revision" => HOT_KEYS,
        "swap_must_be_in_force" | "bind_to_revision" | "home_once_per_revision" => HOT_KEYS,
        "keep_receipts" | "receipts_after_next" | "retries_are_marked" | "read_when_behind" => HOT_KEYS,
        "decided_by_revision" | "watch_revisions" | "tombstone_before_end" => HOT_KEYS,
        "backups_apply_tombstones" | "receipts_leave_a_horizon" => HOT_KEYS,
        "revision_votes_are_undecided" | "catch_up_with_revisions" | "write_once_stays" => SWAPS,
        "finish_tombstones" => SWAPS,
        "ttl_sessions_are_not_suspected" | "renewals_without_receipts" | "expire_by_swap" => TTL_SESSIONS,
        _ => 0,
    }
}

/// Whether a run has the fault that a rule guards against. Skipping the others saves time.
fn is_relevant(rule: &str, plan: &Plan) -> bool {
    match rule {
        "one_bootstrap" | "distinct_bootstrap_ballots" => plan.double_seat,
        "suspicion_of_quorum" => plan.jump > 0 && plan.sessions > 0,
        "grace_from_quorum" => plan.restart > 0,
        "match_requests" => plan.swarm.always_erasable,
        "backups_apply_tombstones" => plan.backup > 0,
        "sync_before_listing" | "sync_waits_for_votes" | "reports_include_votes" => plan.has_lister(),
        _ => true,
    }
}

/// The first schedule that fails without the rule. It has to pass with it.
fn first_find(rule: &str) -> Option<(u64, String)> {
    let rules = sim::broken(rule).unwrap_or_else(|why| panic!("{why}"));
    let mut seeds = (0..SEEDS).map(|n| kind(rule) + n).filter(|seed| is_relevant(rule, &Plan::new(*seed)));
    let (seed, what) = seeds.find_map(|seed| sim::run(seed, rules).err().map(|what| (seed, what)))?;
    sim::run(seed, Rules::default()).unwrap_or_else(|what| panic!("fails with all rules, too: {what}"));
    Some((seed - kind(rule), what))
}

/// These rules have scripted tests too. This shows that the workloads of whole nodes still reach them.
#[test]
#[ignore = "long"]
fn whole_nodes_show_bugs_of_locks_and_progress() {
    for (kind, rule) in [
        (sim::plan::API, "unknown_sessions_are_gone"),
        (sim::plan::API, "holders_renew_themselves"),
        (sim::plan::API, "releases_keep_other_claims"),
        (sim::plan::API, "requests_announce_intents"),
        (sim::plan::LASTING, "timeouts_follow_pace"),
        (sim::plan::LASTING, "late_clock_replies_count"),
        (sim::plan::LASTING, "any_voter_confirms"),
    ] {
        let rules = sim::broken(rule).unwrap_or_else(|why| panic!("{why}"));
        let seed = (kind..kind + SEEDS).find(|seed| sim::run(*seed, rules).is_err());
        assert!(seed.is_some_and(|seed| sim::run(seed, Rules::default()).is_ok()), "{rule}: {seed:?}");
    }
}

#[test]
#[ignore = "long"]
fn rooms_stop_without_their_rules() {
    for rule in BY_ROOMS {
        let rules = sim::broken(rule).unwrap_or_else(|why| panic!("{why}"));
        // These rooms shrink, and are orderly.
        let seed = (1..2_000).step_by(4).find(|seed| rules.on_thread(|| sim::rooms::run(*seed)).is_err());
        assert!(seed.is_some_and(|seed| sim::rooms::run(seed).is_ok()), "{rule}: {seed:?}");
    }
}

/// Adds runs to a sample until it exceeds the rate of `metric`. Violations and the ceiling do not count.
fn assert_exceeds_rate(metric: Metric, runs: impl Iterator<Item = (u64, Result<Measurements, String>)>) {
    let mut sample = Sample::default();
    for (seed, run) in runs {
        sample.add(seed, &run.unwrap_or_default());
        if sample.exceeds_rate(metric) {
            return print!("{sample}");
        }
    }
    panic!("{metric:?} stays within its rate:\n{sample}");
}

fn assert_schedules_exceed(metric: Metric, without: Rule, seeds: impl Iterator<Item = u64>) {
    let run = |seed| sim::run(seed, Rules::without(without)).map(|report| report.measurements);
    assert_exceeds_rate(metric, seeds.map(|seed| (seed, run(seed))));
}

fn assert_scenarios_exceed(metric: Metric, without: Rule, scenarios: &[Scenario]) {
    let run = |scenario| Rules::without(without).on_thread(move || stall::run(scenario));
    assert_exceeds_rate(metric, scenarios.iter().map(|scenario| (scenario.seed, run(scenario))));
}

#[test]
#[ignore = "long"]
fn recovery_rate_can_fail() {
    // On slow links, these plans compact without a break. Small clusters that have been resized suffer most.
    let plans = (FORGETTING..).map(Plan::new).filter(|plan| plan.delay >= 30_000 && plan.forget <= 100);
    let seeds = plans.filter(|plan| plan.resize > 0 && plan.seats <= 2).map(|plan| plan.seed);
    assert_schedules_exceed(Metric::Recovery, Rule::EpochsOutlastTransfers, seeds.take(2_000));
}

#[test]
#[ignore = "long"]
fn share_rate_can_fail() {
    assert_schedules_exceed(Metric::Shares, Rule::SeatsTakeTurns, (sim::plan::API..).take(4_000));
}

#[test]
#[ignore = "long"]
fn stall_rates_can_fail() {
    let scenarios = Scenario::with_faults(Client::Embedded, 1);
    assert_scenarios_exceed(Metric::StallLatency, Rule::HedgeAtSlowSeats, &scenarios);
    assert_scenarios_exceed(Metric::StallThroughput, Rule::SkipSlowSeats, &scenarios);
}

#[test]
#[ignore = "long"]
fn hedging_rate_can_fail() {
    let mut scenarios = Scenario::healthy(Client::Observer);
    scenarios.reverse(); // Distant links first.
    assert_scenarios_exceed(Metric::Hedging, Rule::DistantIsNotSlow, &scenarios);
}

#[test]
#[ignore = "long"]
fn departure_rate_can_fail() {
    let run = |seed| Rules::without(Rule::HedgeAtSlowSeats).on_thread(move || Ok(sim::rooms::run(seed)?.1));
    assert_exceeds_rate(Metric::Departure, (1..2_000).step_by(4).map(|seed| (seed, run(seed))));
}

macro_rules! found {
    ($($rule:ident),* $(,)?) => {
        $(#[test]
        #[ignore = "long"]
        fn $rule() {
            let (n, what) = first_find(stringify!($rule)).expect("the simulation passes without this rule");
            println!("{}: schedule {n} of its kind: {}", stringify!($rule), what.lines().next().unwrap_or_default());
        })*

        #[test]
        fn every_rule_is_here() {
            assert!(BY_MODEL.iter().all(|rule| BROKEN.iter().any(|(found, _)| found == rule)));
            let elsewhere = |name: &&str| ![BY_MODEL, BY_STEPS, BY_ROOMS].concat().contains(name);
            let mut here = [$(stringify!($rule)),*];
            let mut all: Vec<&str> = Rule::ALL.iter().map(|rule| rule.name()).filter(elsewhere).collect();
            here.sort_unstable();
            all.sort_unstable();
            assert_eq!(here.as_slice(), all);
        }
    };
}

found!(
    persist_before_answer,
    durable_reads,
    durable_before_accept,
    persist_promises,
    keep_promises,
    highest_accepted_wins,
    count_openings,
    check_opening,
    assert_with_answers,
    home_once,
    home_only,
    fence_before_round_zero,
    queries_end_with_epoch,
    sealed_seats_are_silent,
    take_over_from_quorum,
    take_over_undecided,
    take_over_learned,
    pull_state_in_pages,
    own_state_by_epoch,
    taken_over_is_no_vote,
    pause_for_backup,
    backups_omit_later_changes,
    compaction_needs_quorum,
    keep_entries_in_force,
    floor_never_falls,
    forget_at_floor,
    persist_ends,
    catch_up_with_ends,
    finish_minority,
    match_queries,
    count_by_ballot,
    quorum_of_size,
    one_store_a_seat,
    one_bootstrap,
    distinct_bootstrap_ballots,
    stale_generations,
    put_checks_flags,
    get_checks_flags,
    flag_when_accepted,
    read_after_end,
    own_leases_first,
    match_requests,
    bind_to_generation,
    finish_ends,
    suspicion_of_quorum,
    relayed_heartbeats,
    later_boot_ends,
    check_owner_of_accepted,
    grace_from_quorum,
    own_ends_are_separate,
    suspended_is_final,
    erase_what_was_seen,
    learn_before_next_vote,
    votes_flag_reads,
    finish_minority_revision,
    swap_must_be_in_force,
    bind_to_revision,
    home_once_per_revision,
    keep_receipts,
    receipts_leave_a_horizon,
    receipts_after_next,
    retries_are_marked,
    revision_votes_are_undecided,
    catch_up_with_revisions,
    decided_by_revision,
    read_when_behind,
    watch_revisions,
    write_once_stays,
    tombstone_before_end,
    finish_tombstones,
    backups_apply_tombstones,
    ttl_sessions_are_not_suspected,
    renewals_without_receipts,
    expire_by_swap,
    sync_before_listing,
    sync_waits_for_votes,
    reports_include_votes,
);
