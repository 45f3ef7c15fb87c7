//! The formats, byte by byte: what is written today must be written for ever, or the version goes up.
//!
//! `docs/internals/formats.md` says what the bytes mean.

#![allow(clippy::unwrap_used)] // what is written here is known to be sound

use std::time::Duration;

use futures::executor::block_on;
use paxoskv_core::codec::Hex;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::paxos::{AcceptorState, QueryId};
use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::{Loaded, Record};
use paxoskv_core::wire::{
    Arrival, Change, Claim, Conflict, Cursor, Decision, EndedLeases, Hello, Listed, Mail, Message, Op,
    Outcome, Quota, Run, Terms, Undecided, Version, read_frame, write_frame,
};
use paxoskv_core::{
    Ballot, Bucket, CallId, ClusterId, Effect, Entry, Epoch, Error, Generation, Incarnation, Key, KeyId,
    KeyVersion, Lease, Moment, NodeId, Opening, Register, RequestId, Round, SavedKey, Seat, SeatState,
    SeatStatus, SessionId, Settings, Status, Storage, StoreId, Value,
};

fn hex(bytes: &[u8]) -> String {
    Hex(bytes).to_string()
}

fn register() -> Register {
    let id = KeyId::new(Bucket::default(), Key::new("leader").unwrap());
    Register { id, generation: Generation(3) }
}

fn ballot() -> Ballot {
    Ballot { epoch: Epoch(0), round: Round(7), seat: Seat::new(2).unwrap(), opening: Opening(4) }
}

fn leases() -> Vec<Lease> {
    vec![
        Lease::Session { node: NodeId([1; 16]), boot: 2, n: 3 },
        Lease::Deadline { unix_ms: 1_700_000_000_000, nonce: [2; 16] },
        Lease::Latch { nonce: [3; 16] },
    ]
}

fn entry() -> Entry {
    let value = Value::new(&("me", 1)).unwrap();
    Entry { value, leases: leases()[2..].to_vec(), request: RequestId([9; 16]) }
}

#[allow(clippy::too_many_lines, reason = "a list with one example of each message")]
fn messages() -> Vec<(&'static str, Message)> {
    let (register, ballot, entry, asked) = (register(), ballot(), entry(), leases());
    let query = QueryId { opening: Opening(4), number: 5 };
    let terms = Terms { epoch: Epoch(0), quorum: 2, suspend_after: 500 };
    let claim = Claim { seat: Seat::new(1).unwrap(), store: StoreId([4; 16]), opening: Opening(4) };
    let hello = Hello {
        protocol: 1,
        newest: 1,
        cluster: Some("demo".into()),
        cluster_size: Some(3),
        cluster_id: Some(ClusterId([5; 16])),
        node: NodeId([6; 16]),
        boot: 2,
        claim: Some(claim),
        epoch: Epoch(0),
    };
    let mut own = SeatStatus::new(Seat::new(1).unwrap(), SeatState::Own);
    (own.store, own.since, own.copied) = (Some(claim.store), Some(Epoch(1)), Some(99));
    let mut status = Status::new("demo", 1, vec![own]);
    (status.quorum, status.observers) = (true, 2);
    let id = register.id.clone();
    let generation = Generation(3);
    let listed = Listed { key: id.to_key(), generation, entry: entry.clone() };
    let saved = SavedKey { id: id.clone(), generation, entry: Some(entry.clone()) };
    let change = Change { key: id.to_key(), generation, entry: None };
    let value = Outcome::Value { entry: entry.clone(), generation, won: true };
    let incarnation = Incarnation { node: NodeId([6; 16]), boot: 2 };
    let cursor = Cursor { incarnation, number: 7 };
    let seat = Seat::new(2).unwrap();
    let decision = Decision { register: register.clone(), bytes: 5 };
    let ended = EndedLeases { page: register.id.clone(), places: entry.value.clone() };
    let undecided = vec![Undecided { register: register.clone(), ballot, entry: entry.clone() }];
    let held = AcceptorState::Accepted { ballot, entry: entry.clone() };
    let learned = AcceptorState::Learned { entry: entry.clone() };
    let respond = |outcome| Message::Response { number: 8, outcome };
    let request = |op| Message::Request { number: 8, op, patience: Some(9_800) };
    let (session, answer) = (SessionId { incarnation, n: 3 }, Value::new("5").unwrap());
    let mail = Mail { to: session, from: session, value: answer.clone(), asks: true, relay: false };
    vec![
        ("hello", Message::Hello { hello }),
        ("refuse", Message::Refuse { reason: "no".into() }),
        ("copying", Message::Copying {}),
        ("removed", Message::Removed { reason: "no".into() }),
        ("goodbye", Message::Goodbye {}),
        ("ping", Message::Ping { number: 1, learned: 300 }),
        ("pong", Message::Pong { number: 1 }),
        ("addresses", Message::Addresses { claim, revision: 2, addresses: vec!["ws://h:1".into()] }),
        ("part", Message::Part { of: 1, length: 70_000, at: 65_000, bytes: [7; 3].into() }),
        ("prepare", Message::Prepare { query, register: register.clone(), ballot, asked }),
        ("promise nothing", Message::Promise { query, state: AcceptorState::Empty {}, ended: vec![] }),
        ("promise accepted", Message::Promise { query, state: held, ended: leases() }),
        ("accept", Message::Accept { query, register: register.clone(), ballot, entry: entry.clone() }),
        ("accepted", Message::Accepted { query, flagged: true }),
        ("rejected", Message::Rejected { query, promised: ballot }),
        ("stale", Message::Stale { register: register.clone(), generation: Generation(4) }),
        ("read", Message::Read { query, epoch: Epoch(0), register: register.clone(), asked: vec![] }),
        ("read reply", Message::ReadReply { query, state: learned, ended: vec![] }),
        ("decided", Message::Decided { register: register.clone(), ballot, in_force: true }),
        ("share vote", Message::ShareVote { register: register.clone(), to: ballot.seat }),
        ("voted", Message::Voted { register: register.clone(), revision: 1, ballot, flagged: true }),
        ("chosen", Message::Chosen { register: register.clone(), entry: entry.clone() }),
        ("forward", Message::Forward { register: register.clone(), entry: entry.clone() }),
        ("pull", Message::Pull { after: 17 }),
        (
            "page with ends",
            Message::RevisedPage {
                after: 17,
                upto: 18,
                more: false,
                items: vec![decision],
                ended: vec![ended],
                revisions: vec![],
            },
        ),
        ("fetch", Message::Fetch { registers: vec![register.clone()] }),
        ("fence", Message::Fence { query }),
        ("fenced", Message::Fenced { query, learned: 18 }),
        ("ask state", Message::AskState {}),
        ("pause", Message::Pause { query, step: 1 }),
        ("paused", Message::Paused { query, step: 1, learned: 18 }),
        ("bind", Message::Bind { query, learned: 18 }),
        (
            "state",
            Message::State {
                number: 6,
                part: 0,
                more: false,
                epoch: Epoch(1),
                votes: false,
                learned: 18,
                undecided,
            },
        ),
        ("request put", request(Op::Put { id: id.clone(), entry, within: Some(Generation(0)), turn: None })),
        ("request get", request(Op::Get { id: id.clone() })),
        ("request peek", request(Op::Peek { id: id.clone() })),
        ("request end", request(Op::End { lease: leases().remove(2) })),
        (
            "request keys",
            request(Op::Keys { bucket: Bucket::default(), prefix: "l".into(), after: Some(id.to_key()) }),
        ),
        ("request status", request(Op::Status {})),
        ("request watch", request(Op::Watch { id: id.clone(), after: Version { generation, valued: true } })),
        (
            "request changes",
            request(Op::Changes { bucket: Bucket::default(), prefix: "l".into(), after: Some(cursor) }),
        ),
        ("request backup", request(Op::Backup { number: Some(7), after: Some(id.clone()) })),
        ("request clock", request(Op::Clock {})),
        ("request send", request(Op::Send { mail })),
        ("request receive", request(Op::Receive { n: 3 })),
        ("request answer", request(Op::Answer { number: 5, value: Some(answer.clone()) })),
        ("cancel", Message::Cancel { number: 8 }),
        ("response value", respond(value)),
        ("response absent", respond(Outcome::Absent { generation })),
        ("response ended", respond(Outcome::Ended {})),
        ("response keys", respond(Outcome::Keys { items: vec![listed], more: false })),
        ("response status", respond(Outcome::Status { status })),
        ("response failed", respond(Outcome::Failed { error: Error::timeout(Effect::Unknown) })),
        ("response moved", respond(Outcome::Moved { generation })),
        ("response changes", respond(Outcome::Changes { cursor, items: vec![change], more: false })),
        ("response backup", respond(Outcome::Backup { number: 7, keys: vec![saved], more: false })),
        ("response clock", respond(Outcome::Clock { unix_ms: 1_700_000_000_000 })),
        (
            "response received",
            respond(Outcome::Received { number: Some(5), from: session, value: answer.clone() }),
        ),
        ("response answered", respond(Outcome::Answered { value: Some(answer) })),
        ("response unreachable", respond(Outcome::Unreachable {})),
        ("heartbeat", Message::Heartbeat { number: 9, relay: vec![seat] }),
        ("heartbeat ack", Message::HeartbeatAck { number: 9, seat, terms }),
        ("relayed heartbeat", Message::RelayedHeartbeat { incarnation, number: 9 }),
        ("relayed heartbeat ack", Message::RelayedHeartbeatAck { incarnation, number: 9, terms }),
        ("left", Message::Left { incarnation }),
        ("suspicion query", Message::SuspicionQuery { query, incarnation }),
        ("suspicion reply", Message::SuspicionReply { query, lost_for: 1_000 }),
        ("clock query", Message::ClockQuery { query }),
        ("clock reply", Message::ClockReply { query, unix_ms: 1_700_000_000_000 }),
        ("voting", Message::Voting { votes: false }),
        ("ask state part", Message::AskStatePart { number: 6, part: 1 }),
    ]
}

fn mutable_entry() -> Entry {
    Entry { leases: vec![Lease::own_latch(entry().request)], ..entry() }.into_mutable()
}

fn swap(revision: u64, value: Option<Value>, request: u8) -> Op {
    let expected = KeyVersion { generation: Generation(0), revision };
    Op::Swap { id: register().id, expected, value, request: RequestId([request; 16]), is_retry: false }
}

fn open_ttl_session() -> Op {
    let session =
        SessionId { incarnation: Incarnation { node: NodeId([6; 16]), boot: SessionId::TTL_BOOT }, n: 3 };
    let entry = session.state_entry(Duration::from_secs(30), Value::new("label").ok(), RequestId([7; 16]));
    Op::Put { id: session.state_key(), entry, within: None, turn: None }
}

fn swap_messages() -> Vec<(&'static str, Message)> {
    let (query, ballot, base) = (QueryId { opening: Opening(4), number: 5 }, ballot(), mutable_entry());
    let next = base.successor(RequestId([10; 16]), Value::new("new").ok());
    let tombstone = next.successor(RequestId([11; 16]), None);
    let state =
        AcceptorState::Revising { entry: Box::new(base.clone()), ballot, next: Box::new(next.clone()) };
    let (items, revisions) = (vec![Decision { register: register(), bytes: 5 }], vec![2]);
    let after = KeyVersion { generation: Generation(3), revision: 1 };
    let request = |op| Message::Request { number: 8, op, patience: Some(9_800) };
    let fail = |error| Message::Response { number: 8, outcome: Outcome::Failed { error } };
    let claim = Claim { seat: Seat::new(1).unwrap(), store: StoreId([4; 16]), opening: Opening(4) };
    vec![
        ("prepare revision", Message::PrepareRevision { query, register: register(), ballot, base }),
        ("accept revision", Message::Accept { query, register: register(), ballot, entry: next }),
        (
            "decided revision",
            Message::DecidedRevision { register: register(), revision: 1, ballot, in_force: true },
        ),
        ("chosen tombstone", Message::Chosen { register: register(), entry: tombstone }),
        ("read reply revising", Message::ReadReply { query, state, ended: vec![] }),
        (
            "revised",
            Message::RevisedPage { after: 17, upto: 18, more: false, items, ended: vec![], revisions },
        ),
        ("request swap", request(swap(1, Value::new("new").ok(), 10))),
        ("request conditional erase", request(swap(2, None, 11))),
        ("request watch revision", request(Op::WatchRevision { id: register().id, after })),
        ("request open ttl session", request(open_ttl_session())),
        ("response write once", fail(Error::WriteOnce)),
        ("response unsupported", fail(Error::Unsupported { why: "no".into() })),
        ("quotas", Message::Quotas { quotas: vec![Quota { claim, bytes: 9 }], size: 7 }),
        ("response store full", fail(Error::StoreFull { size: 7, quota: 9 })),
        ("held", Message::Held { number: 9 }),
        ("probe", Message::Probe {}),
        ("copy age", Message::CopyAge { age: 9 }),
        ("isolated", Message::Isolated {}),
        ("receiving", Message::Receiving {}),
        ("runs", Message::Runs { nonce: 5, linked: vec![Run { claim, nonce: 6 }] }),
        ("challenge", Message::Challenge { successor: Run { claim, nonce: 6 } }),
        (
            "copied",
            Message::Copied {
                conflict: Conflict {
                    run: Run { claim, nonce: 6 },
                    rival: Run { claim, nonce: 7 },
                    stops_both: true,
                },
            },
        ),
    ]
}

fn digest_messages() -> Vec<(&'static str, Message)> {
    use paxoskv_core::wire::{Digest, DigestPage};
    let digest = Digest { register: register(), revision: 4, is_permanent: false, request: 5, entry: 6 };
    let page = DigestPage { pass: 1, after: 2, upto: 3, more: true, items: vec![digest] };
    vec![("compare", Message::Compare { pass: 1, after: 2, upto: 3 }), ("digests", Message::Digests { page })]
}

fn scan_messages() -> Vec<(&'static str, Message)> {
    let query = QueryId { opening: Opening(3), number: 4 };
    let (session, id) = ("09090909090909090909090909090909.0.5".parse().unwrap(), register().id);
    let outcome = Outcome::Attached { keys: vec![id.clone()], more: false };
    vec![
        (
            "request attached",
            Message::Request { number: 1, op: Op::Attached { session, after: None }, patience: None },
        ),
        ("response attached", Message::Response { number: 1, outcome }),
        ("sync", Message::Sync { query }),
        ("synced", Message::Synced { query, epoch: Epoch(2), learned: 7 }),
        (
            "waiting",
            Message::Waiting { id: register().id, oldest: Some(Arrival { before: Generation(2), time: 7 }) },
        ),
        (
            "relayed waiting",
            Message::RelayedWaiting { seat: Seat::new(2).unwrap(), id: register().id, oldest: None },
        ),
        ("scan", Message::Scan { query, session, after: Some(id.clone()) }),
        ("scanned", Message::Scanned { query, epoch: Epoch(2), keys: vec![id] }),
    ]
}

fn busy_key_messages() -> Vec<(&'static str, Message)> {
    let (id, request, value) = (register().id, RequestId([3; 16]), Value::new(&1).unwrap());
    let reservation = paxoskv_core::wire::Reservation {
        number: 2,
        swap: request,
        seat: Seat::new(1).unwrap(),
        patience_ms: 20,
        relay: true,
    };
    let set = Op::Set {
        id: id.clone(),
        expected: KeyVersion::default(),
        value: value.clone(),
        request,
        is_retry: false,
        skipped: 2,
        spare: 1,
    };
    let offer =
        Outcome::Offer { entry: Entry { value: value.clone(), leases: Vec::new(), request }, spare: 1 };
    let op = Op::Update {
        id: id.clone(),
        expected: KeyVersion::default(),
        value,
        request,
        is_retry: false,
        skipped: 2,
    };
    vec![
        ("queued", Message::Queued { id, reservation }),
        ("request set", Message::Request { number: 1, op: set, patience: None }),
        ("response offer", Message::Response { number: 1, outcome: offer }),
        ("request update", Message::Request { number: 1, op, patience: None }),
    ]
}

fn limit_messages() -> Vec<(&'static str, Message)> {
    let limits = paxoskv_core::wire::Limits {
        configured_quota: Some(9),
        capacity: Some(paxoskv_core::storage::Capacity::Disk { bytes: 7 }),
        settings: vec![1, 2],
        problems: vec!["no".into()],
    };
    let [direct, relayed] = [1, 2].map(|seat| vec![Seat::new(seat).unwrap()]);
    vec![
        ("limits", Message::Limits { limits: Box::new(limits) }),
        ("paths", Message::Paths { direct, relayed }),
    ]
}

fn retention_messages() -> Vec<(&'static str, Message)> {
    vec![
        ("request names", Message::Request { number: 1, op: Op::Names { count: 2 }, patience: None }),
        ("response names", Message::Response { number: 1, outcome: Outcome::Names { first: [3; 16] } }),
        ("response forgotten", Message::Response { number: 1, outcome: Outcome::Forgotten {} }),
    ]
}

fn timer_messages() -> Vec<(&'static str, Message)> {
    let session = SessionId { incarnation: Incarnation { node: NodeId([1; 16]), boot: 0 }, n: 3 };
    let timers = vec![paxoskv_core::wire::TtlTimer { session, revision: 5, at: 9 }];
    vec![
        ("ask timers", Message::AskTimers { after: Some(session) }),
        ("timers", Message::Timers { clock: 7, timers }),
    ]
}

fn listing_messages() -> Vec<(&'static str, Message)> {
    let query = QueryId { opening: Opening(3), number: 4 };
    let synced = Incarnation { node: NodeId([1; 16]), boot: 2 };
    let (bucket, after) = (Bucket::default(), Some(register().id.to_key()));
    let op = Op::List { bucket, prefix: "l".into(), after, synced: Some(synced), waits: true };
    let (first, last) = (Key::new(&1).unwrap(), Key::new(&2).unwrap());
    let range = Op::Range { bucket: Bucket::default(), first, last, syncs: true };
    let outcome = Outcome::List { items: Vec::new(), more: false, synced };
    let items = vec![paxoskv_core::wire::Reported { register: register(), revision: 5 }];
    vec![
        ("request list", Message::Request { number: 1, op, patience: None }),
        ("request range", Message::Request { number: 1, op: range, patience: None }),
        ("response list", Message::Response { number: 1, outcome }),
        ("ask report", Message::AskReport { query, after: 7 }),
        ("report", Message::Report { query, epoch: Epoch(2), items, ended: Vec::new() }),
    ]
}

#[test]
fn each_message_has_its_bytes() {
    let golden = include_str!("golden-messages.txt");
    let written: String = messages()
        .iter()
        .chain(&swap_messages())
        .chain(&busy_key_messages())
        .chain(&retention_messages())
        .chain(&digest_messages())
        .chain(&limit_messages())
        .chain(&scan_messages())
        .chain(&timer_messages())
        .chain(&listing_messages())
        .map(|(name, message)| format!("{name}: {}\n", hex(&write_frame(std::slice::from_ref(message)))))
        .collect();
    if let Some(path) = std::env::var_os("PAXOSKV_WRITE_GOLDEN") {
        std::fs::write(path, &written).unwrap();
    }
    assert_eq!(written, golden, "the wire format has changed: raise PROTOCOL, or change it back");
}

#[test]
fn each_message_is_read_again() {
    let all: Vec<Message> =
        messages().into_iter().chain(swap_messages()).map(|(_, message)| message).collect();
    assert_eq!(read_frame(&write_frame(&all)).unwrap(), all);
}

/// Runs operations in a new cluster of one. Returns its store, and every record that it wrote after the bootstrap.
fn run(ops: Vec<Op>) -> (Loaded, Vec<Record>) {
    let mut storage = MemoryStorage::new();
    let setup = Setup {
        cluster: Some("demo".into()),
        cluster_size: Some(1),
        seat: Seat::new(1),
        settings: Settings::default(),
        entropy: [7; 32],
    };
    let mut node = Replica::new(setup, block_on(storage.open()).unwrap()).unwrap();
    let calls = (1..).zip(ops).map(|(call, op)| Input::Call { call: CallId(call), op, timeout: None });
    let mut written = Vec::new();
    for input in [Input::Tick].into_iter().chain(calls).chain([Input::Leave]) {
        let is_bootstrapped = node.votes();
        node.handle(Moment::default(), input);
        node.end_turn();
        while let Some(output) = node.next_output() {
            if let Output::Persist(batch) = output {
                written.extend(batch.puts.iter().filter(|_| is_bootstrapped).cloned());
                block_on(storage.apply(batch)).unwrap();
                node.handle(Moment::default(), Input::Persisted);
                node.end_turn();
            }
        }
    }
    (block_on(storage.open()).unwrap(), written)
}

fn lines(records: &[Record]) -> String {
    records.iter().map(|record| format!("{}: {}\n", hex(&record.key), hex(&record.value))).collect()
}

/// All writes are compared, because votes for revisions and tombstones do not stay in the store.
#[test]
fn swaps_write_their_bytes() {
    let put = Op::Put { id: register().id, entry: mutable_entry(), within: None, turn: None };
    let (_, records) =
        run(vec![put, swap(0, Value::new("new").ok(), 10), open_ttl_session(), swap(1, None, 11)]);
    let written = lines(&records);
    if let Some(path) = std::env::var_os("PAXOSKV_WRITE_GOLDEN_SWAPS") {
        std::fs::write(path, &written).unwrap();
    }
    assert_eq!(written, include_str!("golden-store-8-swaps.txt"), "the records of swaps have changed");
}

/// A cluster of one puts one erasable key; what is then in its store, in the order of keys.
#[test]
fn a_store_has_its_bytes() {
    let (loaded, _) = run(vec![Op::Put { id: register().id, entry: entry(), within: None, turn: None }]);
    let written = lines(&loaded.records);
    if let Some(path) = std::env::var_os("PAXOSKV_WRITE_GOLDEN_STORE") {
        std::fs::write(path, &written).unwrap();
    }
    assert_eq!(
        written,
        include_str!("golden-store-8.txt"),
        "the disk format has changed: raise FORMAT, or change it back"
    );
}

/// Opens a store that has these records, of which later ones replace earlier ones, and reads the golden key.
fn peek<'a>(lines: impl Iterator<Item = &'a str>) -> Option<Outcome> {
    execute(lines, Op::Peek { id: register().id })
}

fn execute<'a>(lines: impl Iterator<Item = &'a str>, op: Op) -> Option<Outcome> {
    let bytes = |hex: &str| Hex::decode(hex).unwrap();
    let rows: std::collections::BTreeMap<_, _> = lines.map(|line| line.split_once(": ").unwrap()).collect();
    let records =
        rows.into_iter().map(|(key, value)| Record { key: bytes(key), value: bytes(value) }).collect();
    let setup = Setup {
        cluster: Some("demo".into()),
        cluster_size: Some(1),
        seat: Seat::new(1),
        settings: Settings::default(),
        entropy: [7; 32],
    };
    let mut node = Replica::new(setup, Loaded { opening: Opening(2), records }).unwrap();
    assert!(node.votes(), "it knows which cluster it is in, and that it holds its seat");
    node.handle(Moment::default(), Input::Call { call: CallId(1), op, timeout: None });
    loop {
        node.end_turn();
        match node.next_output()? {
            Output::Reply { outcome, .. } => return Some(outcome),
            Output::Persist(_) => node.handle(Moment::default(), Input::Persisted),
            _ => {}
        }
    }
}

#[test]
fn the_receipts_of_record_format_6_answer_a_retry() {
    for swapped in [include_str!("golden-store-lanes.txt"), include_str!("golden-store-receipts.txt")] {
        let has_won = [11, 12].map(|lane| {
            let mut erase = swap(1, None, lane);
            if let Op::Swap { is_retry, .. } = &mut erase {
                *is_retry = true;
            }
            execute(include_str!("golden-store.txt").lines().chain(swapped.lines()), erase).unwrap()
                == Outcome::Ended {}
        });
        assert_eq!(has_won, [true, false]);
    }
}

#[test]
fn a_store_with_receipts_in_bitmaps_opens() {
    let swapped = include_str!("golden-store-swaps.txt").lines().take(5);
    let answer = peek(include_str!("golden-store.txt").lines().chain(swapped));
    assert!(matches!(answer, Some(Outcome::Value { entry, .. }) if entry.revision() == 1));
}

#[test]
fn a_store_with_receipts_that_name_no_key_opens() {
    let swapped = include_str!("golden-store-lanes.txt").lines().take(5);
    let answer = peek(include_str!("golden-store.txt").lines().chain(swapped));
    assert!(matches!(answer, Some(Outcome::Value { entry, .. }) if entry.revision() == 1));
}

#[test]
fn a_store_of_record_format_7_opens() {
    let swapped = include_str!("golden-store-7-swaps.txt").lines().take(5);
    let answer = peek(include_str!("golden-store-7.txt").lines().chain(swapped));
    assert!(matches!(answer, Some(Outcome::Value { entry, .. }) if entry.revision() == 1));
}

#[test]
fn a_store_of_the_first_version_is_known_by_what_it_has_learned() {
    let answer = peek(include_str!("golden-store-1.txt").lines());
    assert!(matches!(answer, Some(Outcome::Value { entry: found, .. }) if found == entry()));
}
