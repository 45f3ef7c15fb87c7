//! Links over an application's own signalling.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::CloseReason;
use paxoskv_transport_webrtc::{IceServer, WebRtc, WebRtcConfig};
use wasm_bindgen_test::wasm_bindgen_test;

use crate::harness::*;

async fn direct_pair(config: &WebRtcConfig) -> (Rc<Bus>, [Node; 2]) {
    let bus = Rc::<Bus>::default();
    let mut nodes = [bus.node(config), bus.node(config)];
    until_all(&mut nodes, Node::is_direct).await;
    (bus, nodes)
}

#[wasm_bindgen_test]
async fn data_channel_carries_large_frames_without_signalling() {
    let (bus, mut nodes) = direct_pair(&setup()).await;
    bus.is_down.set(true);
    for length in [0, 1, 16_000, 256 << 10, 4 << 20] {
        exchange(&mut nodes, length).await;
    }
    assert!((1..=16 << 10).contains(&largest_message()));
    assert_eq!((open_connections(), ice_servers().as_str()), (2, "[]"));
    drop(nodes);
    assert_eq!(open_connections(), 0);
}

#[wasm_bindgen_test]
async fn link_survives_the_failure_and_replacement_of_its_channel() {
    let (_bus, mut nodes) = direct_pair(&setup()).await;
    block_channels(true);
    exchange(&mut nodes, 300_000).await;
    until_all(&mut nodes, |node| !node.is_direct()).await;
    until(&mut nodes, |_| created_connections() >= 4).await;
    block_channels(false);
    until_all(&mut nodes, Node::is_direct).await;
    exchange(&mut nodes, 10).await;
    assert!(nodes.iter().all(|node| node.downs.is_empty()));
    assert_eq!(open_connections(), 2);
}

#[wasm_bindgen_test]
async fn buffer_of_a_stalled_channel_is_limited() {
    let (_bus, mut nodes) = direct_pair(&setup()).await;
    stall_channels();
    while largest_buffer() < 512 << 10 {
        exchange(&mut nodes, 300_000).await;
    }
    exchange(&mut nodes, 100_000).await;
    assert!(largest_buffer() < (512 + 16) << 10, "{} bytes", largest_buffer());
}

#[wasm_bindgen_test]
async fn frozen_peer_gives_way_when_links_are_limited() {
    let mut config = setup();
    config.link.max_links = 1;
    let (bus, [mut node, _frozen]) = direct_pair(&config).await;
    node.transport.close(node.links[0], CloseReason::Faulty("timed out".into()));
    let mut nodes = [node, bus.node(&config)];
    until_all(&mut nodes, Node::is_direct).await;
    exchange(&mut nodes, 10).await;
    // Both ends of the new channel, and at most the frozen end of the old one.
    assert!(open_connections() <= 3);
}

#[wasm_bindgen_test]
async fn closed_link_reopens_without_signalling() {
    let (bus, mut nodes) = direct_pair(&setup()).await;
    bus.is_down.set(true);
    for (round, closers) in [0..1, 1..2, 0..2].into_iter().enumerate() {
        for closer in closers {
            nodes[closer].transport.close(nodes[closer].links[0], CloseReason::Faulty("timed out".into()));
        }
        nodes.iter_mut().for_each(|node| node.send(b"belongs to the old link"));
        until_all(&mut nodes, |node| node.downs.len() == round + 1 && node.is_linked()).await;
        exchange(&mut nodes, 10).await;
    }
    assert_eq!(nodes[1].downs[0], "closed by the other side: timed out");
}

#[wasm_bindgen_test]
async fn reconnects_when_either_side_has_dropped_the_connection() {
    let (bus, mut nodes) = direct_pair(&setup()).await;
    block_channels(true);
    for side in [0, 1] {
        bus.is_down.set(true);
        // A packet that is still in flight resets the timeout.
        until(&mut nodes[side..=side], |nodes| {
            nodes[0].clock.skip(4000);
            !nodes[0].is_linked()
        })
        .await;
        bus.is_down.set(false);
        until_all(&mut nodes, |node| node.downs.len() > side && node.is_linked()).await;
        exchange(&mut nodes, 10).await;
    }
}

#[wasm_bindgen_test]
async fn signalling_can_neither_read_nor_replay() {
    let mut config = setup();
    config.label = "kitchen tablet".into();
    let (bus, mut nodes) = direct_pair(&config).await;
    assert_eq!(nodes[0].network().peers[0].label, config.label);
    block_channels(true);
    exchange(&mut nodes, 100).await;
    block_channels(false);
    let log = bus.log.take();
    for private in [b"plain text", &b"kitchen"[..], b"fingerprint", b"candidate", config.secret.reveal()] {
        assert!(!log.concat().windows(private.len()).any(|window| window == private));
    }
    for message in log.iter().chain(log.iter().rev()) {
        bus.deliver(message);
        bus.deliver(&message[..message.len() - 1]);
    }
    exchange(&mut nodes, 10).await;
    assert!(nodes.iter().all(|node| node.downs.is_empty() && node.refusals.is_empty()));
}

#[wasm_bindgen_test]
async fn handshake_is_abandoned_when_a_paused_peer_answers() {
    let poll = |node: &mut Node| node.poll(&mut Context::from_waker(Waker::noop()));
    let id = |node: &Node| u64::from_str_radix(&node.network().peers[0].id.to_string(), 16).unwrap();
    for step in [1, 3] {
        let (bus, mut nodes) = direct_pair(&setup()).await;
        let [a, b] = nodes.each_ref().map(|node| id(node).to_be_bytes());
        bus.is_down.set(true);
        nodes.iter_mut().for_each(poll);
        bus.log.take();
        nodes.iter().for_each(|node| node.clock.skip(3));
        // A repeated request to dial. The old connection's packets arrive just before this step of the handshake.
        bus.deliver(&[&b"PXRT"[..], &a.max(b), &a.min(b), &[1, 0, 0]].concat());
        let (mut delayed, mut has_answered) = (Vec::new(), false);
        for _ in 0..6 {
            nodes.iter_mut().for_each(poll);
            let (handshake, rest): (Vec<_>, _) =
                bus.log.take().into_iter().partition(|one| is_handshake(one));
            delayed.extend(rest);
            if handshake.iter().any(|message| message[22] == step) {
                delayed.drain(..).for_each(|message| bus.deliver(&message));
                has_answered = true;
            }
            handshake.iter().for_each(|message| bus.deliver(message));
        }
        assert!(has_answered && nodes.iter().all(|node| node.downs.is_empty()), "step {step}");
        exchange(&mut nodes, 10).await;
    }
}

#[wasm_bindgen_test]
fn late_repeat_of_the_first_step_is_not_a_wrong_secret() {
    let poll = |node: &mut Node| node.poll(&mut Context::from_waker(Waker::noop()));
    let (bus, config) = (Rc::<Bus>::default(), setup());
    bus.is_down.set(true);
    let mut nodes = [bus.node(&config), bus.node(&config)];
    let (mut first, mut has_stalled) = (Vec::new(), false);
    for _ in 0..40 {
        nodes.iter_mut().for_each(poll);
        for message in bus.log.take() {
            match is_handshake(&message).then(|| message[22]) {
                Some(0) => first.clone_from(&message),
                Some(2) if !has_stalled => {
                    nodes.iter().for_each(|node| node.clock.skip(6));
                    nodes.iter_mut().for_each(poll);
                    bus.deliver(&first);
                    has_stalled = true;
                }
                _ => {}
            }
            bus.deliver(&message);
        }
        nodes.iter().for_each(|node| node.clock.skip(1));
    }
    assert!(has_stalled && nodes.iter().all(|node| node.is_linked() && node.refusals.is_empty()));
}

fn assert_links_over_slow_signalling(handshake_timeout: u64, turns: usize) {
    let (bus, mut config) = (Rc::<Bus>::default(), setup());
    config.link.handshake_timeout = Duration::from_secs(handshake_timeout);
    let mut nodes = [bus.node(&config), bus.node(&config)];
    for turn in 0..turns {
        // Each message takes 4 s, and timers fire before it arrives.
        nodes.iter().for_each(|node| node.clock.skip(4));
        bus.is_held.set(true);
        nodes[turn % 2].poll(&mut Context::from_waker(Waker::noop()));
        bus.is_held.set(false);
        nodes[turn % 2].poll(&mut Context::from_waker(Waker::noop()));
    }
    assert!(nodes.iter().all(Node::is_linked));
}

#[wasm_bindgen_test]
fn handshake_timeout_applies_to_each_round_trip() {
    assert_links_over_slow_signalling(11, 20);
}

#[wasm_bindgen_test]
fn handshake_timeout_grows_until_a_round_trip_fits() {
    assert_links_over_slow_signalling(5, 40);
}

#[wasm_bindgen_test]
async fn wrong_secret_is_reported_and_creates_no_peer_connection() {
    let bus = Rc::<Bus>::default();
    let mut nodes = [bus.node(&setup()), bus.node(&setup())];
    until_all(&mut nodes, |node| !node.refusals.is_empty()).await;
    for node in nodes {
        assert!(node.refusals[0].starts_with("wrong secret") && !node.is_linked());
        assert_eq!(node.network().refusal.as_ref(), node.refusals.first());
    }
    assert_eq!(created_connections(), 0);
}

#[wasm_bindgen_test]
async fn handshakes_are_limited() {
    let (bus, config) = (Rc::<Bus>::default(), setup());
    let mut nodes = [bus.node(&config)];
    for id in u64::MAX - 1000..u64::MAX {
        bus.deliver(&[&b"PXRT"[..], &id.to_be_bytes(), &[0; 8], &[1, 0, 0]].concat());
    }
    let handshakes = || bus.log.borrow().iter().filter(|message| is_handshake(message)).count();
    until(&mut nodes, |_| handshakes() > 0).await;
    assert_eq!(handshakes(), config.link.max_handshakes);
}

#[wasm_bindgen_test]
async fn observers_link_only_to_seats_even_if_messages_are_lost() {
    let (bus, seat) = (Rc::<Bus>::default(), setup());
    let mut observer = seat.clone();
    observer.observer = true;
    let mut nodes = [&seat, &observer, &observer].map(|config| bus.node(config));
    bus.is_down.set(true);
    bus.is_lossy.set(true);
    until(&mut nodes, |_| bus.log.borrow().len() >= 3).await;
    bus.is_down.set(false);
    until_all(&mut nodes, Node::is_direct).await;
    assert_eq!(nodes.map(|node| node.links.len()), [2, 1, 1]);
}

#[wasm_bindgen_test]
async fn nodes_of_one_group_do_not_link() {
    let (bus, mut config) = (Rc::<Bus>::default(), setup());
    let mut nodes = [1, 2, 2].map(|group| {
        config.group = Some(group);
        bus.node(&config)
    });
    until_all(&mut nodes, Node::is_direct).await;
    assert_eq!(nodes.map(|node| node.links.len()), [2, 1, 1]);
}

#[wasm_bindgen_test]
async fn full_queue_drops_frames_and_flush_delivers_the_rest() {
    let mut config = setup();
    config.link.queue_bytes = 550_000;
    config.link.flush_timeout *= 40;
    let (bus, [mut sender, mut receiver]) = direct_pair(&config).await;
    bus.is_down.set(true);
    (0..20).for_each(|number| sender.send(&vec![number; 100_000]));
    sender.transport.close(sender.links[0], CloseReason::Leaving);
    poll_fn(|cx| {
        receiver.poll(cx);
        sender.transport.poll_flush(cx)
    })
    .await;
    assert_eq!(Vec::from_iter(receiver.frames.iter().map(|frame| frame[0])), [0, 1, 2, 3, 4]);
    assert_eq!(receiver.downs, ["closed by the other side: the node is leaving"]);
}

#[wasm_bindgen_test]
async fn oversized_frame_closes_the_link_until_the_nodes_reconnect() {
    for limit in [1000, 100_000] {
        let mut config = setup();
        config.link.max_frame = limit;
        let (_bus, mut nodes) = direct_pair(&config).await;
        nodes[0].send(&vec![0; limit + 1]);
        until_all(&mut nodes, |node| !node.downs.is_empty() && node.is_linked()).await;
        assert!(nodes.iter().all(|node| node.downs[0].ends_with("a frame exceeds the size limit")));
        exchange(&mut nodes, limit).await;
    }
}

#[wasm_bindgen_test]
fn options_are_validated() {
    let error = |change: &dyn Fn(&mut WebRtcConfig)| {
        let mut config = setup();
        change(&mut config);
        let result = WebRtc::with_signalling(Rc::<Bus>::default().port(), config, Clock::default());
        result.err().map(|error| error.to_string()).unwrap_or_default()
    };
    assert!(error(&|config| config.label = "x".repeat(257)).contains("label"));
    assert!(
        error(&|config| config.secret = setup().secret.accepting(&config.secret)).contains("second secret")
    );
    // The node is never polled, so the browser does not contact this server.
    let mut turn = IceServer { urls: vec!["turn:127.0.0.1".into()], ..IceServer::default() };
    assert!(error(&|config| config.ice_servers = vec![turn.clone()]).contains("invalid ICE servers"));
    (turn.username, turn.credential) = (Some("user".into()), Some("password".into()));
    assert_eq!(error(&|config| config.ice_servers = vec![turn.clone()]), "");
    assert_eq!((created_connections(), open_connections()), (1, 0));
}
