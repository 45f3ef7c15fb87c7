//! Handshakes over signalling that stalls, in virtual time.

use std::time::Duration;

use paxoskv_links::{CloseCode, Secret};

use super::meetings::{Meetings, REMEMBERED};
use super::wire::{Body, Envelope};
use crate::{PeerId, WebRtcConfig};

const IDS: [PeerId; 2] = [PeerId(1), PeerId(2)];

fn config(secret: &str) -> WebRtcConfig {
    WebRtcConfig::new(Secret::new(secret.as_bytes()).unwrap())
}

/// A dialler and a listener.
#[derive(Default)]
struct Pair {
    sides: [Meetings; 2],
    has_wrong_secret: bool,
}

impl Pair {
    /// Returns each side's distinct outcomes. `arrival` maps a message's sender and time to its arrival, in ms.
    fn run(mut self, mut arrival: impl FnMut(usize, u64) -> u64) -> [Vec<Result<(), CloseCode>>; 2] {
        let configs = [config("a"), config(if self.has_wrong_secret { "b" } else { "a" })];
        let (mut outcomes, mut in_flight) = ([vec![], vec![]], Vec::new());
        for ms in (0..120_000).step_by(100) {
            let now = Duration::from_millis(ms);
            if !outcomes[1].contains(&Ok(())) {
                self.sides[0].dial(&configs[0], IDS[0], IDS[1], now);
            }
            for (from, side) in self.sides.iter_mut().enumerate() {
                side.poll(now, |_, message| in_flight.push((arrival(from, ms), 1 - from, message)));
            }
            for (_, to, message) in in_flight.extract_if(.., |(at, ..)| *at <= ms) {
                let Envelope { from, body, .. } = Envelope::decode(&message).unwrap();
                if let Body::Handshake { attempt, step: 0, .. } = body {
                    self.sides[to].start(&configs[to], (IDS[to], from), attempt, now);
                }
                outcomes[to].extend(self.sides[to].receive(from, &body, now).map(|keys| keys.map(drop)));
                outcomes[to].dedup();
            }
        }
        outcomes
    }
}

/// Stalls the listener's messages for 3.5 s, and then the dialler's for 3 s.
fn two_stalls(from: usize, ms: u64) -> u64 {
    match (from, ms) {
        (1, ..3500) => 3500,
        (0, 3500..6500) => 6500,
        _ => ms,
    }
}

#[test]
fn late_repeat_of_the_first_step_is_not_a_wrong_secret() {
    assert_eq!(Pair::default().run(two_stalls), [[Ok(())]; 2]);
}

#[test]
fn outcome_depends_only_on_the_secret_whatever_the_delays() {
    for seed in 0..100 {
        let (mut random, has_wrong_secret) = (fastrand::Rng::with_seed(seed), seed % 10 == 0);
        let arrival = |_, ms| ms + if ms < 50_000 { random.u64(..60_000) } else { 0 };
        let expected = if has_wrong_secret { Err(CloseCode::WrongSecret) } else { Ok(()) };
        assert_eq!(Pair { has_wrong_secret, ..Pair::default() }.run(arrival), [[expected]; 2], "seed {seed}");
    }
}

#[test]
fn high_attempt_does_not_keep_its_peer_out() {
    let mut pair = Pair::default();
    pair.sides[1].start(&config("a"), (IDS[1], IDS[0]), u64::MAX, Duration::ZERO);
    assert_eq!(pair.run(|_, ms| ms), [[Ok(())]; 2]);
}

#[test]
fn remembered_handshakes_are_limited() {
    let (mut meetings, config) = (Meetings::default(), config("a"));
    for peer in 1..500 {
        meetings.start(&config, (PeerId(500), PeerId(peer)), 1, Duration::from_secs(peer));
    }
    assert_eq!(meetings.remembered(), config.link.max_handshakes + REMEMBERED);
}
