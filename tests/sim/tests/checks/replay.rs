//! Simulated runs follow the specification, and the replay objects if the core lacks one of its rules.

use std::io::Write;
use std::ops::Range;

use paxoskv_core::{Rule, Rules};
use paxoskv_sim::replay::{self, Coverage, Step};
use paxoskv_sim::sim::plan::{self, CYCLES, FORGETTING, HOT_KEYS, LATE_ANSWERS, LEASES, RESIZES, SWAPS};
use paxoskv_support::dice::seeds_of_commit;

/// How many schedules a disabled rule may survive.
const SEEDS: u64 = 2_000;

#[test]
fn runs_follow_the_specification() {
    replay_all(0..600);
}

#[test]
#[ignore = "long"]
fn more_runs_follow_the_specification() {
    replay_all(seeds_of_commit(3_000));
}

fn replay_all(schedules: Range<u64>) {
    let mut coverage = Coverage::default();
    for n in schedules.clone() {
        assert_eq!(replay::check(plan::nth(n), Rules::default(), &mut coverage), Ok(()));
    }
    // This bypasses the test harness's capture.
    writeln!(std::io::stderr(), "\nschedules {schedules:?}: {coverage}").ok();
    let is_common =
        |(step, count): &(&Step, &u64)| **count > schedules.end - schedules.start || **step == Step::Inquire;
    assert_eq!(
        coverage.steps.iter().filter(is_common).count(),
        Step::Inquire as usize + 1,
        "a kind of step has become rare"
    );
}

fn assert_objects(rule: Rule, kind: u64) {
    let check = |seed, rules| replay::check(seed, rules, &mut Coverage::default());
    let found = (kind..kind + SEEDS).find_map(|seed| Some((seed, check(seed, Rules::without(rule)).err()?)));
    let (seed, objection) = found.unwrap_or_else(|| panic!("the replay passes without {rule:?}"));
    assert_eq!(check(seed, Rules::default()), Ok(()));
    println!("without {rule:?}: {objection}");
}

/// One test for each rule, with the first seed of the kind of run that exercises it.
macro_rules! objects {
    ($($(#[$tier:meta])? $test:ident: $rule:ident, $kind:expr;)*) => {
        $(#[test]
        $(#[$tier])?
        fn $test() {
            assert_objects(Rule::$rule, $kind);
        })*
    };
}

objects! {
    keep_promises: KeepPromises, 0;
    highest_accepted_wins: HighestAcceptedWins, CYCLES;
    home_only: HomeOnly, 0;
    home_once: HomeOnce, 0;
    home_once_per_revision: HomeOncePerRevision, HOT_KEYS;
    fence_before_round_zero: FenceBeforeRoundZero, CYCLES;
    persist_promises: PersistPromises, 0;
    persist_before_answer: PersistBeforeAnswer, 0;
    durable_reads: DurableReads, 0;
    finish_minority: FinishMinority, 0;
    finish_minority_revision: FinishMinorityRevision, HOT_KEYS;
    stale_generations: StaleGenerations, LATE_ANSWERS;
    finish_ends: FinishEnds, LEASES;
    flags_from_knowers: FlagsFromKnowers, LEASES;
    match_requests: MatchRequests, LATE_ANSWERS;
    get_checks_flags: GetChecksFlags, LATE_ANSWERS;
    put_checks_flags: PutChecksFlags, CYCLES;
    flag_when_accepted: FlagWhenAccepted, LATE_ANSWERS;
    win_must_be_in_force: WinMustBeInForce, LEASES;
    persist_ends: PersistEnds, FORGETTING;
    bind_to_revision: BindToRevision, HOT_KEYS;
    learn_before_next_vote: LearnBeforeNextVote, HOT_KEYS;
    votes_flag_reads: VotesFlagReads, HOT_KEYS;
    keep_receipts: KeepReceipts, HOT_KEYS;
    receipts_leave_a_horizon: ReceiptsLeaveAHorizon, HOT_KEYS;
    retries_are_marked: RetriesAreMarked, HOT_KEYS;
    inquiries_ask_all_seats: InquiriesAskAllSeats, HOT_KEYS;
    catch_up_with_receipts: CatchUpWithReceipts, HOT_KEYS;
    catch_up_with_horizons: CatchUpWithHorizons, HOT_KEYS;
    no_votes_after_an_end: NoVotesAfterAnEnd, HOT_KEYS;
    epochs_match: EpochsMatch, RESIZES;
    sealed_seats_are_silent: SealedSeatsAreSilent, RESIZES;
    take_over_from_quorum: TakeOverFromQuorum, RESIZES;
    take_over_from_sealed: TakeOverFromSealed, RESIZES;
    take_over_undecided: TakeOverUndecided, RESIZES;
    revision_votes_are_undecided: RevisionVotesAreUndecided, SWAPS;
    taken_over_is_no_vote: TakenOverIsNoVote, RESIZES;
    take_over_learned: TakeOverLearned, RESIZES;
    catch_up_with_ends: CatchUpWithEnds, FORGETTING;
    compaction_needs_quorum: CompactionNeedsQuorum, FORGETTING;
    bound_seats_are_silent: BoundSeatsAreSilent, FORGETTING;
    persist_bound: PersistBound, FORGETTING;
    keep_entries_in_force: KeepEntriesInForce, FORGETTING;
    floor_never_falls: FloorNeverFalls, FORGETTING;
    forget_at_floor: ForgetAtFloor, FORGETTING;
}

// These take many schedules. In CI, scripted tests cover their rules.
objects! {
    #[ignore = "long"]
    inquiries_end_with_term: InquiriesEndWithTerm, HOT_KEYS;
    #[ignore = "long"]
    raise_to_floor: RaiseToFloor, FORGETTING;
}
