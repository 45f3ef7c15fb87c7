//! Fencing tokens of restored clusters.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::replica::new_store_at;
use paxoskv_core::storage::Batch;
use paxoskv_core::{Cluster, SavedKey, Storage};

use paxoskv_support::virtual_time::{World, test};

/// A wall clock time in 2025.
const TODAY: Duration = Duration::from_secs(1_750_000_000);

/// A one-seat cluster.
struct Node {
    world: World,
    cluster: Cluster,
}

impl Node {
    fn on(storage: MemoryStorage, mut world: World, entropy: [u8; 32]) -> Self {
        let builder = Cluster::builder("test").cluster_size(1).seat(1).storage(storage);
        let built = builder.timer(world.timer.clone()).entropy(entropy).build();
        Self { cluster: world.spawn(built), world }
    }

    fn restored(backup: &[SavedKey], unix: Duration) -> Self {
        let mut world = World::new();
        let entropy = [unix.subsec_millis() as u8 | 0x80; 32];
        let puts = new_store_at("test", entropy, unix, backup.to_vec()).collect();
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
    let mut node = Node::on(MemoryStorage::new(), World::new(), [1; 32]);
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
    let mut old = Node::on(MemoryStorage::new(), World::new(), [1; 32]);
    old.world.run(old.cluster.set("a", "saved")).unwrap();
    let backup = old.backup();
    let handed_out = old.world.run(old.cluster.set("a", "lost")).unwrap().version();

    let Node { mut world, cluster } = Node::restored(&backup, TODAY);
    assert_eq!(world.run(cluster.get("a")).unwrap().unwrap().value(), Ok("saved".to_owned()));
    let new = world.run(cluster.set("a", "new")).unwrap().version();
    assert!(new.generation == handed_out.generation && new > handed_out);
    assert!(!world.run(cluster.swap("a", handed_out, "wrong")).unwrap().unwrap().won());
}
