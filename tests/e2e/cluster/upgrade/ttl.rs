//! Mutable keys and TTL locks in clusters that the previous release has bootstrapped.

use paxoskv_harness::processes::{Cluster, Signal, program};
use xtask::history;

use crate::cli::swaps::cli;
use crate::http::sessions::{at, session_of};
use crate::upgrade::seats::{of_before, restart};

#[test]
fn revisions_and_ttl_locks_survive_an_upgrade_and_a_downgrade() {
    let before = &*history::program();
    let mut cluster = of_before(before);
    cli(&cluster, 1, "set k 0").done();
    let session = session_of(&at(&cluster, 1, "POST /v1/locks/kept?ttl=10m"));
    let (new, old, mut revision) = (program(), before, 0);
    for (restarted, program) in [(1, new), (2, new), (2, old), (3, new), (2, new)] {
        cluster.stop(restarted, Signal::SIGTERM);
        cluster.start_program(restarted, program);
        cluster.complete();
        for (seat, other) in [(1, 2), (2, 3), (3, 1)] {
            cli(&cluster, seat, &format!("swap k 1 --if-version 0.{revision}")).done();
            revision += 1;
            at(&cluster, seat, &format!("PUT /v1/sessions/{session}")).is(200);
            at(&cluster, seat, "POST /v1/locks/kept?wait=0s").is(409);
            // A lock that one release grants is respected and released by the other.
            let brief = session_of(&at(&cluster, seat, "POST /v1/locks/brief?ttl=10m&wait=30s"));
            at(&cluster, other, "POST /v1/locks/brief?wait=0s").is(409);
            at(&cluster, other, &format!("DELETE /v1/locks/brief?session={brief}")).is(204);
        }
    }
    at(&cluster, 2, &format!("DELETE /v1/locks/kept?session={session}")).is(204);
    at(&cluster, 3, "POST /v1/locks/kept?wait=30s").is(200);
    cluster.unharmed();
}

#[test]
fn shared_locks_stay_held_through_an_upgrade_and_a_downgrade() {
    let before = &*history::program();
    let mut cluster = of_before(before);
    let mut tokens = Vec::new();
    let mut take = |cluster: &Cluster, seat, options: &str| {
        let answer = at(cluster, seat, &format!("POST /v1/locks/store?ttl=10m&wait=30s{options}")).is(200);
        tokens.push(answer.json()["token"].as_u64().unwrap());
        session_of(&answer)
    };
    let release = |cluster: &Cluster, seat, session: &str| {
        at(cluster, seat, &format!("DELETE /v1/locks/store?session={session}")).is(204);
    };
    let mut readers = vec![take(&cluster, 1, "&shared=true"), take(&cluster, 2, "&shared=true")];
    let (new, old) = (program(), before);
    for (restarted, program) in [(1, new), (2, new), (2, old), (3, new), (2, new)] {
        cluster.stop(restarted, Signal::SIGTERM);
        cluster.start_program(restarted, program);
        cluster.complete();
        for (seat, other) in [(1, 2), (2, 3), (3, 1)] {
            // The first reader stays. The others come and go, and so leave vacant places between held ones.
            readers.push(take(&cluster, seat, "&shared=true"));
            release(&cluster, other, &readers.remove(1));
            for reader in &readers {
                at(&cluster, seat, &format!("PUT /v1/sessions/{reader}")).is(200);
            }
            at(&cluster, seat, "POST /v1/locks/store?wait=0s").is(409);
        }
    }
    cluster.stop(2, Signal::SIGTERM);
    cluster.start_program(2, old);
    cluster.complete();
    release(&cluster, 2, &readers[0]);
    (1..=3).for_each(|seat| drop(at(&cluster, seat, "POST /v1/locks/store?wait=0s").is(409)));
    release(&cluster, 1, &readers[1]);
    for (seat, other) in [(1, 2), (2, 3)] {
        let writer = take(&cluster, seat, "");
        at(&cluster, other, "POST /v1/locks/store?wait=0s&shared=true").is(409);
        release(&cluster, other, &writer);
    }
    assert!(tokens.is_sorted_by(|earlier, later| earlier < later), "{tokens:?}");
    cluster.unharmed();
}

/// The previous release finishes the upgrade at bootstrap, and every seat can still go back to it.
#[test]
fn a_counting_lock_stays_full_through_an_upgrade_and_a_downgrade() {
    const TAKE: &str = "POST /v1/locks/pool?limit=2&ttl=10m&wait=30s";
    let before = history::program();
    let mut cluster = of_before(&before);
    let mut holders = [1, 2].map(|seat| at(&cluster, seat, TAKE).is(200));
    for program in [program(), &before] {
        for (seat, other) in [(1, 2), (2, 3), (3, 1)] {
            restart(&mut cluster, seat, program);
            at(&cluster, seat, "POST /v1/locks/pool?limit=2&wait=0s").is(409);
            // The first holder stays, and the second place passes on.
            at(&cluster, seat, &format!("DELETE /v1/locks/pool?session={}", session_of(&holders[1]))).is(204);
            let next = at(&cluster, other, TAKE).is(200);
            assert!(next.json()["token"].as_u64() > holders[1].json()["token"].as_u64());
            holders[1] = next;
        }
    }
    at(&cluster, 1, &format!("PUT /v1/sessions/{}", session_of(&holders[0]))).is(200);
    cluster.unharmed();
}
