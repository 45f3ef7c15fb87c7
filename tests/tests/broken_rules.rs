//! For each safety rule: without it, the simulation finds something within a few thousand schedules. So the rule is
//! needed, and the simulation would notice if it were lost.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

use paxoskv_core::Rule;
use paxoskv_tests::model::broken::BROKEN;
use paxoskv_tests::sim;
use paxoskv_tests::sim::plan::{
    BACKUPS, FORGETTING, LATE_ANSWERS, LEASES, LOCKS, LOST_DISKS, RESIZES, RESTARTS, TAKE_OVERS,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// How many schedules a broken rule may survive.
const SEEDS: u64 = 20_000;

/// Rules about leases, which runs with owners are for.
const OF_LEASES: &[&str] = &[
    "finish_ends",
    "suspicion_of_quorum",
    "relayed_heartbeats",
    "later_boot_ends",
    "check_owner_of_accepted",
    "grace_from_quorum",
    "suspended_is_final",
];

/// Rules about what a seat does after a restart.
const OF_RESTARTS: &[&str] = &["fence_before_round_zero"];

/// Rules about changes of the roster.
const OF_ROSTERS: &[&str] = &[
    "queries_end_with_epoch",
    "sealed_seats_are_silent",
    "take_over_from_quorum",
    "take_over_undecided",
    "take_over_learned",
    "taken_over_is_no_vote",
];

/// Rules about forgetting.
const OF_FORGETTING: &[&str] =
    &["keep_entries_in_force", "floor_never_falls", "forget_at_floor", "persist_ends", "catch_up_with_ends"];

/// Rules about backups.
const OF_BACKUPS: &[&str] = &["pause_for_backup"];

/// Rules that the model check finds missing at once, and this only after long, if at all.
const BY_MODEL: &[&str] = &["flags_from_knowers", "win_must_be_in_force"];

/// And those that tests of the core show, which do one step after the other: in `core/tests/replicas`, and beside the
/// machines in `core/src/replica`. The simulation finds them only by luck.
const BY_STEPS: &[&str] = &[
    "nothing_by_generation",
    "pull_state_in_pages",
    "own_state_by_epoch",
    "own_ends_are_separate",
    "heartbeats_from_sending",
    "suspicion_is_fresh",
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
    "rosters_before_refusals",
    "persist_bound",
    "numbers_go_on",
    "speak_common_version",
    "floor_needs_version",
    "format_follows_floor",
    "refuse_newer_stores",
];

/// Rules that a schedule seldom needs. The search for one begins a little before the first that does, so as not to take minutes.
const SELDOM: &[(&str, u64)] =
    &[("assert_with_answers", 6_850), ("fence_before_round_zero", 2_000), ("finish_ends", 16_700)];

/// The first schedule that notices.
fn first_find(rule: &str) -> Option<(u64, String)> {
    let rules = sim::broken(rule).unwrap_or_else(|why| panic!("{why}"));
    // The kinds of runs that are about it, in turn.
    let kinds: &[u64] = match rule {
        rule if OF_LEASES.contains(&rule) => &[LEASES, LOCKS],
        rule if OF_RESTARTS.contains(&rule) => &[RESTARTS],
        rule if OF_BACKUPS.contains(&rule) => &[BACKUPS],
        rule if OF_ROSTERS.contains(&rule) => &[LOST_DISKS, RESIZES],
        rule if OF_FORGETTING.contains(&rule) => &[FORGETTING],
        _ => &[0, LATE_ANSWERS, TAKE_OVERS],
    };
    let first = SELDOM.iter().find(|(seldom, _)| *seldom == rule).map_or(0, |(_, first)| *first);
    let seeds = (first..first + SEEDS).flat_map(|seed| kinds.iter().map(move |kind| kind + seed));
    seeds.into_iter().find_map(|seed| sim::run(seed, rules).err().map(|what| (seed, what)))
}

macro_rules! found {
    ($($rule:ident),* $(,)?) => {
        $(#[test]
        fn $rule() {
            let (seed, what) = first_find(stringify!($rule)).expect("the simulation does not miss this rule");
            println!("{}: seed {seed}: {}", stringify!($rule), what.lines().next().unwrap_or_default());
        })*

        #[test]
        fn every_rule_is_here() {
            assert!(BY_MODEL.iter().all(|rule| BROKEN.iter().any(|(found, _)| found == rule)));
            let elsewhere = |name: &&str| !BY_MODEL.contains(name) && !BY_STEPS.contains(name);
            let here = [$(stringify!($rule)),*];
            let all: Vec<&str> = Rule::ALL.iter().map(|rule| rule.name()).filter(elsewhere).collect();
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
    taken_over_is_no_vote,
    pause_for_backup,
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
    suspended_is_final,
    erase_what_was_seen,
);
