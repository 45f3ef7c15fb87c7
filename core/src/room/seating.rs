//! Sends the machine's requests to nodes, and feeds it the replies.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::machine::{Action, Decision, Host, Machine, Policy, Summary};
use crate::api::Cluster;
use crate::api::call::{BoxFuture, Limit};
use crate::codec::decode;
use crate::types::{Error, NextRoster, StoreStatus};
use crate::wire::{Op, Outcome};

/// The seating of one device, for as long as its host has the store. Clones share their state.
#[derive(Clone)]
pub struct Seating(Rc<RefCell<State>>);

struct State {
    machine: Machine,
    /// The application's node.
    observer: Cluster,
    asking: Option<BoxFuture<Outcome>>,
    deciding: Option<BoxFuture<Outcome>>,
}

impl Seating {
    /// `observer` is the node that serves the application's calls.
    pub fn new(policy: Policy, observer: Cluster) -> Self {
        Self(Rc::new(RefCell::new(State {
            machine: Machine::new(policy),
            observer,
            asking: None,
            deciding: None,
        })))
    }

    /// Returns the next action. `node` is the one that the host has started, unless it has ended.
    ///
    /// # Errors
    /// The reason, if `node` has ended after all.
    pub async fn step(&self, host: Host, node: Option<&Cluster>) -> Result<Action, Error> {
        let mut report: Option<StoreStatus> = None;
        let is_observing = self.0.borrow().machine.is_observing();
        if let Some(node) = node.filter(|_| !is_observing) {
            let within = self.0.borrow().machine.leaving_for(host);
            let op = Op::StoreStatus { within, is_recovering: host.wants_copy };
            report = match node.request(op, Limit::None).await? {
                Outcome::Value { entry, .. } => decode(entry.value.cbor()).ok(),
                _ => None,
            };
        }
        let state = &mut *self.0.borrow_mut();
        loop {
            _ = state.poll_replies(&mut Context::from_waker(Waker::noop()));
            match state.machine.step(host, report.clone()) {
                Decision::Act(action) => {
                    if !matches!(action, Action::Wait(_)) {
                        (state.asking, state.deciding) = (None, None);
                    }
                    return Ok(action);
                }
                Decision::Ask => {
                    let observer = node.filter(|_| is_observing).unwrap_or(&state.observer);
                    state.asking = Some(observer.request(Op::Status {}, Limit::None));
                }
                Decision::Decide { epoch, next, timeout } => {
                    let node = node.unwrap_or(&state.observer);
                    let op = match next {
                        Some(next) => node.roster_proposal(epoch, &next),
                        None => Op::Get { id: NextRoster::register(epoch) },
                    };
                    state.deciding = Some(node.request(op, Limit::Within(Duration::from_millis(timeout))));
                }
            }
        }
    }

    /// Resolves when a reply has arrived, which ends an [`Action::Wait`]. It is cancel-safe.
    pub async fn replied(&self) {
        poll_fn(|cx| self.0.borrow_mut().poll_replies(cx)).await;
    }

    /// The state after the latest step.
    pub fn summary(&self) -> Summary {
        self.0.borrow().machine.summary()
    }
}

impl State {
    fn poll_replies(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if let Poll::Ready(outcome) = poll_request(&mut self.deciding, cx) {
            self.machine.decided(outcome.map(|outcome| !matches!(outcome, Outcome::Absent { .. })));
            return Poll::Ready(());
        }
        poll_request(&mut self.asking, cx).map(|outcome| match outcome {
            Some(Outcome::Status { status }) => self.machine.answered(Some(status)),
            _ => self.machine.answered(None),
        })
    }
}

fn poll_request(request: &mut Option<BoxFuture<Outcome>>, cx: &mut Context<'_>) -> Poll<Option<Outcome>> {
    let polled = request.as_mut().map_or(Poll::Pending, |request| request.as_mut().poll(cx));
    if polled.is_ready() {
        *request = None;
    }
    polled.map(Result::ok)
}
