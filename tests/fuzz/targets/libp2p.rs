//! Runs the libp2p link handshake with an attacker in the middle. Neither side may panic. With a secret, a link must
//! not come up after a forged message, or between different secrets or clusters.
//!
//! Other inputs are parsed as a link's stream of frames and its goodbye, with memory in proportion to their length.

#![no_main]
// The included files have tests of their own, which need more of libp2p than this crate depends on.
#![cfg(not(test))]

use futures::executor::block_on;
use libfuzzer_sys::fuzz_target;
use libp2p::PeerId;
use paxoskv_fuzz::bytes::Bytes;
use paxoskv_fuzz::handshake::meet;
use paxoskv_fuzz::heap;
use paxoskv_links::frames::{FrameReader, FrameWriter, Incoming};
use paxoskv_links::{Handshake, Secret};

// The transport's own files, without the swarm.
#[allow(dead_code, missing_docs, unreachable_pub)]
#[path = "../../../transport-libp2p/src/frames.rs"]
mod frames;
#[allow(dead_code, missing_docs, unreachable_pub)]
#[path = "../../../transport-libp2p/src/proofs.rs"]
mod proofs;

use frames::Frames;
use proofs::{Proving, Side};

/// The maximum frame size, in bytes.
const MAX_FRAME: usize = 1 << 20;

/// The fixed allowance of heap for reading a stream, in bytes.
const HEAP: usize = 256 << 10;

fuzz_target!(|bytes: &[u8]| {
    let mut bytes = Bytes::new(bytes);
    let kind = bytes.byte();
    if kind & 1 == 0 {
        come_together(kind >> 1, &mut bytes);
    } else {
        let stream = bytes.rest();
        let ((), most) = heap::most(|| read_all(stream));
        assert!(most <= HEAP + 8 * stream.len(), "{} bytes take {most}", stream.len());
    }
});

fn come_together(kind: u8, bytes: &mut Bytes<'_>) {
    let own = Secret::new(b"0123456789abcdef").ok();
    let other = Secret::new(b"another secret  ").ok();
    let dialers = own.as_ref().filter(|_| kind & 1 == 0);
    let listeners = if kind & 4 == 0 { &own } else { &other }.as_ref().filter(|_| kind & 2 == 0);
    let names =
        [[Some("demo"), None], [Some("demo"), Some("other")], [Some("demo"), Some("demo")], [None, None]];
    let [dialers_name, listeners_name] = names[usize::from(kind >> 3 & 3)];
    let peers =
        [PeerId::from_bytes(&id(1)), PeerId::from_bytes(&id(2))].map(|id| id.expect("a valid peer ID"));
    let proven: fn() = || {};
    let side = |dialed: bool, secret, cluster: Option<&'static str>| {
        let peers = if dialed { (peers[0], peers[1]) } else { (peers[1], peers[0]) };
        let side = Side { secret, cluster, peers, proven };
        let secret = side.secret.is_some();
        Handshake::new(dialed, secret, cluster.is_some(), Proving::Prefaces(side))
            .expect("randomness is available")
    };
    let (dialer, listener) = (side(true, dialers, dialers_name), side(false, listeners, listeners_name));
    let have_secrets = dialers.is_some() && listeners.is_some();
    let met = meet(bytes, dialer, listener, have_secrets);
    let up = met.established.map(|side| side.is_some());
    let differ = matches!((dialers_name, listeners_name), (Some(one), Some(other)) if one != other);
    if dialers == listeners && met.untouched && !(have_secrets && differ) {
        assert_eq!(up, [true, true], "matching sides must connect");
    }
    if have_secrets && (dialers != listeners || differ) {
        assert_eq!(up, [false, false], "mismatched sides must not connect");
    }
}

/// A peer ID, as the identity multihash of an Ed25519 public key.
fn id(n: u8) -> Vec<u8> {
    [vec![0, 36, 8, 1, 18, 32], vec![n; 32]].concat()
}

/// Reads all frames of a stream, and writes each to a buffer.
fn read_all(stream: &[u8]) {
    let mut reader = Frames::new(stream, MAX_FRAME);
    let mut written = Frames::new(futures::io::Cursor::new(Vec::new()), MAX_FRAME);
    loop {
        match block_on(reader.read()) {
            Incoming::Frame(frame) => block_on(written.write(frame)).expect("the write is to memory"),
            Incoming::Invalid(goodbye) => return assert!(!goodbye.reason.is_empty()),
            Incoming::Closed(..) | Incoming::Broken(_) => return,
        }
    }
}
