//! Replies that arrive after the acceptor has moved on.

use super::*;

/// Starts a ballot without an entry in generation 0, which this seat promises. Returns another seat's empty promise.
fn prepare_nothing(bench: &mut Bench, id: &KeyId) -> Message {
    bench.registers.submit(&bench.cx, id, Origin::Cluster, Goal::Finish(crate::KeyVersion::default()));
    let (state, ended) = (AcceptorState::Empty {}, Vec::new());
    let Some(Message::Read { query, .. }) = last_sent(bench) else { panic!("no read") };
    bench.receive(3, Message::ReadReply { query, state: state.clone(), ended: ended.clone() });
    let Some(Message::Prepare { query, .. }) = last_sent(bench) else { panic!("no prepare") };
    Message::Promise { query, state, ended }
}

/// Confirms this seat's writes, and returns the last message to another seat.
fn last_sent(bench: &mut Bench) -> Option<Message> {
    bench.settle();
    let sent = bench.cx.take_sent().pop();
    bench.settle();
    sent.map(|(_, message)| message)
}

#[test]
fn an_empty_promise_for_one_generation_keeps_the_fence_of_the_next() {
    let reply = |rules| {
        let mut bench = Bench::new();
        bench.cx.rules = rules;
        let promise = prepare_nothing(&mut bench, &key_of(2));
        let slot = bench.registers.records().find(&key_of(2)).unwrap();
        let next = Register { id: key_of(2), generation: Generation(1) };
        bench.handle(Sender { seat: seat(2), link: Some(LinkId(2)) }, proposed_by_2(&next, 1));
        assert_eq!(bench.registers.records().generation(slot), Generation(1));
        assert_eq!(fenced(&mut bench, 2, 2), None);
        bench.receive(3, promise);
        fenced(&mut bench, 2, 2)
    };
    assert_eq!(reply(Rules::default()), None);
    #[cfg(feature = "broken-rules")]
    assert!(reply(Rules::without(Rule::NothingByGeneration)).is_some());
}

#[test]
fn an_empty_promise_does_not_drop_a_vote_for_a_higher_ballot() {
    let mut bench = Bench::new();
    let promise = prepare_nothing(&mut bench, &key_of(2));
    let register = Register { id: key_of(2), generation: Generation(0) };
    let ballot = Ballot { epoch: Epoch(0), round: Round(9), seat: seat(2), opening: Opening(1) };
    let query = QueryId { opening: Opening(1), number: 5 };
    bench.receive(2, Message::Accept { query, register, ballot, entry: entry(1) });
    bench.cx.now += bench.cx.settings.finish_after;
    bench.registers.finish_undecided(&bench.cx, &bench.electorate);
    bench.receive(3, promise);
    assert_eq!(
        bench.registers.undecided.list(bench.registers.records(), &bench.registers.attempts).len(),
        1,
        "seat 2 may have chosen it"
    );
}

#[test]
fn a_lone_vote_is_finished_while_gets_keep_its_key_busy() {
    let mut bench = Bench::new();
    bench.receive(2, proposed_by_2(&Register { id: key_of(2), generation: Generation(0) }, 1));
    let get = |bench: &mut Bench, n| {
        bench.registers.submit(&bench.cx, &key_of(2), Origin::Own(CallId(n)), Goal::Get)
    };
    get(&mut bench, 0);
    let prepares = (1..10).any(|n| {
        bench.cx.now += Duration::from_millis(400);
        bench.registers.finish_undecided(&bench.cx, &bench.electorate);
        bench.settle();
        let Some((_, Message::Read { query, .. })) = bench.cx.free_outputs().pop() else { return true };
        get(&mut bench, n);
        for other in [2, 3] {
            bench.receive(other, Message::ReadReply { query, state: AcceptorState::Empty {}, ended: vec![] });
        }
        false
    });
    assert!(prepares);
}

#[test]
fn a_forwarded_put_is_no_repeat_of_the_same_put_in_an_earlier_generation() {
    let mut bench = Bench::new();
    let slot = bench.registers.table.records.open(&key_of(1));
    for generation in [0, 1].map(Generation) {
        let (from, register) = (Sender { seat: seat(2), link: None }, Register { id: key_of(1), generation });
        bench.registers.acceptor(&mut bench.cx).handle_forward(from, slot, register, entry(1));
    }
    let sent = last_sent(&mut bench);
    assert!(matches!(sent, Some(Message::Accept { register, .. }) if register.generation == Generation(1)));
}
