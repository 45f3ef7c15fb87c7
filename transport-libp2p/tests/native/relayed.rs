//! Nodes that cannot listen connect to each other through a relay.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::future::join3;
use paxoskv_core::Transport;
use paxoskv_core::transport::{Event, LinkId};
use paxoskv_transport_libp2p::{Identity, Libp2pConfig, Libp2pTransport, Secret};
use tokio::time::timeout;

/// The timeout of every wait, which only a hang should reach.
const PATIENCE: Duration = Duration::from_secs(60);

struct Node {
    name: &'static str,
    transport: Libp2pTransport,
    links: BTreeSet<LinkId>,
}

impl Node {
    async fn new(name: &'static str, set: impl FnOnce(&mut Libp2pConfig)) -> Self {
        let mut config = Libp2pConfig::default();
        config.secret = Some(Secret::new(b"a secret of sixteen bytes").unwrap());
        config.mdns = false;
        set(&mut config);
        Self { name, transport: Libp2pTransport::new(config).await.unwrap(), links: BTreeSet::new() }
    }

    /// Polls the next event. If two nodes dial each other, a duplicate link can come up or go down at any time.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let event = ready!(self.transport.poll_event(cx));
        match &event {
            Event::Up { link, .. } => assert!(self.links.insert(*link)),
            Event::Down { link, .. } => assert!(self.links.remove(link)),
            Event::Frame { .. } | Event::Left { .. } | Event::Unreachable { .. } => {}
        }
        Poll::Ready(event)
    }

    /// Waits until the node has exactly `wanted` links.
    async fn links(&mut self, wanted: usize) {
        while self.links.len() != wanted {
            let next = timeout(PATIENCE, poll_fn(|cx| self.poll(cx))).await;
            assert!(next.is_ok(), "{} has {:?}", self.name, self.links);
        }
    }

    /// Asserts that a frame from this node reaches `other` over any of their links.
    async fn speaks_to(&mut self, other: &mut Self) {
        for link in &self.links {
            self.transport.send(*link, self.name.into());
        }
        let answered = poll_fn(|cx| {
            while let Poll::Ready(event) = self.poll(cx) {
                // A link that replaces another does not take over its frames.
                if let Event::Up { link, .. } = event {
                    self.transport.send(link, self.name.into());
                }
            }
            match other.poll(cx) {
                Poll::Ready(Event::Frame { bytes, .. }) if bytes == self.name.as_bytes() => Poll::Ready(()),
                Poll::Ready(_) => {
                    cx.waker().wake_by_ref();
                    Poll::Pending
                }
                Poll::Pending => Poll::Pending,
            }
        });
        timeout(PATIENCE, answered).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_cannot_listen_reach_each_other_and_do_so_again_when_the_relay_comes_back() {
    let identity = Identity::generate();
    let relay = |config: &mut Libp2pConfig, listen: &str| {
        config.identity = identity.clone();
        config.listen = vec![listen.to_owned()];
    };
    let mut one = Node::new("relay", |config| relay(config, "/ip4/127.0.0.1/tcp/0/ws")).await;
    let way = one.transport.addresses().remove(0);
    let hidden = |config: &mut Libp2pConfig| (config.wait_at_relays, config.relay) = (true, false);
    let (mut two, mut three) = (Node::new("two", hidden).await, Node::new("three", hidden).await);
    for node in [&mut two, &mut three] {
        node.transport.dial(std::slice::from_ref(&way));
    }
    join3(one.links(2), two.links(1), three.links(1)).await;
    let way_to_two = two.transport.addresses();
    assert!(way_to_two[0].contains("p2p-circuit"), "{way_to_two:?}");
    three.transport.dial(&way_to_two);
    two.transport.dial(&three.transport.addresses());
    join3(one.links(2), two.links(2), three.links(2)).await;
    two.speaks_to(&mut three).await;

    drop(one);
    tokio::join!(two.links(0), three.links(0));
    let listen = way.split("/p2p/").next().unwrap();
    let mut one = Node::new("relay", |config| relay(config, listen)).await;
    join3(one.links(2), two.links(2), three.links(2)).await;
    three.speaks_to(&mut two).await;
}
