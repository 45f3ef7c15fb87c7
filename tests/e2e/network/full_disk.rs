//! Another program fills the disk of seat 1. That disk is a small tmpfs, which only root can mount.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Signal, until};

struct Disk(PathBuf);

impl Disk {
    fn mount(path: PathBuf) -> Self {
        fs::create_dir(&path).unwrap();
        let mounted =
            Command::new("mount").args(["-t", "tmpfs", "-o", "size=64m", "disk"]).arg(&path).status();
        assert!(mounted.unwrap().success());
        Self(path)
    }

    /// Takes all but `free` bytes.
    fn fill(&self, free: u64) {
        let mut file = File::options().create(true).append(true).open(self.0.join("other")).unwrap();
        assert_eq!(io::copy(&mut io::repeat(1), &mut file).unwrap_err().kind(), ErrorKind::StorageFull);
        file.set_len(file.metadata().unwrap().len() - free).unwrap();
    }

    fn clear(&self) {
        fs::remove_file(self.0.join("other")).unwrap();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        Command::new("umount").arg("--lazy").arg(&self.0).status().ok();
    }
}

fn start() -> (Cluster, Disk) {
    let mut cluster = Cluster::default();
    let disk = Disk::mount(cluster.data(1));
    cluster.start_all();
    (cluster, disk)
}

/// Writes 200 kB to each key.
#[track_caller]
fn write(cluster: &Cluster, seat: u8, keys: Range<u8>) {
    for key in keys {
        ask(&cluster.address(seat), &format!("PUT /v1/kv/k{key}?timeout=50s"), &[], &vec![b'v'; 200_000])
            .is(200);
    }
}

fn warns(cluster: &Cluster, words: &str) -> bool {
    cluster.run(2, &["status"]).text().contains(words)
}

fn metric(cluster: &Cluster, name: &str) -> u64 {
    let text = String::from_utf8(ask(&cluster.address(1), "GET /metrics", &[], b"").body).unwrap();
    text.lines().find_map(|line| line.strip_prefix(&format!("paxoskv_{name} "))?.parse().ok()).unwrap()
}

#[test]
fn a_seat_waits_for_space_while_the_others_go_on() {
    let (mut cluster, disk) = start();
    disk.fill(0);
    write(&cluster, 2, 0..20);
    cluster.node(1).logs("the disk is full");
    until("the stall", || (metric(&cluster, "disk_stalled") == 1).then_some(()));
    until("the warning", || warns(&cluster, "seat 1: its disk is full").then_some(()));
    for seat in 1..=3 {
        let address = cluster.address(seat);
        ask(&address, &format!("PUT /v1/kv/leader{seat}?set&ttl=1m&timeout=50s"), &[], b"1").is(200);
        ask(&address, &format!("POST /v1/locks/job{seat}?wait=50s"), &[], b"").is(200);
        let keys = cluster.run(seat, &["keys", "--consistent", "--timeout", "50s"]).done().out;
        assert!(keys.contains(&format!("leader{seat}")), "{keys:?}");
    }

    disk.clear();
    until("the recovery", || {
        let has_room = metric(&cluster, "seat_quota_bytes") > 10_000_000;
        (has_room && !warns(&cluster, "is full") && !warns(&cluster, "is short")).then_some(())
    });
    cluster.kill(3);
    write(&cluster, 2, 20..21);
    cluster.restart(&cluster.arguments(1), Signal::SIGKILL);
    assert_eq!(cluster.run(1, &["keys"]).done().out.iter().filter(|key| key.starts_with('k')).count(), 21);
}

#[test]
fn a_restart_on_a_full_disk_does_not_limit_the_others() {
    let (mut cluster, disk) = start();
    write(&cluster, 1, 0..10);
    cluster.kill(1);
    disk.fill(0);
    cluster.start(1).logs("the disk is full");
    cluster.stop(1, Signal::SIGTERM);
    cluster.start(1).logs("the disk is full");
    disk.fill(1 << 20);
    cluster.complete();
    cluster.restart(&cluster.arguments(2), Signal::SIGKILL);
    cluster.complete();
    until("the warning", || warns(&cluster, "seat 1 is short of space").then_some(()));
    assert!(metric(&cluster, "seat_quota_bytes") < metric(&cluster, "quota_bytes"));
    write(&cluster, 2, 10..20);
    cluster.stop(1, Signal::SIGTERM);
    write(&cluster, 2, 20..21);
}
