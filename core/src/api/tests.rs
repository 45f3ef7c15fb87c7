//! Tests of the node's own session.

/// The node's own session has ended, and two threads race to install a replacement.
#[cfg(not(target_family = "wasm"))]
#[test]
fn of_two_threads_that_open_the_own_session_one_is_first() {
    use std::sync::{Arc, mpsc};
    use std::time::Duration;

    use crate::types::{Incarnation, NodeId, SessionId};

    let session = |n| SessionId { incarnation: Incarnation { node: NodeId([1; 16]), boot: 1 }, n };
    let has_ended = move |id| id == session(0);
    let own = Arc::new(super::OwnSession::default());
    own.settle(Some(session(0)), has_ended);
    let (sender, settled) = mpsc::channel();
    let one = own.settle(Some(session(1)), |id| {
        let own = own.clone();
        std::thread::spawn(move || sender.send(own.settle(Some(session(2)), has_ended)));
        // The second thread must block until this closure returns.
        assert!(settled.recv_timeout(Duration::from_millis(50)).is_err(), "it did not block");
        has_ended(id)
    });
    assert_eq!((one, settled.recv().unwrap()), (Some(session(1)), Some(session(1))));
}
