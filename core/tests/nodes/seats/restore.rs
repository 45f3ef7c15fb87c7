//! Fencing tokens, keys with a TTL and held locks of restored clusters.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::replica::{Contents, FirstStore, new_store_at};
use paxoskv_core::storage::{Batch, Record};
use paxoskv_core::{BucketKind, Cluster, RequestId, SavedKey, Settings, Storage};

use paxoskv_support::virtual_time::{World, test};

/// A wall clock time in 2025.
const TODAY: Duration = Duration::from_secs(1_750_000_000);

const TTL: Duration = Duration::from_secs(20);

/// A one-seat cluster.
struct Node {
    world: World,
    cluster: Cluster,
    storage: MemoryStorage,
}

impl Node {
    fn new() -> Self {
        Self::on(MemoryStorage::new(), World::new(), [1; 32])
    }

    fn on(storage: MemoryStorage, mut world: World, entropy: [u8; 32]) -> Self {
        let builder = Cluster::builder("test").cluster_size(1).seat(1).storage(storage.clone());
        let built = builder.timer(world.timer.clone()).entropy(entropy).build();
        Self { cluster: world.spawn(built), world, storage }
    }

    fn restored(backup: &[SavedKey], unix: Duration) -> Self {
        let entropy = [unix.subsec_millis() as u8 | 0x80; 32];
        Self::with_records(new_store_at("test", entropy, unix, backup.to_vec()).collect(), entropy)
    }

    fn with_records(puts: Vec<Record>, entropy: [u8; 32]) -> Self {
        let mut world = World::new();
        let storage = world.run(async {
            let mut storage = MemoryStorage::new();
            let opening = storage.open().await.unwrap().opening;
            storage.apply(Batch { opening, puts, removes: Vec::new() }).await.unwrap();
            storage
        });
        Self::on(storage, world, entropy.map(|byte| byte ^ 0x40))
    }

    fn backup(&mut self) -> Vec<SavedKey> {
        self.world.run(self.cluster.backup().try_collect()).unwrap()
    }

    /// Stops the node, and reads its store.
    fn into_contents(self) -> Contents {
        let mut storage = self.storage.clone();
        drop(self);
        Contents::read(World::new().run(async move { storage.open().await }).unwrap().records).unwrap()
    }

    fn by_backup(mut self) -> Self {
        Self::restored(&self.backup(), TODAY + Duration::from_millis(1))
    }

    fn by_store(self) -> Self {
        Self::replacing(&self.into_contents())
    }

    fn replacing(old: &Contents) -> Self {
        Self::with_records(FirstStore::replacing("test", [2; 32], TODAY, old), [2; 32])
    }

    /// Those of these keys that have a value after this many seconds.
    fn alive_after(&mut self, seconds: u64, keys: &[&'static str]) -> Vec<&'static str> {
        self.world.pass(Duration::from_secs(seconds));
        keys.iter().copied().filter(|key| self.world.run(self.cluster.get(*key)).unwrap().is_some()).collect()
    }

    /// Takes tokens of every kind under this name. The key is left with an entry in force.
    fn tokens(&mut self, name: &'static str) -> Vec<u64> {
        let cluster = self.cluster.clone();
        self.world.run(async move {
            cluster.erase(name).await.unwrap();
            let mut tokens = vec![cluster.put(name, &1).erasable().await.unwrap().generation()];
            tokens.push(cluster.election(name).campaign(&1).await.unwrap().token());
            for lock in [cluster.lock(name), cluster.lock(name).shared(), cluster.lock(name)] {
                let guard = lock.await.unwrap();
                tokens.push(guard.token());
                guard.release().await.unwrap();
            }
            tokens.into_iter().map(|token| token.0).collect()
        })
    }

    fn all_tokens(&mut self) -> Vec<u64> {
        ["used", "gate never taken", "new"].map(|name| self.tokens(name)).concat()
    }

    /// Takes more tokens, and returns the highest.
    fn highest_token(&mut self) -> u64 {
        self.all_tokens().into_iter().max().unwrap()
    }

    /// Checks that all tokens are above `highest`, and raises that.
    #[track_caller]
    fn exceeds(&mut self, highest: &mut u64) {
        let tokens = self.all_tokens();
        assert!(tokens.iter().all(|token| *token > *highest && *token < 1 << 53), "{highest}: {tokens:?}");
        *highest = tokens.into_iter().max().unwrap();
    }
}

/// A backup, and the highest token that its cluster handed out afterwards.
fn original() -> (Vec<SavedKey>, u64) {
    let mut node = Node::new();
    node.tokens("used");
    // A shared request that is cancelled after its first step marks the lock, and never takes the gate.
    let mut request = node.cluster.lock("gate never taken").shared().into_future();
    assert!(futures::FutureExt::now_or_never(&mut request).is_none());
    node.world.pass(Duration::from_secs(1));
    drop(request);
    (node.backup(), node.highest_token())
}

#[test]
fn each_restore_hands_out_higher_tokens_than_all_earlier_ones() {
    let (first, mut highest) = original();
    let at = |milliseconds| TODAY + Duration::from_millis(milliseconds);
    Node::restored(&first, at(0)).exceeds(&mut highest);
    let mut node = Node::restored(&first, at(1));
    node.exceeds(&mut highest);
    let second = node.backup();
    highest = node.highest_token();
    // A backup of a restored cluster, and then the older backup again.
    Node::restored(&second, at(2)).exceeds(&mut highest);
    Node::restored(&second, at(3)).exceeds(&mut highest);
    Node::restored(&first, at(4)).exceeds(&mut highest);
}

#[test]
fn tokens_exceed_those_of_the_original_cluster_whatever_the_clock_says() {
    let (first, highest) = original();
    for unix in [Duration::ZERO, Duration::from_micros(1 << 53), Duration::from_secs(u64::MAX)] {
        Node::restored(&first, unix).exceeds(&mut highest.clone());
    }
    let (mut node, mut highest) = (Node::restored(&first, TODAY), highest);
    node.exceeds(&mut highest);
    let second = node.backup();
    highest = node.highest_token();
    Node::restored(&second, TODAY - Duration::from_millis(990)).exceeds(&mut highest);
}

#[test]
pub(crate) fn no_version_from_after_the_backup_matches_a_value_of_the_restored_cluster() {
    let mut old = Node::new();
    old.world.run(old.cluster.set("a", "saved")).unwrap();
    let backup = old.backup();
    let handed_out = old.world.run(old.cluster.set("a", "lost")).unwrap().version();

    let Node { mut world, cluster, .. } = Node::restored(&backup, TODAY);
    assert_eq!(world.run(cluster.get("a")).unwrap().unwrap().value(), Ok("saved".to_owned()));
    let new = world.run(cluster.set("a", "new")).unwrap().version();
    assert!(new.generation == handed_out.generation && new > handed_out);
    assert!(!world.run(cluster.swap("a", handed_out, "wrong")).unwrap().unwrap().won());
}

#[test]
fn a_restored_key_has_its_whole_ttl_and_behaves_as_before() {
    // Backups list this bucket after the sessions, and the default bucket before them.
    const BUCKET: &str = "a droppable bucket";
    const KEYS: [&str; 5] = ["left", "child", "changed", "refreshed", "extended"];
    for restore in [Node::by_backup as fn(Node) -> Node, Node::by_store] {
        let mut old = Node::new();
        let cluster = old.cluster.clone();
        old.world.run(async move {
            for key in ["left", "refreshed", "extended"] {
                cluster.set(key, &1).ttl(TTL).await.unwrap();
            }
            cluster.put("child", &1).bound_to_key("left").await.unwrap();
            cluster.set("changed", &1).ttl(TTL * 9).await.unwrap();
            cluster.set("changed", &2).change_ttl(TTL).await.unwrap();
            cluster.create_bucket(BUCKET, BucketKind::Droppable).await.unwrap();
            cluster.set("dropped", &1).bucket(BUCKET).ttl(TTL).await.unwrap();
        });
        assert_eq!(old.alive_after(15, &KEYS), KEYS);

        let mut new = restore(old);
        assert_eq!(new.alive_after(19, &KEYS), KEYS);
        let cluster = new.cluster.clone();
        new.world.run(async move {
            assert!(cluster.set("refreshed", &2).ttl(TTL * 2).await.is_err());
            cluster.set("refreshed", &2).ttl(TTL).await.unwrap();
            cluster.set("extended", &2).change_ttl(TTL * 2).await.unwrap();
            assert!(cluster.get("dropped").bucket(BUCKET).await.unwrap().is_some());
            cluster.drop_bucket(BUCKET).await.unwrap();
            assert!(cluster.get("dropped").bucket(BUCKET).await.unwrap().is_none());
        });
        assert_eq!(new.alive_after(10, &KEYS), ["refreshed", "extended"]);
        assert_eq!(new.alive_after(20, &KEYS), ["extended"]);
        assert!(new.alive_after(20, &KEYS).is_empty());
    }
}

#[test]
fn a_backup_has_a_key_with_a_ttl_as_it_was_at_the_snapshot() {
    let mut old = Node::new();
    let cluster = old.cluster.clone();
    let backup: Vec<SavedKey> = old.world.run(async move {
        // These take a page each, and are listed first.
        for key in ["a", "b"] {
            cluster.put(key, &"x".repeat(200_000)).await.unwrap();
        }
        cluster.set("key", "saved").ttl(TTL).await.unwrap();
        let mut backup = cluster.backup();
        backup.next().await.unwrap().unwrap();
        cluster.set("key", "later").change_ttl(TTL * 9).await.unwrap();
        cluster.erase("key").await.unwrap();
        backup.try_collect().await.unwrap()
    });
    let mut new = Node::restored(&backup, TODAY);
    new.world.pass(TTL / 2);
    assert_eq!(new.world.run(new.cluster.get("key")).unwrap().unwrap().value(), Ok("saved".to_owned()));
    assert!(new.alive_after(20, &["key"]).is_empty());
}

/// In stores from before 0.1.1, only the key shows whose session it is.
#[test]
fn a_key_keeps_its_ttl_if_its_session_has_a_request_id_of_its_own() {
    let mut first = Node::new();
    first.world.run(first.cluster.set("key", &1).ttl(TTL)).unwrap();
    let mut backup = first.backup();
    let state = backup.iter_mut().find(|key| key.id.bucket() == "$session").unwrap();
    state.entry.as_mut().unwrap().request = RequestId([7; 16]);
    for restore in [Node::by_backup as fn(Node) -> Node, Node::by_store] {
        let mut new = restore(Node::restored(&backup, TODAY));
        assert_eq!(new.alive_after(10, &["key"]), ["key"]);
        new.world.run(new.cluster.set("key", &2).ttl(TTL)).unwrap();
    }
}

#[test]
fn what_a_client_holds_is_left_out_of_a_backup_and_stays_taken_after_a_restore_from_stores() {
    const KEYS: [&str; 3] = ["parent", "held", "held child"];
    let mut old = Node::new();
    let cluster = old.cluster.clone();
    let (session, guard) = old.world.run(async move {
        let session = cluster.open_session().ttl(TTL * 2).await.unwrap();
        cluster.set("parent", &1).ttl(TTL).await.unwrap();
        cluster.put("held", &1).bound_to(&session).await.unwrap();
        cluster.put("held child", &1).bound_to_key("parent").bound_to(&session).await.unwrap();
        let guard = cluster.lock("job").ttl(TTL * 5).await.unwrap();
        (session, guard)
    });
    let mut new = Node::restored(&old.backup(), TODAY);
    assert_eq!(new.alive_after(0, &KEYS), ["parent"]);
    assert_eq!(new.world.run(new.cluster.session_info(session.id())), Ok(None));
    let granted = new.world.run(new.cluster.lock("job").timeout(Duration::from_secs(1))).unwrap();
    assert!(granted.token() > guard.token());

    let contents = old.into_contents();
    assert!(FirstStore::wait_for_holders(&contents) > Duration::from_secs(60));
    let mut new = Node::replacing(&contents);
    assert_eq!(new.world.run(new.cluster.session_info(session.id())), Ok(None));
    let waiter = new.world.begin(new.cluster.lock("job"));
    assert_eq!(new.alive_after(19, &KEYS), KEYS);
    assert_eq!(new.alive_after(20, &KEYS), ["held"]);
    assert!(new.alive_after(60, &KEYS).is_empty() && !waiter.is_done());
    new.world.pass(TTL);
    assert!(waiter.take().unwrap().token() > guard.token());
}

#[test]
fn a_key_with_a_ttl_does_not_delay_a_restore_from_stores() {
    let mut old = Node::new();
    old.world.run(old.cluster.set("key", &1).ttl(TTL)).unwrap();
    assert_eq!(FirstStore::wait_for_holders(&old.into_contents()), Settings::default().session_grace);
}

#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
#[test]
fn a_seat_that_leaves_out_a_key_with_a_ttl_fails_the_backup() {
    use paxoskv_core::{Error, Rule, Rules};

    let rules = Rules::without(Rule::BackupsKeepTtlKeys);
    assert!(rules.fail(a_restored_key_has_its_whole_ttl_and_behaves_as_before));
    rules.on_thread(|| {
        let Node { mut world, cluster, .. } = Node::new();
        world.run(async move {
            let session = cluster.open_session().ttl(TTL).await.unwrap();
            cluster.put("held", &1).bound_to(&session).await.unwrap();
            cluster.set("erased", &1).ttl(TTL).await.unwrap();
            cluster.erase("erased").await.unwrap();
            assert!(cluster.backup().try_collect::<Vec<_>>().await.is_ok());
            cluster.set("beat", &1).ttl(TTL).await.unwrap();
            let error = cluster.backup().try_collect::<Vec<_>>().await.unwrap_err();
            assert!(matches!(&error, Error::Refused { why } if why.contains("beat")), "{error}");
        });
    });
}
