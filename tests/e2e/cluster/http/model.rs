//! Random requests to the lock and session routes of three nodes, compared with a reference model.
//!
//! `PAXOSKV_TEST_SEED` chooses the first seed.

use fastrand::Rng;
use paxoskv_harness::http::Answer;
use paxoskv_harness::processes::Cluster;
use paxoskv_support::dice::seeds_of_commit;

use crate::http::sessions::{at, session_of};

const CLAIMS: [&str; 3] = ["locks/a", "locks/b", "elections/a"];

#[derive(Clone, Copy)]
struct Hold {
    claim: usize,
    session: usize,
    token: u64,
    is_shared: bool,
    /// Whether the session was opened for this hold.
    is_opener: bool,
}

/// What the documentation promises. No TTL runs out during a run.
#[derive(Default)]
struct Model {
    is_open: Vec<bool>,
    holds: Vec<Hold>,
    last_tokens: [Option<u64>; CLAIMS.len()],
}

impl Model {
    fn close(&mut self, session: usize) -> bool {
        self.holds.retain(|hold| hold.session != session);
        std::mem::take(&mut self.is_open[session])
    }

    fn release(&mut self, claim: usize, session: usize, token: Option<u64>) -> bool {
        let is_meant = |hold: &mut Hold| {
            (hold.claim, hold.session) == (claim, session) && token.is_none_or(|token| token == hold.token)
        };
        let released: Vec<Hold> = self.holds.extract_if(.., is_meant).collect();
        if released.iter().any(|hold| hold.is_opener) && self.holds.iter().all(|hold| hold.session != session)
        {
            self.close(session);
        }
        !released.is_empty()
    }
}

struct Run<'a> {
    cluster: &'a Cluster,
    seed: u64,
    random: Rng,
    model: Model,
    ids: Vec<String>,
}

impl Run<'_> {
    fn send(&mut self, request: &str, status: u16) -> Answer {
        let seat = self.random.u8(1..=3);
        println!("seed {}, seat {seat}: {request}", self.seed);
        at(self.cluster, seat, request).is(status)
    }

    /// Each session has a key, which must last exactly as long.
    fn add_session(&mut self, answer: &Answer) -> usize {
        let id = session_of(answer);
        self.send(&format!("PUT /v1/kv/s{id}?session={id}"), 200);
        self.ids.push(id);
        self.model.is_open.push(true);
        self.ids.len() - 1
    }

    fn open(&mut self) {
        let answer = self.send("POST /v1/sessions?ttl=1h", 201);
        self.add_session(&answer);
    }

    fn acquire(&mut self, claim: usize, given: Option<usize>) {
        let holds: Vec<Hold> = self.model.holds.iter().copied().filter(|hold| hold.claim == claim).collect();
        let is_shared = CLAIMS[claim].starts_with("locks") && self.random.u8(..3) == 0;
        let steals =
            !is_shared && self.random.u8(..8) == 0 && holds.iter().all(|hold| Some(hold.session) != given);
        let through = given.map_or("ttl=1h".into(), |session| format!("session={}", self.ids[session]));
        let mode = if is_shared { "&shared=true" } else { "" };
        let request =
            format!("POST /v1/{}{}?wait=0s&{through}{mode}&steal={steals}", CLAIMS[claim], self.seed);
        if given.is_some_and(|session| !self.model.is_open[session]) {
            return assert_eq!(self.send(&request, 409).json()["code"], "LeaseEnded");
        }
        if steals {
            holds.iter().for_each(|hold| _ = self.model.close(hold.session));
        } else if holds.iter().any(|hold| !is_shared || !hold.is_shared) {
            return assert_eq!(self.send(&request, 409).json()["code"], "Taken");
        }
        let answer = self.send(&request, 200);
        let token = answer.json()["token"].as_u64().unwrap();
        assert!(self.model.last_tokens[claim].replace(token) < Some(token), "token {token}");
        let session = given.unwrap_or_else(|| self.add_session(&answer));
        assert_eq!(session_of(&answer), self.ids[session]);
        self.model.holds.push(Hold { claim, session, token, is_shared, is_opener: given.is_none() });
    }

    fn release(&mut self, claim: usize, session: usize, token: u64) {
        let token = [None, None, Some(token), Some(token), Some(token + 1)][self.random.usize(..5)];
        let status = if self.model.release(claim, session, token) { 204 } else { 404 };
        let token = token.map(|token| format!("&token={token}")).unwrap_or_default();
        self.send(
            &format!("DELETE /v1/{}{}?session={}{token}", CLAIMS[claim], self.seed, self.ids[session]),
            status,
        );
    }

    fn step(&mut self) {
        let (claim, hold) =
            (self.random.usize(..CLAIMS.len()), self.random.choice(&self.model.holds).copied());
        let recent = self.random.usize(self.ids.len().saturating_sub(3)..self.ids.len());
        let session = hold.filter(|_| self.random.u8(..4) > 0).map_or(recent, |hold| hold.session);
        let id = self.ids[session].clone();
        match (self.random.u8(..16), hold) {
            (0, _) => self.open(),
            (1, _) => {
                let status = if self.model.close(session) { 204 } else { 404 };
                self.send(&format!("DELETE /v1/sessions/{id}"), status);
            }
            (2, _) => self.release(claim, session, 0),
            (3..=8, Some(hold)) => self.release(hold.claim, session, hold.token),
            (9..=13, _) => self.acquire(claim, Some(session)),
            _ => self.acquire(claim, None),
        }
        let check = if self.random.bool() { "PUT /v1/sessions/" } else { "GET /v1/kv/s" };
        self.send(&format!("{check}{id}"), if self.model.is_open[session] { 200 } else { 404 });
    }
}

#[test]
fn locks_and_sessions_follow_the_model() {
    let cluster = Cluster::up(&[]);
    for seed in seeds_of_commit(12) {
        let (random, model, ids) = (Rng::with_seed(seed), Model::default(), Vec::new());
        let mut run = Run { cluster: &cluster, seed, random, model, ids };
        run.open();
        (0..50).for_each(|_| run.step());
    }
}
