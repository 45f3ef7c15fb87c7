//! Backups of a cluster that is in use, and new clusters that are made of them, or of what is left of an old one.

use std::os::unix::fs::symlink;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use paxoskv_harness::processes::{Cluster, Process, run, until};

/// Which of the keys `order-0`, `order-1` and so on are in a backup.
fn in_order(file: &str) -> Vec<usize> {
    let listed = run(&["inspect", file, "--list"]).done();
    let mut found: Vec<usize> =
        listed.text().lines().filter_map(|key| key.strip_prefix("order-")?.parse().ok()).collect();
    found.sort_unstable();
    found
}

#[test]
fn a_backup_has_all_that_was_put_before_anything_that_it_has() {
    let cluster = Cluster::up(&[]);
    let load = cluster.command(3, &["bench", "--seconds", "8", "--clients", "16"]);
    let (count, is_over) = (AtomicUsize::new(0), AtomicBool::new(false));
    std::thread::scope(|scope| {
        // One after the other, at another seat each time.
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                let n = count.load(Ordering::Relaxed);
                cluster.run([1, 2, 3][n % 3], &["put", &format!("order-{n}"), "1"]).done();
                count.store(n + 1, Ordering::Relaxed);
            }
        });
        for n in 0..6 {
            let so_far = count.load(Ordering::Relaxed);
            until("more puts", || (count.load(Ordering::Relaxed) >= so_far + 3).then_some(()));
            let file = cluster.folder().join(format!("backup-{n}")).display().to_string();
            let before = count.load(Ordering::Relaxed);
            cluster.run([1, 2, 3][n % 3], &["backup", &file]).done();
            let found = in_order(&file);
            assert_eq!(found, (0..found.len()).collect::<Vec<_>>(), "none is missing among them");
            assert!(found.len() >= before, "{} of the {before} keys that were there", found.len());
        }
        is_over.store(true, Ordering::Relaxed);
    });
    load.end().done();
    cluster.unharmed();
}

#[test]
fn a_backup_becomes_a_new_cluster_which_the_old_one_s_members_do_not_join() {
    let mut cluster = Cluster::up(&[]);
    cluster.run(1, &["put", "kept", r#"{"a":[1,2.5]}"#]).done();
    for _ in 0..2 {
        cluster.run(1, &["put", "erased", "1", "--erasable"]).done();
        cluster.run(1, &["erase", "erased"]).done();
    }
    cluster.run(1, &["set", "banned", "1", "--ttl", "24h"]).done();
    let file = cluster.folder().join("backup").display().to_string();
    assert_eq!(cluster.json(2, &["backup", &file])["keys"], 2);
    let about = run(&["inspect", &file, "--json"]).done().json();
    assert_eq!((&about["kind"], &about["keys"], &about["vacant"]), (&"backup".into(), &2.into(), &1.into()));
    (1..=3).for_each(|seat| cluster.kill(seat));

    let data = cluster.folder().join("new").display().to_string();
    let restored = run(&["restore", &file, "--data", &data]).done();
    assert!(restored.line().contains("paxoskv node 1"), "{restored:?}");
    assert!(
        run(&["restore", &file, "--data", &data]).failed(1).contains("already"),
        "nothing is overwritten"
    );
    cluster.start_by(&cluster.arguments(1).with("--data", &data));
    assert_eq!(cluster.run(1, &["get", "kept"]).done().line(), r#"{"a":[1,2.5]}"#);
    assert_eq!(cluster.json(1, &["get", "banned", "--show-expiry"])["ttl_ms"], 24 * 3_600_000);
    let token = cluster.json(1, &["put", "erased", "2", "--erasable"])["generation"].as_u64().unwrap();
    assert!(token >= 1 << 40, "none that was given since is given again");

    let old = cluster.arguments(2).start();
    old.logs("two clusters with the same name");
    drop(old);
    for seat in 2..=3 {
        let data = cluster.folder().join(format!("new-{seat}")).display().to_string();
        cluster.start_by(
            &cluster.arguments(seat).without("--cluster-size").with("--data", data).and(&["--spare"]),
        );
    }
    until("two nodes that wait", || {
        let status = cluster.json(1, &["status"]);
        let waiting = status["seats"].as_array()?.iter().filter(|seat| seat["state"] == "waiting");
        (waiting.count() == 2).then_some(())
    });
    cluster.run(1, &["resize", "3"]).done();
    cluster.unharmed();
}

#[test]
fn a_second_restore_hands_out_higher_tokens_than_the_first() {
    let mut cluster = Cluster::up(&[]);
    let folder = cluster.folder().to_owned();
    let path = |name: &str| folder.join(name).display().to_string();
    let at = cluster.address(1);
    let shared_token = || -> u64 {
        let lock = ["lock", "door", "--shared", "--at", &at, "--", "sh", "-c", "echo $PAXOSKV_FENCING_TOKEN"];
        run(&lock).done().line().parse().unwrap()
    };
    let mut highest = shared_token();
    cluster.run(1, &["backup", &path("backup")]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    let (backup, store) = (path("backup"), cluster.data(1).display().to_string());
    let sources = [&[&*backup][..], &[&backup], &["--from-stores", &store], &["--from-stores", &store]];
    for (n, source) in sources.into_iter().enumerate() {
        let data = path(&format!("new-{n}"));
        let restored = run(&[&["restore", "--data", &data], source].concat());
        assert_eq!(restored.status, Some(0), "{restored:?}");
        cluster.start_by(&cluster.arguments(1).with("--data", &data));
        let tokens = [cluster.json(1, &["put", "new", "1"])["generation"].as_u64().unwrap(), shared_token()];
        assert!(tokens.iter().all(|token| *token > highest && *token < 1 << 53), "{source:?}: {tokens:?}");
        highest = tokens[0].max(tokens[1]);
        cluster.kill(1);
    }
}

/// The folder of a container is a volume, which can be neither removed nor renamed.
#[test]
fn a_backup_is_restored_into_a_folder_that_is_there() {
    let mut cluster = Cluster::up(&[]);
    let folder = cluster.folder().to_owned();
    let path = |name: &str| folder.join(name).display().to_string();
    cluster.run(1, &["put", "kept", "1"]).done();
    cluster.run(1, &["backup", &path("backup")]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    for made in ["volume/lost+found", "linked", "used/taken-out"] {
        std::fs::create_dir_all(path(made)).unwrap();
    }
    symlink(path("linked"), path("link")).unwrap();
    for data in ["volume", "link", "used", "with-a-slash/"].map(path) {
        run(&["restore", &path("backup"), "--data", &data]).done();
        cluster.start_by(&cluster.arguments(1).with("--data", &data));
        assert_eq!(cluster.run(1, &["put", "kept", "2"]).done().line(), "1", "{data}");
        assert_eq!(cluster.json(1, &["put", "new", "2"])["won"], true, "{data}");
        cluster.kill(1);
    }
}

#[test]
fn a_backup_goes_through_pipes_and_links() {
    let cluster = Cluster::up(&[]);
    let path = |name: &str| cluster.folder().join(name).display().to_string();
    cluster.run(1, &["put", "kept", "1"]).done();

    assert!(Command::new("mkfifo").arg(path("pipe")).status().unwrap().success());
    let reader = Process::start(&["inspect", &path("pipe"), "--list"], b"");
    cluster.run(1, &["backup", &path("pipe")]).done();
    assert!(!cluster.folder().join("pipe").is_file(), "a file has taken the place of the pipe");
    assert_eq!(reader.end().done().line(), "kept");

    std::fs::write(path("linked"), "an earlier backup").unwrap();
    symlink(path("linked"), path("link")).unwrap();
    cluster.run(1, &["backup", &path("link")]).done();
    let backup = std::fs::read(path("linked")).unwrap();
    assert_eq!(Process::start(&["inspect", "-", "--list"], &backup).end().done().line(), "kept");
    let restore = ["restore", "-", "--data", &path("new"), "--cluster", "it's\x1b[2J"];
    let restored = Process::start(&restore, &backup).end().done();
    assert!(restored.line().contains(r"--cluster $'it\'s\u001b[2J'"), "{restored:?}");
    assert_eq!(run(&["inspect", &path("new"), "--list"]).done().line(), "kept");
    assert!(run(&["inspect", &path("new")]).done().text().contains(r"it's\u001b[2J"));
}

#[test]
fn what_is_left_of_a_cluster_without_a_quorum_becomes_a_new_one() {
    let mut cluster = Cluster::up(&[]);
    // Without seat 2 a put is on the disk of seat 3 before it is answered.
    cluster.kill(2);
    cluster.run(1, &["set", "kept", "1", "--ttl", "24h"]).done();
    let (old, data) =
        (cluster.data(3).display().to_string(), cluster.folder().join("new").display().to_string());
    let in_use = run(&["inspect", &old]).failed(1).to_owned();
    assert!(in_use.contains("in use by another process"), "{in_use}");
    [1, 3].into_iter().for_each(|seat| cluster.kill(seat));
    let about = run(&["inspect", &old, "--json"]).done().json();
    assert_eq!((&about["kind"], &about["seat"], &about["keys"]), (&"store".into(), &3.into(), &1.into()));

    let restored = run(&["restore", "--from-stores", &old, "--data", &data]);
    assert_eq!(restored.status, Some(0), "{restored:?}");
    assert!(restored.err[0].contains("1 of 3 seats are not a quorum"), "{restored:?}");
    cluster.start_by(&cluster.arguments(1).with("--data", &data));
    let kept = cluster.json(1, &["get", "kept", "--show-expiry"]);
    assert_eq!((&kept["value"], &kept["ttl_ms"]), (&1.into(), &(24 * 3_600_000).into()));
}

#[test]
fn a_huge_file_in_the_place_of_a_store_is_refused_unread() {
    for name in ["log-1", "store.redb", "store-000001-000001.log"] {
        let folder = tempfile::tempdir().unwrap();
        // It is sparse, and larger than any machine's memory.
        std::fs::File::create(folder.path().join(name)).unwrap().set_len(1 << 40).unwrap();
        let refused = run(&["inspect", &folder.path().display().to_string()]);
        assert!(refused.failed(1).contains("damaged"), "{refused:?}");
    }
}

#[test]
fn what_is_no_backup_is_said_to_be_none() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("backup").display().to_string();
    std::fs::write(&file, "PaxosKV backup 1\nand nothing else").unwrap();
    let data = folder.path().join("data").display().to_string();
    for arguments in [&["inspect", &file][..], &["restore", &file, "--data", &data]] {
        assert!(run(arguments).failed(1).contains(&file));
    }
    assert!(folder.path().join("data/restore.unfinished").exists());
    assert!(run(&["inspect", &format!("{file}-missing")]).failed(1).contains("No such file"));
    run(&["restore"]).failed(2);
}

#[test]
fn no_node_starts_on_a_failed_restore_and_the_restore_can_be_repeated() {
    let mut cluster = Cluster::up(&[]);
    let [file, data] = ["backup", "new"].map(|name| cluster.folder().join(name).display().to_string());
    cluster.run(1, &["put", "kept", "1"]).done();
    cluster.run(1, &["backup", &file]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    let node = cluster.arguments(1).with("--data", &data);
    let restore_missing = || run(&["restore", &format!("{file}-missing"), "--data", &data]);
    assert!(restore_missing().failed(1).contains("No such file"));
    assert!(node.start().end().failed(1).contains("did not finish"));
    let backup = std::fs::read(&file).unwrap();
    let restore = Process::start(&["restore", "-", "--data", &data], &backup[..backup.len() - 1]);
    assert!(restore.end().failed(1).contains("truncated"));
    for _ in 0..2 {
        assert!(node.start().end().failed(1).contains("did not finish"));
    }
    run(&["restore", &file, "--data", &data]).done();
    let marker = cluster.folder().join("new/restore.unfinished");
    restore_missing().failed(1);
    assert!(!marker.exists(), "a complete store was marked");
    // As after a crash in the last step of a restore.
    std::fs::write(&marker, "").unwrap();
    cluster.start_by(&node);
    assert_eq!(cluster.run(1, &["get", "kept"]).done().line(), "1");
    assert!(!marker.exists());
}
