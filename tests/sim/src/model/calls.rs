//! The operation that a client calls for each goal.

use std::time::Duration;

use paxoskv_core::wire::{Op, Turn};
use paxoskv_core::{Entry, Generation, KeyVersion, Lease, RequestId};

use super::Small;
use super::plan::Goal;

/// No time passes for expiry, so any valid TTL will do.
const TTL: Duration = Duration::from_secs(10);

impl Small {
    pub(super) fn op(&self, goal: Goal) -> Op {
        let (id, lease) = (self.names.id(goal.on()), self.names.lease.clone());
        let request = self.names.request(goal.number().unwrap_or_default());
        let entry = |leases| Entry { value: self.value.clone(), leases, request };
        let mutable = || match lease.session().filter(|session| session.has_ttl()) {
            Some(session) => session.state_entry(TTL, None, request),
            None => entry(vec![Lease::own_latch(request), lease.clone()]).into_mutable(),
        };
        let put = |entry| Op::Put { id: id.clone(), entry, within: None, turn: None };
        let swap = |revision, value| {
            let expected = KeyVersion { generation: Generation(0), revision };
            // Concurrent swaps need different lanes.
            let request = RequestId([request.0[15]; 16]);
            Op::Swap { id: id.clone(), expected, value, request, is_retry: false }
        };
        match goal {
            Goal::Put(..) => put(entry(Vec::new())),
            Goal::Wait(..) => {
                Op::Put { id: id.clone(), entry: entry(Vec::new()), within: None, turn: Some(Turn::Last) }
            }
            Goal::PutLeased(..) => put(entry(vec![lease])),
            Goal::PutErasable(..) => put(entry(vec![Lease::own_latch(request)])),
            Goal::PutMutable(..) => put(mutable()),
            Goal::Get(_) => Op::Get { id: id.clone() },
            Goal::End => Op::End { lease },
            Goal::Swap(revision, _) => swap(revision, Some(mutable().with_stamp(None).value)),
            Goal::Set(revision, n) | Goal::Update(revision, n) => Op::Update {
                id: id.clone(),
                expected: KeyVersion { generation: Generation(0), revision },
                value: self.value.clone(),
                // Numbers of the same parity share a lane, as the tries of one client do.
                request: RequestId(std::array::from_fn(|at| if at < 15 { 254 + n % 2 } else { n })),
                is_retry: false,
                skipped: matches!(goal, Goal::Update(..)).into(),
            },
            Goal::SharedSet(revision, n, spare) => Op::Set {
                id: id.clone(),
                expected: KeyVersion { generation: Generation(0), revision },
                value: self.value.clone(),
                request: RequestId(std::array::from_fn(|at| if at < 15 { 128 + n / 2 } else { n })),
                is_retry: false,
                skipped: spare,
                spare,
            },
            Goal::Erase(revision, _) => swap(revision, None),
            Goal::Retry(first) => {
                let mut op = self.op(*first);
                if let Op::Swap { is_retry, .. } | Op::Update { is_retry, .. } | Op::Set { is_retry, .. } =
                    &mut op
                {
                    *is_retry = true;
                }
                op
            }
        }
    }
}
