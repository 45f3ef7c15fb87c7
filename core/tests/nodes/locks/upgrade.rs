//! The upgrade key, and the releases of the seats.

use std::time::Duration;

use paxoskv_core::Settings;
use paxoskv_core::recipes::Lock;
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame, write_frame};

use super::site::{OBSERVER, Site, Stop};

const VERSION: &str = env!("CARGO_PKG_VERSION");

#[test]
fn a_new_cluster_has_the_upgrade_key() {
    assert!(Site::new().has_upgrade_key());
}

#[test]
fn the_first_shared_or_counting_request_puts_the_upgrade_key() {
    for mode in [Lock::shared, |lock: Lock| lock.limit(2)] {
        let mut site = Site::without_upgrade_key();
        drop(site.run(site.at(1).lock("pool")).unwrap());
        assert!(!site.has_upgrade_key());
        let requests = [2, OBSERVER].map(|host| site.begin(mode(site.at(host).lock("pool"))));
        site.until(|| requests.iter().all(|request| request.is_done()));
        let guards = requests.map(|request| request.take().unwrap());
        assert!(site.run(site.at(3).lock("pool").limit(2).try_now()).unwrap().is_none());
        assert!(guards.iter().all(|guard| guard.is_held()) && site.has_upgrade_key());
    }
}

#[test]
fn an_exclusive_request_puts_the_upgrade_key_at_a_marked_lock() {
    Site::with_markers(|| {
        let mut site = Site::new();
        drop(site.run(site.at(OBSERVER).lock("a")).unwrap());
        assert!(site.has_upgrade_key());
    });
}

#[test]
fn every_node_reports_the_releases_of_the_seats() {
    let mut site = Site::new();
    site.network.intercept(|from, _, event| {
        if let (Event::Frame { bytes, .. }, "1") = (event, from) {
            let mut messages = read_frame(bytes).unwrap();
            for message in &mut messages {
                if let Message::Limits { limits } = message {
                    *limits.settings.last_mut().unwrap() = 1 << 16 | 2;
                }
            }
            *bytes = write_frame(&messages);
        }
        Duration::ZERO
    });
    site.stop(1, Stop::Leave);
    site.start(1, Settings::default());
    site.pass(2_000);
    let versions = |site: &mut Site, host| -> Vec<String> {
        let seats = site.run(site.at(host).releases()).unwrap();
        seats.into_iter().map(|seat| seat.version.unwrap_or_default()).collect()
    };
    assert_eq!(versions(&mut site, 2), ["0.1.2", VERSION, VERSION]);
    let node = site.at(2);
    let warnings = site.run(async move { node.warnings().await }).unwrap();
    assert!(warnings.iter().any(|warning| warning.contains("0.1.2 at seat 1")), "{warnings:?}");
    [1, 3].into_iter().for_each(|seat| site.stop(seat, Stop::Leave));
    site.pass(100);
    for host in [2, OBSERVER] {
        assert_eq!(versions(&mut site, host), ["", VERSION, ""], "at {host}, without a quorum");
    }
}
