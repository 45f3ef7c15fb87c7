//! A timeout names its key or claim, and that of a claim its holders.

use std::time::Duration;

use paxoskv_core::{Error, Settings};
use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::test;

const OBSERVER: u8 = 5;
const TIMEOUT: Duration = Duration::from_secs(2);

fn subject<T>(result: Result<T, Error>) -> String {
    let message = result.err().unwrap().to_string();
    message.split_once(" (").unwrap().1.strip_suffix(')').unwrap().into()
}

#[test]
fn a_call_without_a_quorum_names_its_key() {
    let mut fleet = Fleet::new(Settings::default(), 0, &[1, 2, 3]);
    let node = fleet.node(1);
    let version = fleet.world.run(node.set("a\n", &1)).unwrap().version();
    fleet.isolate(1);
    let world = &mut fleet.world;
    let subjects = [
        subject(world.run(node.get("a\n").timeout(TIMEOUT))),
        subject(world.run(node.set("a\n", &2).timeout(TIMEOUT))),
        subject(world.run(node.swap("a\n", version, &2).timeout(TIMEOUT))),
        subject(world.run(node.update("a\n", |_| 2).timeout(TIMEOUT))),
        subject(world.run(node.erase("a\n").timeout(TIMEOUT))),
    ];
    assert_eq!(subjects, [r#"key "a\n""#; 5]);
    assert_eq!(subject(world.run(node.put(&7, &1).bucket("b").timeout(TIMEOUT))), r#"key 7 in bucket "b""#);
    assert_eq!(subject(world.run(node.lock("door").timeout(TIMEOUT))), r#"lock "door""#);
    assert_eq!(subject(world.run(node.election("e").call(&1).timeout(TIMEOUT))), r#"election "e""#);
}

#[test]
fn a_request_that_times_out_names_the_holders() {
    let mut fleet = Fleet::new(Settings::default(), 0, &[1, 2, 3, OBSERVER]);
    let (holder, waiters) = (fleet.node(1), [2, OBSERVER].map(|node| fleet.node(node)));
    let world = &mut fleet.world;
    let door = world.run(holder.lock("door").held_by("anna")).unwrap();
    let readers = [(); 2].map(|()| world.run(holder.lock("book").shared()).unwrap());
    let leader = world.run(holder.election("chair").campaign(&7)).unwrap();
    let [door, reader, leader] = [door.session().id(), readers[0].session().id(), leader.session().id()];
    for node in waiters {
        assert_eq!(
            subject(world.run(node.lock("door").timeout(TIMEOUT))),
            format!(r#"lock "door", held by "anna" in session {door}"#)
        );
        assert_eq!(
            subject(world.run(node.lock("book").timeout(TIMEOUT))),
            format!(r#"lock "book", held by session {reader} and 1 more"#)
        );
        assert_eq!(
            subject(world.run(node.election("chair").campaign(&8).timeout(TIMEOUT))),
            format!(r#"election "chair", held by 7 in session {leader}"#)
        );
    }
}
