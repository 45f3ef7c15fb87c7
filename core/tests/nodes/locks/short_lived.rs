//! Clients that join for a few calls leave no records of their own.

use std::time::Duration;

use paxoskv_core::{Cluster, Error, Settings, SwapId};

use super::site::{OBSERVER, Site, Stop};

const TTL: Duration = Duration::from_secs(1);

fn settings() -> Settings {
    Settings { keep_names_for: Duration::from_secs(1), ..Settings::default() }
}

async fn visit(client: Cluster, n: u32) -> Result<(), Error> {
    client.set("set", &n).await?;
    client.update("count", |count: Option<u32>| count.unwrap_or(0) + 1).await?;
    let version = client.set("erased", &n).await?.version();
    assert!(client.erase("erased").if_version(version).await?);
    client.put("expiring", &n).expires_in(Duration::from_millis(50)).await?;
    client.lock("lock").ttl(TTL).await?.release().await?;
    let session = client.open_session().ttl(TTL).await?;
    client.lock("within").bound_to(&session).await?.detach();
    session.close().await
}

/// Runs clients one after another, and returns each seat's number of records once theirs have expired.
fn serve(site: &mut Site, clients: u32, seats: &[u8]) -> Vec<u64> {
    for n in 0..clients {
        site.run(visit(site.at(OBSERVER), n)).unwrap();
        site.stop(OBSERVER, if n % 2 == 0 { Stop::Leave } else { Stop::Kill });
        site.start(OBSERVER, settings());
        site.pass(50);
    }
    site.pass(6_000);
    seats.iter().map(|seat| site.at(*seat).counters().keys).collect()
}

#[test]
fn short_lived_clients_leave_no_records_even_while_a_seat_is_down() {
    let mut site = Site::with(|_| {}, |_| settings());
    let records = serve(&mut site, 15, &[1])[0];
    site.run(visit(site.at(OBSERVER), 0)).unwrap();
    site.stop(3, Stop::Kill);
    assert_eq!(serve(&mut site, 30, &[1, 2]), [records; 2]);
    site.start(3, settings());
    // Seat 3 can have missed the last swap of a lane, and then adds the horizon of another key.
    let after = serve(&mut site, 0, &[1, 2, 3]);
    assert!(after.iter().all(|after| *after <= records + 1), "{records} records have become {after:?}");
}

#[test]
fn only_a_retry_gets_an_unknown_outcome_for_an_old_version() {
    let mut site = Site::with(|_| {}, |_| settings());
    let (client, [won, erased, late]) = (site.at(OBSERVER), [1, 2, 3].map(|n| SwapId::first([n; 16])));
    let first = site.run(client.set("key", &0)).unwrap().version();
    site.run(client.swap("key", first, &1).id(won)).unwrap();
    let last = site.run(client.set("key", &2)).unwrap().version();
    site.pass(4_000);
    assert_eq!(site.run(client.swap("key", first, &1).retry(won)).err(), Some(Error::Forgotten));
    assert!(!site.run(client.swap("key", first, &3).id(late)).unwrap().unwrap().won());

    assert_eq!(site.run(client.erase("key").if_version(last).id(erased)), Ok(true));
    site.pass(4_000);
    assert_eq!(site.run(client.erase("key").if_version(last).retry(erased)), Err(Error::Forgotten));
    assert_eq!(site.run(client.erase("key").if_version(last).id(late.next())), Ok(false));
}

#[test]
fn the_latches_of_nested_claims_rise_although_seats_restart() {
    let mut site = Site::new();
    let client = site.at(OBSERVER);
    let mut held = vec![site.run(client.lock("0").ttl(60 * TTL)).unwrap()];
    let mut outer = Vec::new();
    for n in 1..9 {
        (1..=3).for_each(|seat| site.restart(seat, Stop::Kill, 0));
        let inner = site.run(client.lock(n.to_string()).bound_to(held[n - 1].session())).unwrap();
        let chosen = site.run(client.put(&n, &n).bound_to(inner.session())).unwrap();
        assert!(chosen.found().leases().starts_with(&outer));
        outer = chosen.found().leases().to_vec();
        held.push(inner);
    }
}

#[test]
fn the_clones_of_a_put_are_one_request() {
    let mut site = Site::new();
    let put = site.at(OBSERVER).put("key", &1).erasable();
    assert!(site.run(put.clone()).unwrap().won() && site.run(put).unwrap().won());
}
