//! The model checks: small worlds of real nodes, and the specification.

use std::time::{Duration, Instant};

use paxoskv_core::Rules;
use paxoskv_sim::model::broken::BROKEN;
use paxoskv_sim::model::plan::Plan;
use paxoskv_sim::model::{Explored, Search, Small, all_worlds, explore, swaps};
use paxoskv_sim::sim::broken;
use paxoskv_sim::spec::{Bounds, Rule, Spec, bounds};

/// The most steps in a search that has to finish: of a whole world, or for a counterexample.
const MOST_STEPS: usize = 1_600_000;

/// Searches end at their number of states, so that a busy machine checks as much as an idle one.
const TIME: Duration = Duration::from_hours(24);

/// Breadth-first search sees all nearby states, and depth-first search follows operations to their end.
const BOTH: &[Search] = &[Search::Breadth, Search::Depth];

/// `PAXOSKV_TEST_ONLY=name` selects one world or rule. `STEPS=1` prints the counterexamples.
fn wanted(name: &str) -> bool {
    std::env::var("PAXOSKV_TEST_ONLY").map_or(true, |only| name.contains(&only))
}

fn summary(name: &str, explored: &Explored, started: Instant) -> String {
    format!("{name}: {explored}, {:.1?}", started.elapsed())
}

#[test]
fn some_worlds_have_no_violation() {
    check_worlds(all_worlds().step_by(3), 3_000, &[Search::Depth]);
}

/// One exhaustive search sees all states. The second checks how states are compared.
#[test]
#[ignore = "long"]
fn worlds_have_no_violation() {
    let is_long = |plan: &Plan| swaps::LONG.iter().any(|long| long.name == plan.name);
    check_worlds(all_worlds().map(|plan| Plan { whole: plan.whole || is_long(&plan), ..plan }), 80_000, BOTH);
}

/// Explores whole worlds with each of the `exhaustive` searches, and the others with both, up to `states`.
fn check_worlds(worlds: impl Iterator<Item = Plan>, states: usize, exhaustive: &[Search]) {
    for plan in worlds.filter(|plan| wanted(plan.name)) {
        let mut seen = Vec::new();
        for &search in if plan.whole { exhaustive } else { BOTH } {
            let started = Instant::now();
            let states = if plan.whole { MOST_STEPS } else { states };
            let found = explore(Small::new(Rules::default(), plan), search, states, TIME);
            println!("{}, {search:?}", summary(plan.name, &found, started));
            if let Some((what, steps)) = found.wrong {
                panic!("{}: {what}\n{}", plan.name, steps.join("\n"));
            }
            assert!(found.completes || matches!(search, Search::Breadth), "{}: nothing completes", plan.name);
            assert!(found.whole || !plan.whole, "{}: this is larger than it should be", plan.name);
            seen.push(found.unique);
        }
        // If different states compared equal, the count would depend on which is visited first.
        assert!(
            !plan.whole || seen.first() == seen.last(),
            "{}: the order of the search matters: {seen:?}",
            plan.name
        );
    }
}

#[test]
#[ignore = "long"]
fn idle_messages_change_nothing() {
    for plan in all_worlds().filter(|plan| wanted(plan.name)) {
        for search in [Search::Breadth, Search::Depth] {
            let started = Instant::now();
            let found = explore(Small::new(Rules::default(), plan).trying_idle(), search, 15_000, TIME);
            println!("tried: {}, {search:?}", summary(plan.name, &found, started));
            if let Some((what, steps)) = found.wrong {
                panic!("{}: {what}\n{}", plan.name, steps.join("\n"));
            }
        }
    }
}

#[test]
fn each_broken_rule_is_found() {
    let mut missed = Vec::new();
    for (rule, plan) in BROKEN.iter().chain(swaps::BROKEN).filter(|(rule, _)| wanted(rule)) {
        let rules = broken(rule).unwrap_or_else(|why| panic!("{why}"));
        let mut found = false;
        for search in [Search::Breadth, Search::Depth] {
            let started = Instant::now();
            let explored = explore(Small::new(rules, *plan), search, MOST_STEPS / 5, TIME);
            print!("{}, {search:?}", summary(rule, &explored, started));
            let Some((what, steps)) = explored.wrong else {
                println!(": nothing");
                continue;
            };
            println!(": {} steps: {}", steps.len(), what.lines().next().unwrap_or_default());
            if std::env::var_os("STEPS").is_some() {
                println!("{what}\n  {}", steps.join("\n  "));
            }
            found = true;
            break;
        }
        if !found {
            missed.push(*rule);
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}

/// Shows that the disabled rule causes each counterexample.
#[test]
#[ignore = "long"]
fn mutation_worlds_pass_with_all_rules() {
    for (rule, plan) in BROKEN.iter().chain(swaps::BROKEN).filter(|(rule, _)| wanted(rule)) {
        let kept = explore(Small::new(Rules::default(), *plan), Search::Breadth, 20_000, TIME);
        if let Some((what, steps)) = kept.wrong {
            panic!("{rule} is kept: {what}\n{}", steps.join("\n"));
        }
    }
}

#[test]
fn the_specification_holds() {
    check_specification(bounds::NORMAL);
}

#[test]
#[ignore = "long"]
fn the_specification_holds_in_larger_bounds() {
    check_specification(bounds::LONG);
}

fn check_specification(all: &'static [Bounds]) {
    for bounds in all.iter().filter(|bounds| wanted(bounds.name)) {
        let started = Instant::now();
        let report = Spec { bounds, without: None }.check();
        assert!(report.is_ok(), "{}: {report}", bounds.name);
        println!("{}: {report}, {:.1?}", bounds.name, started.elapsed());
    }
}

#[test]
fn the_specification_needs_each_rule() {
    for rule in Rule::ALL.iter().filter(|rule| wanted(&format!("{rule:?}"))) {
        let bounds = bounds::NORMAL.iter().find(|bounds| bounds.needs.contains(rule));
        let bounds = bounds.unwrap_or_else(|| panic!("add {rule:?} to the `needs` of some bounds"));
        let report = Spec { bounds, without: Some(*rule) }.check();
        assert!(report.violation.is_some(), "no counterexample without {rule:?}: {report}");
        println!("without {rule:?}: {report}");
    }
}
