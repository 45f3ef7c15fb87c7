//! Runs a link's handshake with an attacker in the middle, who drops, modifies, repeats and forges messages.

use std::collections::VecDeque;

use paxoskv_links::handshake::{Established, MAX_MESSAGE, Next, Proofs};
use paxoskv_links::{Handshake, Preface};

use crate::bytes::Bytes;

/// The maximum number of steps that the attacker takes in one run.
const MESSAGES: usize = 40;

struct Side<P: Proofs> {
    handshake: Option<Handshake<P>>,
    /// Messages in flight to this side.
    incoming: VecDeque<Vec<u8>>,
    sent: Vec<Vec<u8>>,
    taken: Vec<Vec<u8>>,
    established: Option<Established<P::Outcome>>,
}

/// The result of a run.
pub struct Met<O> {
    /// The outcomes of the dialler and the listener, if they completed the handshake.
    pub established: [Option<O>; 2],
    /// Whether the attacker forwarded all messages unchanged.
    pub untouched: bool,
}

/// Runs the handshake. With a secret, asserts that a side completes it only if every message that it accepted was sent
/// by the other side, in that order.
pub fn meet<P: Proofs>(
    bytes: &mut Bytes<'_>,
    dialer: Handshake<P>,
    listener: Handshake<P>,
    have_secret: bool,
) -> Met<P::Outcome> {
    let mut sides = [side(dialer), side(listener)];
    for n in 0..2 {
        let first = sides[n].sent[0].clone();
        sides[1 - n].incoming.push_back(first);
    }
    let mut untouched = true;
    for _ in 0..MESSAGES {
        if bytes.is_empty() {
            break;
        }
        let to = bytes.below(2);
        let carried = sides[to].incoming.pop_front();
        let message = match bytes.below(10) {
            1 => {
                untouched = false;
                continue;
            }
            2 => {
                untouched = false;
                Some(changed(bytes, carried.unwrap_or_default()))
            }
            3 => {
                untouched &= carried.is_none();
                sides[to].incoming.extend(carried.clone());
                carried
            }
            4 => {
                untouched = false;
                sides[to].sent.last().cloned()
            }
            5 => {
                untouched = false;
                Some(bytes.string().to_vec())
            }
            6 => {
                untouched = false;
                let preface = Preface::new(bytes.flag(), bytes.flag(), [bytes.byte(); 32]);
                Some([preface.encode(), bytes.string()].concat())
            }
            _ => carried,
        };
        if let Some(message) = message {
            take(&mut sides, to, message);
        }
    }
    // Deliver the messages that are still in flight.
    for n in 0..2 * MESSAGES {
        if let Some(message) = sides[n % 2].incoming.pop_front() {
            take(&mut sides, n % 2, message);
        }
    }
    if have_secret {
        (0..2).for_each(|n| is_authentic(&sides[n], &sides[1 - n]));
    }
    let established = sides.map(|side| side.established.map(|established| established.outcome));
    Met { established, untouched }
}

fn side<P: Proofs>(handshake: Handshake<P>) -> Side<P> {
    let sent = vec![handshake.first().to_vec()];
    let (incoming, taken) = (VecDeque::new(), Vec::new());
    Side { handshake: Some(handshake), incoming, sent, taken, established: None }
}

fn take<P: Proofs>(sides: &mut [Side<P>; 2], to: usize, message: Vec<u8>) {
    let Some(handshake) = sides[to].handshake.take() else { return };
    let step = match handshake.handle(&message) {
        Ok(step) => step,
        Err(goodbye) => {
            assert!(!goodbye.reason.is_empty(), "a refusal has a reason");
            return;
        }
    };
    sides[to].taken.push(message);
    for sent in step.send {
        assert!(sent.len() <= MAX_MESSAGE, "a handshake message is over the limit");
        sides[to].sent.push(sent.clone());
        sides[1 - to].incoming.push_back(sent);
    }
    match step.next {
        Next::Wait(handshake) => sides[to].handshake = Some(handshake),
        Next::Done(established) => sides[to].established = Some(established),
    }
}

/// Asserts that an established side accepted only what the other sent. Empty messages cannot be authenticated.
fn is_authentic<P: Proofs>(side: &Side<P>, other: &Side<P>) {
    if side.established.is_some() {
        let non_empty = |messages: &[Vec<u8>]| -> Vec<Vec<u8>> {
            messages.iter().filter(|message| !message.is_empty()).cloned().collect()
        };
        let (taken, sent) = (non_empty(&side.taken), non_empty(&other.sent));
        assert!(sent.starts_with(&taken), "a link came up with a forged message: {taken:02x?}, {sent:02x?}");
    }
}

fn changed(bytes: &mut Bytes<'_>, mut message: Vec<u8>) -> Vec<u8> {
    match bytes.below(3) {
        0 => message.truncate(bytes.below(256)),
        1 => message.extend_from_slice(bytes.string()),
        _ => {
            let at = bytes.below(message.len());
            if let Some(byte) = message.get_mut(at) {
                *byte ^= bytes.byte();
            }
        }
    }
    message
}
