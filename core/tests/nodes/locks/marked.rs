//! Marked locks: the requests that 0.1.2 has left in a store, and those that it still makes during an upgrade.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::recipes::{Lock, LockGuard};
use paxoskv_core::wire::{Message, Op, Turn};
use paxoskv_core::{Cluster, Error, Generation, Listed, Session, SessionId};

use super::old_client::Role::{self, Reader, Writer};
use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop};
use super::stealing::{is_alive, remote_session};

const LONG: Duration = Duration::from_secs(600);

/// Nobody, two readers in places, and a writer in the gate.
const HOLDERS: [&[Role]; 3] = [&[], &[Reader, Reader], &[Writer]];

impl Site {
    /// Returns the TTL session and the token of an old holder of the lock `a`.
    fn old_holder(&mut self, role: Role) -> (SessionId, u64) {
        let old = self.old_client("a");
        self.run(async move {
            let session = old.node.open_session().ttl(LONG).await.unwrap();
            let token = old.acquire(role, &session).await.unwrap().unwrap();
            (session.detach(), token)
        })
    }

    /// Puts an old request within `session` into the gate of `a`. The guard of another lock provides its latch.
    fn old_request(&mut self, role: Role, session: SessionId) -> LockGuard {
        let old = self.old_client("a");
        self.run(async move {
            let session = old.node.resume_session(session).await.unwrap();
            let scope = old.node.lock("scope").bound_to(&session).await.unwrap();
            old.enter_gate(role, scope.session()).await.unwrap().unwrap();
            session.detach();
            scope
        })
    }

    fn ttl_session(&mut self) -> SessionId {
        self.run(self.at(2).open_session().ttl(LONG)).unwrap().detach()
    }

    fn owner_of_gate(&mut self) -> Option<SessionId> {
        let old = self.old_client("a");
        self.run(async move { old.gate().await }).unwrap()?.owner()
    }

    /// Whether a request of the observer is granted without waiting. It is released again.
    fn admits(&mut self, mode: fn(Lock) -> Lock) -> bool {
        let guard = self.run(mode(self.at(OBSERVER).lock("a")).try_now()).unwrap();
        guard.map(|guard| self.run(guard.release()).unwrap()).is_some()
    }

    fn holders(&mut self) -> Vec<(SessionId, u64)> {
        let listed: Vec<Listed> = self.run(self.at(OBSERVER).locks().try_collect()).unwrap();
        listed.iter().map(|holder| (holder.found.owner().unwrap(), holder.found.generation().0)).collect()
    }
}

/// Returns seats that have loaded the marked lock `a` from their stores, its holders, and its highest token so far.
fn stored(roles: &[Role]) -> (Site, Vec<(SessionId, u64)>, u64) {
    let mut site = Site::without_upgrade_key();
    // The lock's own key and its gate each get more generations than a test takes tickets.
    (0..10).for_each(|_| drop(site.run(site.at(1).lock("a")).unwrap()));
    let mut highest = 0;
    for _ in 0..10 {
        let session;
        (session, highest) = site.old_holder(Reader);
        site.run(site.at(1).end_session(session)).unwrap();
    }
    let holders: Vec<_> = roles.iter().map(|role| site.old_holder(*role)).collect();
    (1..=3).for_each(|seat| site.restart(seat, Stop::Kill, 0));
    let highest = holders.last().map_or(highest, |(_, token)| *token);
    (site, holders, highest)
}

#[test]
fn stored_holders_keep_the_lock_and_their_tokens() {
    for roles in HOLDERS {
        let (mut site, holders, highest) = stored(roles);
        assert_eq!(site.holders(), holders);
        let modes = [|lock| lock, |lock: Lock| lock.limit(2), |lock: Lock| lock.limit(3), Lock::shared];
        let (is_free, has_room) = (roles.is_empty(), roles != [Writer]);
        assert_eq!(modes.map(|mode| site.admits(mode)), [is_free, is_free, has_room, has_room], "{roles:?}");
        assert_eq!(site.holders(), holders);

        let waiter = site.begin(site.at(3).lock("a"));
        for (session, token) in holders {
            site.pass(500);
            assert!(!waiter.is_done(), "{roles:?}");
            assert_eq!(site.run(site.at(2).renew_session(session)), Ok(LONG));
            let token = Some(Generation(token));
            assert!(site.run(site.at(2).lock("a").release_for(session, token)).unwrap());
        }
        site.until(|| waiter.is_done());
        assert!(waiter.take().unwrap().token().0 > highest, "{roles:?}");
    }
}

#[test]
fn stored_holders_lose_the_lock_to_a_thief() {
    for roles in HOLDERS {
        let (mut site, holders, highest) = stored(roles);
        let thief = site.run(site.at(OBSERVER).lock("a").steal()).unwrap();
        assert!(holders.iter().all(|(session, _)| !is_alive(&mut site, *session)), "{roles:?}");
        let stolen = thief.token();
        assert_eq!(site.holders(), [(thief.session().id(), stolen.0)]);
        drop(thief);
        assert!(highest < stolen.0 && stolen < site.run(site.at(1).lock("a")).unwrap().token(), "{roles:?}");
    }
}

/// `end` must end the whole request of a reader that has stopped between the gate and its place.
fn check_stuck_reader(end: fn(&mut Site, SessionId)) {
    let mut site = Site::new();
    let session = site.ttl_session();
    let (scope, old) = (site.old_request(Reader, session), site.old_client("a"));
    assert!(!site.admits(|lock| lock));
    end(&mut site, session);
    assert_eq!(site.run(async move { old.take_place(1, scope.session()).await }), Err(Error::LeaseEnded));
    assert!(is_alive(&mut site, session));
}

#[test]
pub(super) fn releasing_a_reader_in_the_gate_ends_its_request() {
    check_stuck_reader(|site, session| {
        assert!(site.run(site.at(2).lock("a").release_for(session, None)).unwrap())
    });
}

#[test]
fn a_thief_ends_the_request_of_a_reader_in_the_gate() {
    check_stuck_reader(|site, _| drop(site.run(site.at(2).lock("a").steal()).unwrap()));
}

#[test]
fn a_shared_try_waits_for_a_reader_to_leave_the_gate() {
    let mut site = Site::new();
    let session = site.ttl_session();
    let scope = site.old_request(Reader, session);
    let shared = site.begin(site.at(1).lock("a").shared().try_now());
    site.pass(200);
    drop(scope);
    site.until(|| shared.is_done());
    assert!(shared.take().unwrap().is_some());
}

#[test]
fn a_thief_spares_the_session_of_a_writer_that_waits_in_the_gate() {
    for open in [Site::ttl_session, remote_session] {
        let mut site = Site::new();
        let ((reader, _), writer) = (site.old_holder(Reader), open(&mut site));
        let _scope = site.old_request(Writer, writer);
        let _thief = site.run(site.at(3).lock("a").steal()).unwrap();
        assert_eq!([reader, writer].map(|session| is_alive(&mut site, session)), [false, true]);
    }
}

#[test]
fn a_remote_writer_that_is_granted_the_lock_during_a_steal_cannot_renew() {
    let mut grants = 0;
    for delay in (0..120).step_by(8) {
        let mut site = Site::new();
        let ((reader, _), writer) = (site.old_holder(Reader), remote_session(&mut site));
        let _scope = site.old_request(Writer, writer);
        let thief = site.begin(site.at(OTHER_OBSERVER).lock("a").steal());
        site.pass(delay);
        site.run(site.at(1).end_session(reader)).unwrap();
        let is_granted = site.holders().iter().any(|(session, _)| *session == writer);
        site.until(|| thief.is_done());
        assert!(!(is_granted && is_alive(&mut site, writer)), "after {delay} ms");
        grants += u32::from(is_granted);
    }
    assert!(grants > 0);
}

#[test]
fn a_steal_that_is_refused_evicts_nobody_from_the_gate() {
    let mut site = Site::new();
    let ((reader, _), writer) = (site.old_holder(Reader), site.ttl_session());
    let _scope = site.old_request(Writer, writer);
    let session = site.run(site.at(1).resume_session(reader)).unwrap();
    let error = site.run(site.at(1).lock("a").bound_to(&session).steal()).unwrap_err();
    assert_eq!((error.code(), site.owner_of_gate()), ("InvalidArgument", Some(writer)));
}

#[test]
fn a_thief_also_evicts_a_writer_that_overtakes_its_counter() {
    let (mut site, holders, _) = stored(&[Writer]);
    site.lose(|message| {
        matches!(message, Message::Request { op: Op::Put { turn: Some(Turn::First), .. }, .. })
    });
    let thief = site.begin(site.at(OBSERVER).lock("a").steal());
    site.pass(300);
    let (second, token) = site.old_holder(Writer);
    site.until(|| thief.is_done());
    assert!(thief.take().unwrap().token().0 > token);
    assert_eq!([holders[0].0, second].map(|session| is_alive(&mut site, session)), [false; 2]);
}

/// The holders of one lock that have begun their work, with their tokens.
#[derive(Clone)]
struct Resource {
    name: String,
    users: Rc<RefCell<Vec<(Role, u64)>>>,
}

impl Resource {
    /// Checks exclusion and tokens. A victim hears of a theft late, so it counts only while its own key is in force.
    async fn work(&self, node: &Cluster, session: &Session, role: Role, token: u64) -> Result<(), Error> {
        let (name, earlier) = (&self.name, self.users.borrow().clone());
        let (prefix, own) = (format!("{name}/"), format!("{name}/{token}"));
        assert!(node.put(&own, role == Reader).bound_to(session).await?.won(), "{name}: a token repeats");
        let precedes = |(other, theirs): &(Role, u64)| *theirs < token || [role, *other] == [Reader; 2];
        assert!(earlier.iter().all(precedes), "{name}: token {token} after {earlier:?}");
        self.users.borrow_mut().push((role, token));
        for _ in 0..4 {
            let all: Vec<Listed> = node.keys(&prefix).consistent().try_collect().await?;
            node.get(&own).await?.ok_or(Error::LeaseEnded)?;
            assert!(
                all.len() == 1 || all.iter().all(|user| user.found.value() == Ok(true)),
                "{name}: two holders"
            );
        }
        Ok(())
    }

    async fn lock_and_work(self, node: Cluster, role: Role, steals: bool) -> Result<(), Error> {
        let lock = if role == Reader { node.lock(&self.name).shared() } else { node.lock(&self.name) };
        let guard = if steals { lock.steal().await? } else { lock.await? };
        self.work(&node, guard.session(), role, guard.token().0).await
    }
}

#[test]
fn old_and_new_requests_never_hold_a_lock_together() {
    let (mut site, mut by_gate, mut by_line) = (Site::new(), 0, 0);
    for (role, steals) in [(Reader, false), (Writer, false), (Writer, true)] {
        for (delay, is_marked) in (0..250).step_by(35).flat_map(|delay| [(delay, true), (delay, false)]) {
            let name = format!("{role:?}, steals: {steals}, marked: {is_marked}, after {delay} ms");
            let (old, resource) = (site.old_client(&name), Resource { name, users: Rc::default() });
            if is_marked {
                let old = old.clone();
                site.run(async move { old.mark().await }).unwrap();
            }
            let old_requests = [Reader, Writer, Reader].map(|role| {
                let (old, resource) = (old.clone(), resource.clone());
                site.begin(async move {
                    let session = old.node.open_session().await?;
                    match old.acquire(role, &session).await? {
                        Some(token) => resource.work(&old.node, &session, role, token).await.map(|()| true),
                        None => resource.lock_and_work(old.node, role, false).await.map(|()| false),
                    }
                })
            });
            site.pass(delay);
            let new =
                site.begin(resource.clone().lock_and_work(site.at(1 + (delay % 4) as u8), role, steals));
            site.until(|| new.is_done() && old_requests.iter().all(|request| request.is_done()));
            assert_eq!(new.take(), Ok(()), "{}", resource.name);
            for request in old_requests {
                match request.take() {
                    Ok(true) => by_gate += 1,
                    Ok(false) => by_line += 1,
                    Err(error) => assert!(steals && error == Error::LeaseEnded, "{}: {error}", resource.name),
                }
            }
        }
    }
    assert!(by_gate > 20 && by_line > 20, "{by_gate} requests took the gate, and {by_line} the line");
}
