//! The crate as an application uses it.

mod decoding;
mod failover;
mod instances;
mod libp2p_instances;
mod lifecycle;
mod locks_and_timeouts;
mod recipes;
#[path = "../../../examples/service.rs"]
#[expect(dead_code, reason = "`main` listens on a fixed port")]
mod service;
mod updates;

#[test]
fn the_types_in_signatures_can_be_named() {
    use paxoskv::admin::Counters;
    use paxoskv::calls::{CallMember, Messages, SendMessage};
    use paxoskv::types::SessionId;
    use paxoskv::{Cluster, Received, Session, reexports};

    let _: fn(&Cluster) -> Counters = Cluster::counters;
    let _: fn(&Session) -> Messages = Session::messages;
    let _: fn(&Received) -> SessionId = Received::sender;
    let _: fn(&Cluster, SessionId) -> (SendMessage, CallMember) =
        |node, to| (node.send(to, ""), node.call(to, ""));
    let _ = paxoskv::native("test").routes(reexports::axum::Router::new());
    assert_eq!(paxoskv::types::Loss::Ended.to_string(), "the session has ended");
}
