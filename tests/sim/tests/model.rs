//! The model checks: small worlds of real nodes, and the specification.

use std::time::{Duration, Instant};

use paxoskv_core::Rules;
use paxoskv_sim::by_tier;
use paxoskv_sim::model::broken::BROKEN;
use paxoskv_sim::model::{Explored, Search, Small, all_worlds, explore, swaps};
use paxoskv_sim::sim::broken;
use paxoskv_sim::spec::{Rule, Spec, bounds};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The most steps in a search that has to finish: of a whole world, or for a counterexample.
const MOST_STEPS: usize = 1_600_000;

/// The time limit of a search that need not finish.
const TIME: Duration = Duration::from_secs(60);

/// `ONLY=name` looks at one world, or one rule; `STEPS=1` prints what led to what was found.
fn wanted(name: &str) -> bool {
    std::env::var("ONLY").map_or(true, |only| name.contains(&only))
}

fn summary(name: &str, explored: &Explored, started: Instant) -> String {
    format!("{name}: {explored}, {:.1?}", started.elapsed())
}

#[test]
fn nothing_is_found_with_all_rules() {
    for plan in all_worlds().filter(|plan| wanted(plan.name)) {
        // Breadth sees all that is near, depth sees operations through to their ends.
        let mut seen = Vec::new();
        // One search of a whole world sees all its states. The second only checks how states are compared.
        let skipped = by_tier(usize::from(plan.whole), 0);
        for search in [Search::Breadth, Search::Depth].into_iter().skip(skipped) {
            let started = Instant::now();
            // What has to be seen whole may take its time, also on a machine that is busy.
            let (states, time) =
                if plan.whole { (MOST_STEPS, 5 * TIME) } else { (by_tier(15_000, 80_000), TIME) };
            let found = explore(Small::new(Rules::default(), plan), search, states, time);
            println!("{}, {search:?}", summary(plan.name, &found, started));
            if let Some((what, steps)) = found.wrong {
                panic!("{}: {what}\n{}", plan.name, steps.join("\n"));
            }
            assert!(found.completes || matches!(search, Search::Breadth), "{}: nothing completes", plan.name);
            assert!(found.whole || !plan.whole, "{}: this is larger than it should be", plan.name);
            seen.push(found.unique);
        }
        // Two states that are taken for one and are not would lead to other states where the other is met first.
        assert!(
            !plan.whole || seen.first() == seen.last(),
            "{}: the order of the search matters: {seen:?}",
            plan.name
        );
    }
}

#[test]
fn messages_that_are_taken_for_idle_change_nothing() {
    for plan in all_worlds().filter(|plan| wanted(plan.name)) {
        for search in [Search::Breadth, Search::Depth] {
            let started = Instant::now();
            let found = explore(
                Small::new(Rules::default(), plan).trying_idle(),
                search,
                by_tier(2_000, 15_000),
                TIME,
            );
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
        // With the rule, the same world is in order: it is the rule that was missed.
        let kept =
            explore(Small::new(Rules::default(), *plan), Search::Breadth, by_tier(4_000, 20_000), TIME);
        if let Some((what, steps)) = kept.wrong {
            panic!("{rule} is kept: {what}\n{}", steps.join("\n"));
        }
        if !found {
            missed.push(*rule);
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}

#[test]
fn the_specification_holds() {
    let all = bounds::NORMAL.iter().chain(by_tier(&[][..], bounds::LONG));
    for bounds in all.filter(|bounds| wanted(bounds.name)) {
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
