//! What instances answer to health checks and scrapes.

use std::thread::scope;

use paxoskv_harness::http::{Answer, Connection};
use paxoskv_harness::processes::{Cluster, Signal, until};

use super::start;
use crate::http::sessions::at;

/// Reuses its connection while it may, so that thousands of requests do not use up the ports.
fn client(address: String) -> impl FnMut(&str) -> Answer {
    let mut connection = Connection::to(&address);
    move |request| {
        let answer = connection.ask(request, &[], b"");
        if answer.header("connection") == Some("close") {
            connection = Connection::to(&address);
        }
        answer
    }
}

/// The index of the seat that an instance marks as its own.
fn own_seat(cluster: &Cluster, number: u8, route: &str) -> Option<usize> {
    let report = at(cluster, number, &format!("GET /v1/{route}")).json();
    report["seats"].as_array()?.iter().position(|seat| seat["state"] == "self")
}

/// An instance restarts its node with the store when it gains or loses a seat.
#[test]
fn a_change_of_seats_fails_no_liveness_check_or_scrape() {
    let cluster = Cluster::default();
    let start = |number| start(&cluster, 2, number, &["--memory", "--elastic"]);
    let wait_for_seats = |seats: &str| {
        for number in [1, 2] {
            until(seats, || {
                let answer = at(&cluster, number, "GET /readyz");
                (answer.status == 200 && String::from_utf8_lossy(&answer.body).contains(seats)).then_some(())
            });
        }
    };
    let _instances = [1, 2].map(start);
    wait_for_seats("1 of 1 seats");

    let mut clients = [1, 2].map(|number| client(cluster.address(number)));
    scope(|scope| {
        let changes = scope.spawn(|| {
            for _ in 0..3 {
                let third = start(3);
                wait_for_seats("3 of 3 seats");
                for route in ["status", "check"] {
                    until("each instance reports its own seat", || {
                        let seats = [1, 2].map(|number| own_seat(&cluster, number, route));
                        (seats[0]? != seats[1]?).then_some(())
                    });
                }
                third.signal(Signal::SIGTERM);
                assert_eq!(third.end().status, Some(0));
                wait_for_seats("1 of 1 seats");
            }
        });
        while !changes.is_finished() {
            for ask in &mut clients {
                ask("GET /healthz").is(200);
                ask("GET /metrics").is(200);
                let readiness = ask("GET /readyz");
                assert!(readiness.status == 200 || readiness.json()["code"] == "NoQuorum", "{readiness:?}");
            }
        }
    });
}
