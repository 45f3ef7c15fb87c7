//! A node that cannot work in its swarm says so.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libp2p::PeerId;
use paxoskv::{Error, Secret};
use tokio::time::{sleep, timeout};

use crate::peer::{ANY_PORT, LIMIT, Peer, observer, seat};

#[tokio::test]
async fn calls_fail_once_the_swarm_is_dropped() {
    let first = Peer::start(seat(1, 1), ANY_PORT, &[]).await;
    let other = Peer::start(observer(), ANY_PORT, &[&first]).await;
    other.put("before").await;
    let node = other.node.clone();
    drop(other);

    // The link may outlast the swarm for a moment.
    let failure = async { while node.cluster().set("after", &true).await.is_ok() {} };
    timeout(LIMIT, failure).await.unwrap();
    let error = node.stopped().await.unwrap_err();
    assert!(error.to_string().contains("swarm"), "{error}");
}

#[tokio::test]
async fn a_single_seat_works_without_its_swarm_until_stopped_is_awaited() {
    let first = Peer::start(seat(1, 1), ANY_PORT, &[]).await;
    first.put("before").await;
    let node = first.node.clone();
    drop(first);

    node.cluster().put("after", &true).await.unwrap();
    let error = timeout(LIMIT, node.stopped()).await.unwrap().unwrap_err();
    assert!(error.to_string().contains("swarm"), "{error}");
}

#[tokio::test]
async fn a_wrong_secret_stops_a_new_node() {
    let first = Peer::start(seat(1, 2), ANY_PORT, &[]).await;
    let refused = [observer(), seat(2, 2)].map(async |builder| {
        let wrong = builder.secret(Secret::new(b"a secret with a typing error").unwrap());
        let peer = Peer::start(wrong, ANY_PORT, &[&first]).await;
        timeout(LIMIT, peer.node.stopped()).await.unwrap()
    });
    for result in futures::future::join_all(refused).await {
        assert!(matches!(&result, Err(Error::Refused { why }) if why.contains("wrong secret")), "{result:?}");
    }
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn warns_once_if_the_swarm_is_not_polled() {
    let log = Log::default();
    let writer = log.clone();
    let _logging = tracing::subscriber::set_default(
        tracing_subscriber::fmt().with_writer(move || writer.clone()).finish(),
    );
    let warnings = || String::from_utf8_lossy(&log.0.lock().unwrap()).matches("has not been polled").count();

    let _polled = Peer::start(observer(), ANY_PORT, &[]).await;
    let _unpolled = observer().start_in_swarm(PeerId::random()).await.unwrap();
    sleep(Duration::from_secs(30)).await;
    assert_eq!(warnings(), 1);
}
