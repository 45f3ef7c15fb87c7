//! Locks before, during and after the end of an upgrade.

use futures::TryStreamExt;
use paxoskv_core::{Error, Rule, Rules, Settings};

use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop, pose_as_older};

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn downgrade(site: &mut Site, hosts: &'static [u8]) {
    pose_as_older(&site.network, hosts);
    for host in hosts {
        site.stop(*host, Stop::Leave);
        site.start(*host, Settings::default());
    }
    site.pass(2_000);
}

fn versions(site: &mut Site, host: u8) -> Vec<Option<String>> {
    site.run(site.at(host).upgrade()).unwrap().seats.into_iter().map(|seat| seat.version).collect()
}

#[test]
fn a_new_cluster_is_finished_from_its_first_call() {
    let mut world = paxoskv_support::virtual_time::World::new();
    let first = world.seat(1);
    let lock = world.begin(first.lock("pool").limit(2));
    let _second = world.seat(2);
    world.pass_until(std::time::Duration::from_secs(5), || lock.is_done());
    assert!(lock.take().unwrap().is_held() && world.run(first.upgrade()).unwrap().is_finished);
}

#[test]
fn a_limit_needs_a_finished_upgrade() {
    let mut site = Site::unfinished();
    let error = site.run(site.at(OBSERVER).lock("pool").limit(2)).unwrap_err();
    assert!(matches!(&error, Error::Unsupported { why } if why.contains("upgrade --finish")), "{error}");
    assert!(!site.run(site.at(OBSERVER).upgrade()).unwrap().is_finished);
    for _ in 0..2 {
        assert!(site.run(site.at(2).finish_upgrade()).unwrap().is_finished);
    }
    assert!(site.run(site.at(OBSERVER).lock("pool").limit(2)).unwrap().is_held());
}

#[test]
fn every_node_reports_a_mixed_cluster() {
    let mut site = Site::unfinished();
    downgrade(&mut site, &[1]);
    for host in [2, OBSERVER] {
        assert_eq!(versions(&mut site, host), ["0.1.0", VERSION, VERSION].map(|it| Some(it.to_owned())));
    }
    let node = site.at(2);
    let warnings = site.run(async move { node.warnings().await }).unwrap();
    assert!(warnings.iter().any(|warning| warning.contains("0.1.0 at seat 1")), "{warnings:?}");
    downgrade(&mut site, &[1, 2, 3]);
    assert_eq!(versions(&mut site, OBSERVER), vec![Some("0.1.0".to_owned()); 3]);
}

#[test]
fn finishing_needs_every_seat_and_names_old_clients() {
    let mut site = Site::unfinished();
    let refusal = |site: &mut Site| site.run(site.at(OBSERVER).finish_upgrade()).unwrap_err().to_string();
    downgrade(&mut site, &[3]);
    assert!(refusal(&mut site).contains("seat 3 runs release 0.1.0"));
    site.stop(3, Stop::Leave);
    site.pass(100);
    assert!(refusal(&mut site).contains("seat 3 is down"));
    downgrade(&mut site, &[OTHER_OBSERVER]);
    site.start(3, Settings::default());
    site.pass(2_000);
    let old = site.run(site.at(OTHER_OBSERVER).session()).unwrap().id().incarnation.node;
    assert_eq!(site.run(site.at(OBSERVER).finish_upgrade()).unwrap().old_clients, [old]);
}

#[test]
fn an_older_seat_is_refused_afterwards() {
    let mut site = Site::unfinished();
    site.run(site.at(1).finish_upgrade()).unwrap();
    site.pass(1_000);
    site.restart(1, Stop::Kill, 0);
    downgrade(&mut site, &[3]);
    for host in [1, 2] {
        assert_eq!(site.run(site.at(host).status()).unwrap().up(), 2, "at seat {host}");
    }
}

#[test]
fn locks_that_are_held_meanwhile_still_exclude() {
    let mut site = Site::unfinished();
    let readers = [1, 2].map(|host| site.run(site.at(host).lock("read").shared()).unwrap());
    drop(site.run(site.at(1).lock("written").shared()).unwrap());
    let writer = site.run(site.at(1).lock("written")).unwrap();
    let early = site.begin(site.at(3).lock("written").shared());
    site.pass(200);
    site.run(site.at(1).finish_upgrade()).unwrap();

    let third = site.run(site.at(OBSERVER).lock("read").limit(3)).unwrap();
    assert!(site.run(site.at(OBSERVER).lock("read").limit(3).try_now()).unwrap().is_none());
    assert_eq!(site.run(site.at(3).locks().try_collect::<Vec<_>>()).unwrap().len(), 4);
    let (highest, late) = (third.token(), site.begin(site.at(2).lock("written").limit(2)));
    assert!(readers.iter().all(|reader| reader.token() < highest));
    let alone = site.begin(site.at(3).lock("read"));
    drop(third);
    site.pass(500);
    assert!(!early.is_done() && !late.is_done() && !alone.is_done());

    let written = writer.token();
    drop((readers, writer));
    site.until(|| early.is_done() && late.is_done() && alone.is_done());
    assert!(alone.take().unwrap().token() > highest);
    assert!([early, late].into_iter().all(|request| request.take().unwrap().token() > written));
}

#[test]
fn a_thief_evicts_the_holders_of_both_recipes() {
    let mut site = Site::unfinished();
    let old = site.run(site.at(1).lock("a").shared()).unwrap();
    site.run(site.at(1).finish_upgrade()).unwrap();
    let new = site.run(site.at(2).lock("a").shared()).unwrap();
    let thief = site.run(site.at(3).lock("a").steal()).unwrap();
    site.until(|| !old.is_held() && !new.is_held());
    assert!(old.token() < new.token() && new.token() < thief.token());
}

#[test]
fn the_refusal_of_older_seats_is_needed() {
    assert!(Rules::without(Rule::UpgradesAreFinal).fail(an_older_seat_is_refused_afterwards));
}
