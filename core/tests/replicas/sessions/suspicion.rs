//! The failure detector of a stepped seat, where suspicion replies come late: a reply is about the time of its query.

use std::collections::VecDeque;
use std::time::Duration;

use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::Loaded;
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Hello, Message, Op, PROTOCOL, read_frame, write_frame};
use paxoskv_core::{
    Bucket, CallId, Entry, Epoch, Incarnation, Key, KeyId, Lease, Moment, NodeId, Opening, RequestId, Rule,
    Rules, Seat, Settings, Value,
};

const GRACE: Duration = Duration::from_secs(3);
const SUSPENDED: Duration = Duration::from_secs(2);
/// The link to the owner of the session. A link to a seat has the seat's number.
const OWNER: LinkId = LinkId(9);

/// Three seats, of which the first knows of a key that is bound to the owner's session.
struct Seats {
    nodes: Vec<Replica>,
    now: Duration,
    is_taken_over: bool,
}

impl Seats {
    fn new(rules: Rules) -> Self {
        let settings = Settings {
            session_grace: GRACE,
            suspend_after: SUSPENDED,
            peer_timeout: Duration::from_secs(3600),
            ..Settings::default()
        };
        let node = |seat| {
            let setup = Setup {
                cluster: Some("test".into()),
                cluster_size: Some(3),
                seat: Seat::new(seat),
                settings: settings.clone(),
                entropy: [seat; 32],
            };
            let loaded = Loaded { opening: Opening(1), records: Vec::new() };
            Replica::with_rules(setup, loaded, rules).unwrap()
        };
        let mut seats =
            Self { nodes: (1..=3).map(node).collect(), now: Duration::ZERO, is_taken_over: false };
        for (one, other) in [(1, 2), (1, 3), (2, 3)] {
            seats.settle([(one, up(LinkId(other.into()), true)), (other, up(LinkId(one.into()), false))]);
        }
        seats.link_owner();
        let lease = Lease::Session { node: NodeId([9; 16]), boot: 1, n: 0 };
        let entry =
            Entry { value: Value::new(&1).unwrap(), leases: vec![lease], request: RequestId([1; 16]) };
        let id = KeyId::new(Bucket::default(), Key::new("key").unwrap());
        let op = Op::Put { id, entry, within: None, turn: None };
        let outputs = seats.settle([(1, Input::Call { call: CallId(1), op, timeout: None })]);
        assert!(outputs.iter().any(|output| matches!(output, Output::Reply { .. })), "{outputs:?}");
        seats
    }

    /// The outputs of one seat after an input.
    fn turn(&mut self, seat: u8, input: Input) -> Vec<Output> {
        let node = &mut self.nodes[usize::from(seat) - 1];
        node.handle(Moment { steady: self.now, unix: self.now }, input);
        node.end_turn();
        std::iter::from_fn(|| node.next_output()).collect()
    }

    /// The same at the first seat, whose disk does what it is asked, unless another process has its store.
    fn write(&mut self, input: Input) -> Vec<Output> {
        let mut outputs = self.turn(1, input);
        if !self.is_taken_over && outputs.iter().any(|output| matches!(output, Output::Persist(_))) {
            outputs.extend(self.write(Input::Persisted));
        }
        outputs
    }

    /// Carries out inputs and all that comes of them: every frame arrives.
    fn settle<const N: usize>(&mut self, happens: [(u8, Input); N]) -> Vec<Output> {
        let mut all = Vec::new();
        let mut waiting = VecDeque::from(happens);
        while let Some((seat, input)) = waiting.pop_front() {
            for output in self.turn(seat, input) {
                match &output {
                    Output::Persist(_) => waiting.push_back((seat, Input::Persisted)),
                    Output::Send { link, frame } if *link != OWNER => {
                        let frame = Input::Frame { link: LinkId(seat.into()), bytes: frame.clone() };
                        waiting.push_back((u8::try_from(link.0).unwrap(), frame));
                    }
                    _ => {}
                }
                all.push(output);
            }
        }
        all
    }

    fn link_owner(&mut self) {
        let hello = Hello {
            protocol: PROTOCOL,
            newest: PROTOCOL,
            cluster: Some("test".into()),
            cluster_size: Some(3),
            cluster_id: None,
            node: NodeId([9; 16]),
            boot: 1,
            claim: None,
            epoch: Epoch(0),
        };
        self.turn(1, up(OWNER, false));
        self.turn(1, Input::Frame { link: OWNER, bytes: write_frame(&[Message::Hello { hello }]) });
    }

    /// Time passes at the first seat, and no frame arrives anywhere. Returns its outputs.
    fn pass(&mut self, time: Duration) -> Vec<Output> {
        let end = self.now + time;
        let mut all = Vec::new();
        while self.now < end {
            self.now += Duration::from_millis(100);
            all.extend(self.write(Input::Tick));
        }
        all
    }

    /// The owner's link goes down. The first seat sends the others a suspicion query, as soon as it suspects the owner.
    fn suspect_owner(&mut self) -> QueryId {
        self.next_query().unwrap()
    }

    fn next_query(&mut self) -> Option<QueryId> {
        self.turn(1, Input::LinkDown { link: OWNER, gone: false });
        let mut all = Vec::new();
        while self.now < Duration::from_secs(60) {
            all.extend(self.pass(Duration::from_millis(100)));
            let frames = all.drain(..).filter_map(|output| match output {
                Output::Send { link: LinkId(2), frame } => Some(read_frame(&frame).unwrap()),
                _ => None,
            });
            let sent = frames.flatten().find_map(|message| match message {
                Message::SuspicionQuery { query, .. } => Some(query),
                _ => None,
            });
            if sent.is_some() {
                return sent;
            }
        }
        None
    }

    /// The second seat's reply arrives, which it sent when it had just begun to suspect the owner. Whether that ends the
    /// session.
    fn reply_ends(&mut self, query: QueryId) -> bool {
        self.silence_ends(query, GRACE)
    }

    fn silence_ends(&mut self, query: QueryId, silence: Duration) -> bool {
        let lost_for = u64::try_from(silence.as_millis()).unwrap();
        let bytes = write_frame(&[Message::SuspicionReply { query, lost_for }]);
        let outputs = self.turn(1, Input::Frame { link: LinkId(2), bytes });
        outputs.iter().any(|output| matches!(output, Output::Lost { .. }))
    }
}

fn up(link: LinkId, dialed: bool) -> Input {
    Input::LinkUp { link, dialed, attested: false, addresses: Vec::new() }
}

fn stale() -> Rules {
    Rules::without(Rule::SuspicionIsFresh)
}

/// The owner is suspected, comes back, and is suspected again: the other seat has replied to the first query only.
#[test]
fn a_suspicion_reply_counts_for_its_own_query_only() {
    let ends = |rules| {
        let mut seats = Seats::new(rules);
        let first = seats.suspect_owner();
        seats.link_owner();
        seats.pass(GRACE);
        let second = seats.suspect_owner();
        assert_ne!(first, second);
        [seats.reply_ends(first), seats.reply_ends(second)]
    };
    assert_eq!(ends(Rules::default()), [false, true]);
    assert!(ends(stale())[0]);
}

/// The owner was suspended, and then suspected. A reply that was on its way for longer than from the one to the other
/// does not count, for heartbeats of the owner may have arrived since.
#[test]
fn a_suspicion_reply_counts_for_as_long_as_the_owner_was_suspended() {
    let ends = |rules, late| {
        let mut seats = Seats::new(rules);
        let query = seats.suspect_owner();
        seats.pass(late);
        seats.reply_ends(query)
    };
    let (soon, late) = (GRACE - SUSPENDED, GRACE - SUSPENDED + Duration::from_millis(100));
    assert!(ends(Rules::default(), soon));
    assert!(!ends(Rules::default(), late));
    assert!(ends(stale(), late));
}

/// No echo is answered here, so the pace says nothing about the seat that replies.
#[test]
fn queries_stay_open_for_longer_after_late_replies() {
    let ends = |rules| {
        let mut seats = Seats::new(rules);
        (0..8).any(|_| {
            let query = seats.suspect_owner();
            seats.pass(GRACE * 3 / 2);
            seats.silence_ends(query, seats.now)
        })
    };
    assert!(ends(Rules::default()));
    assert!(!ends(Rules::without(Rule::TimeoutsFollowPace)));
}

/// A seat counts its own suspicion. But the process that has taken its store over may answer the owner, and with the third seat that is a
/// quorum, too.
#[test]
fn a_process_whose_store_was_taken_over_sends_no_query() {
    let asks = |rules| {
        let mut seats = Seats::new(rules);
        seats.is_taken_over = true;
        seats.next_query().is_some()
    };
    assert!(!asks(Rules::default()));
    assert!(asks(Rules::without(Rule::PersistBeforeAnswer)));
}

/// The others suspect an owner that is linked to this seat again.
#[test]
fn a_seat_that_does_not_suspect_the_owner_ends_nothing() {
    let ends = |rules| {
        let mut seats = Seats::new(rules);
        let query = seats.suspect_owner();
        seats.link_owner();
        seats.reply_ends(query)
    };
    assert!(!ends(Rules::default()));
    assert!(ends(stale()));
}

/// The others know that the owner has left, and end its session. The query of this seat, which has not arrived anywhere,
/// is not kept for ever.
#[test]
fn the_query_about_an_ended_session_is_dropped() {
    let mut seats = Seats::new(Rules::default());
    let query = seats.suspect_owner();
    let incarnation = Incarnation { node: NodeId([9; 16]), boot: 1 };
    let bytes = write_frame(&[Message::Left { incarnation }]);
    let left = |from| Input::Frame { link: LinkId(from), bytes: bytes.clone() };
    let outputs = seats.settle([(2, left(3)), (3, left(2))]);
    assert!(outputs.iter().any(|output| matches!(output, Output::Lost { .. })));
    seats.pass(Duration::from_millis(500));
    assert!(!seats.reply_ends(query));
}

/// A transport of one seat knows that the owner has ended, and that seat tells the others.
#[test]
fn a_node_that_has_ended_for_certain_gets_no_grace() {
    let mut seats = Seats::new(Rules::default());
    let incarnation = Incarnation { node: NodeId([9; 16]), boot: 1 };
    let outputs = seats.settle([(3, Input::Left { incarnation })]);
    assert!(outputs.iter().any(|output| matches!(output, Output::Lost { .. })), "{outputs:?}");
}

/// Otherwise the other seats would not know what to reply, and each would have to query the others itself.
#[test]
fn left_is_sent_before_the_suspicion_query() {
    let mut seats = Seats::new(Rules::default());
    let goodbye = write_frame(&[Message::Goodbye {}]);
    let outputs = seats.write(Input::Frame { link: OWNER, bytes: goodbye });
    let frames = outputs.into_iter().filter_map(|output| match output {
        Output::Send { link: LinkId(2), frame } => Some(read_frame(&frame).unwrap()),
        _ => None,
    });
    let sent: Vec<Message> = frames.flatten().collect();
    assert!(matches!(sent[..], [Message::Left { .. }, Message::SuspicionQuery { .. }]), "{sent:?}");
}
