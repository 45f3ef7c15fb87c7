//! What a node logs, and under which name.

use std::fmt::{Debug, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use paxoskv_core::Settings;
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::NoSubscriber;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::World;

const SECOND: Duration = Duration::from_secs(1);
const LONG_WAIT: &str = "has waited over 10 s";

/// Collects each event after the fields of the spans that it is in.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Lines>>);

#[derive(Default)]
struct Lines {
    spans: Vec<String>,
    entered: Vec<String>,
    events: Vec<String>,
}

impl Log {
    fn during(test: impl FnOnce(&Self)) {
        // While there is only one subscriber, the thread that first reaches a call site decides whether it is enabled.
        let _second = Dispatch::new(NoSubscriber::new());
        let log = Self::default();
        tracing::subscriber::with_default(log.clone(), || test(&log));
    }

    /// Removes all lines, and returns those with these words.
    fn take(&self, words: &str) -> Vec<String> {
        self.0.lock().unwrap().events.drain(..).filter(|line| line.contains(words)).collect()
    }
}

impl Subscriber for Log {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() <= Level::INFO
    }
    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::INFO)
    }
    fn event(&self, event: &Event<'_>) {
        let mut lines = self.0.lock().unwrap();
        let mut line = lines.entered.concat();
        event.record(&mut |_: &Field, value: &dyn Debug| write!(line, "{value:?}").unwrap());
        lines.events.push(line);
    }
    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let (mut lines, mut text) = (self.0.lock().unwrap(), String::new());
        span.record(&mut |field: &Field, value: &dyn Debug| write!(text, "{field}={value:?} ").unwrap());
        lines.spans.push(text);
        Id::from_u64(lines.spans.len() as u64)
    }
    fn enter(&self, span: &Id) {
        let lines = &mut *self.0.lock().unwrap();
        lines.entered.push(lines.spans[span.into_u64() as usize - 1].clone());
    }
    fn exit(&self, _: &Id) {
        self.0.lock().unwrap().entered.pop();
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
}

#[test]
fn lines_name_the_cluster_and_the_seat() {
    Log::during(|log| {
        let mut world = World::new();
        let (_one, two) = (world.seat(1), world.seat(2));
        world.run(two.put("a", 1)).unwrap();
        let mut lines = log.take("[quorum:yes]");
        lines.sort();
        assert_eq!(
            lines,
            [1, 2].map(|seat| format!("cluster=\"test\" seat={seat} [quorum:yes] 2 of 3 seats"))
        );

        let observer = world.observer();
        for (node, name) in [(&two, "cluster=\"test\" seat=2 "), (&observer, "cluster=\"test\" ")] {
            world.run(node.get(1.0)).unwrap();
            let lines = log.take("ambiguous key");
            assert!(lines[0].starts_with(&format!("{name}ambiguous key")), "{lines:?}");
        }
    });
}

#[test]
fn waiting_calls_warn_once_in_each_outage() {
    for node in [1, 5] {
        Log::during(|log| {
            let mut fleet = Fleet::new(Settings::default(), 1, &[1, 2, 3, 5]);
            let down = if node == 1 { 2..=3 } else { 1..=3 };
            for outage in 0..2 {
                down.clone().for_each(|seat| fleet.crash(seat));
                let calls = [0, 1, 2].map(|n| fleet.world.begin(fleet.node(node).put((outage, n), 0)));
                fleet.world.pass(9 * SECOND);
                assert_eq!(log.take(LONG_WAIT), [""; 0]);
                fleet.world.pass(4 * SECOND);
                let lines = log.take(LONG_WAIT);
                assert!(
                    lines.len() == 1 && lines[0].ends_with("of 3 seats are up, 2 are needed"),
                    "{lines:?}"
                );
                fleet.world.pass(60 * SECOND);
                down.clone().for_each(|seat| drop(fleet.start(seat)));
                fleet.world.pass(10 * SECOND);
                assert!(calls.iter().all(|call| call.take().is_ok()) && log.take(LONG_WAIT).is_empty());
            }
        });
    }
}

#[test]
fn an_observer_warns_if_its_seats_do_not_reach_each_other() {
    Log::during(|log| {
        let mut fleet = Fleet::new(Settings::default(), 1, &[1, 2, 3, 5]);
        (1..=3).for_each(|seat| fleet.isolate(seat));
        fleet.world.begin(fleet.node(5).get("a"));
        fleet.world.pass(60 * SECOND);
        assert_eq!(log.take("cluster=\"test\" a call has waited").len(), 1);
    });
}

#[test]
fn waiting_for_a_lock_or_a_change_is_not_reported() {
    Log::during(|log| {
        let mut fleet = Fleet::new(Settings::default(), 1, &[1, 2, 3, 5]);
        let _guard = fleet.world.run(fleet.node(2).lock("a")).unwrap();
        let mut held = Vec::new();
        for node in [1, 5].map(|node| fleet.node(node)) {
            fleet.world.begin(node.lock("a"));
            fleet.world.begin(node.lock("a").shared());
            fleet.world.begin(node.barrier("b", 3).wait());
            fleet.world.begin(node.get("never").wait().timeout(100 * SECOND));
            fleet.world.begin(node.register_key("worker", 0));
            held.push(fleet.world.run(node.watch_map::<u8>("")).unwrap());
        }
        fleet.world.pass(30 * SECOND);
        assert_eq!(log.take(LONG_WAIT), [""; 0]);
    });
}

#[test]
fn leaving_warns_only_about_guards_that_are_held() {
    Log::during(|log| {
        let mut world = World::new();
        let seats = [1, 2, 3].map(|seat| world.seat(seat));
        let [holding, finished, draining] =
            [1, 2, 3].map(|n| world.named_observer(&format!("app {n}"), 10 + n));

        let _held = ["a", "b"].map(|name| world.run(holding.lock(name)).unwrap());
        world.run(async move { holding.leave().await });
        let [line] = &log.take("leaving while")[..] else { panic!("expected one warning") };
        assert!(line.contains("\"a\" and 1 more") && line.contains("call `drain`"), "{line}");

        let [dropped, stolen, released] = ["c", "d", "e"].map(|name| world.run(finished.lock(name)).unwrap());
        let _thief = world.run(seats[0].lock("d").steal()).unwrap();
        drop(dropped);
        world.run(async move {
            stolen.lost().await;
            // The release is still under way when the node leaves.
            let _ = futures::join!(released.release(), finished.leave());
        });
        assert_eq!(log.take("leaving while"), [""; 0]);

        let _stuck = world.run(draining.election("f").campaign(1)).unwrap();
        world.run(async move { draining.drain(SECOND).await });
        let [line] = &log.take("leaving while")[..] else { panic!("expected one warning") };
        assert!(line.contains("\"f\",") && line.contains("more time"), "{line}");
    });
}
