//! What a query asks an acceptor about, and what the reply flags.
//!
//! Messages have only a list of leases for both. So receipts, horizons and abstentions are written as sessions with a
//! boot number that no node reaches, and only this module knows that.
// See `docs/internals/formats.md`.

use crate::sorted::{Gather, Set};
use crate::types::{Generation, Horizon, KeyVersion, Lease, NodeId, SwapId};

const RECEIPT_BOOT: u64 = u64::MAX;
const HORIZON_BOOT: u64 = u64::MAX - 1;
const ABSTENTION_BOOT: u64 = u64::MAX - 2;

/// Differs from the question, which a seat before 0.1.2 takes for a lease, and could flag as one.
const ABSTAINS: Lease = Lease::Session { node: NodeId([0; 16]), boot: ABSTENTION_BOOT, n: 1 };

/// One question of a query.
#[derive(Clone, Copy)]
pub(crate) enum Subject<'a> {
    /// Has the acceptor accepted or learned the end of this lease?
    Lease(&'a Lease),
    /// Does it have the receipt of this swap?
    Receipt(SwapId),
    /// Has it left this generation of the key without a vote that could have chosen a revision?
    Abstention(Generation),
}

impl<'a> Subject<'a> {
    fn from_wire(lease: &'a Lease) -> Self {
        match *lease {
            Lease::Session { node, boot: RECEIPT_BOOT, n } => {
                SwapId::new(node.0, n).map_or(Self::Lease(lease), Self::Receipt)
            }
            Lease::Session { node, boot: ABSTENTION_BOOT, n: 0 } => Self::Abstention(generation_of(node)),
            _ => Self::Lease(lease),
        }
    }

    fn to_wire(self) -> Lease {
        match self {
            Self::Lease(lease) => lease.clone(),
            Self::Receipt(swap) => {
                Lease::Session { node: NodeId(swap.lane()), boot: RECEIPT_BOOT, n: swap.number() }
            }
            Self::Abstention(generation) => {
                Lease::Session { node: node_of(generation), boot: ABSTENTION_BOOT, n: 0 }
            }
        }
    }

    /// A yes to this question.
    fn to_flag(self) -> Lease {
        if let Self::Abstention(_) = self { ABSTAINS } else { self.to_wire() }
    }
}

/// The subjects of a query that is being put together, each once.
#[derive(Default)]
pub(crate) struct Asking(Set<Lease>);

impl Asking {
    pub(crate) fn add_leases(&mut self, leases: &[Lease]) {
        self.0.extend(leases.iter().cloned());
    }

    pub(crate) fn add_receipt(&mut self, swap: SwapId) {
        self.0.insert(Subject::Receipt(swap).to_wire());
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn finish(self) -> Asked {
        Asked(self.0.into_iter().gather())
    }
}

/// The subjects of a query.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Asked(Vec<Lease>);

impl Asked {
    pub(crate) fn leases(leases: &[Lease]) -> Self {
        Self(leases.to_vec())
    }

    /// The inquiry about a swap in a generation that is over.
    pub(crate) fn swap(swap: SwapId, generation: Generation) -> Self {
        Self(vec![Subject::Receipt(swap).to_wire(), Subject::Abstention(generation).to_wire()])
    }

    pub(crate) fn from_wire(asked: Vec<Lease>) -> Self {
        Self(asked)
    }

    pub(crate) fn to_wire(&self) -> Vec<Lease> {
        self.0.clone()
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = Subject<'_>> {
        self.0.iter().map(Subject::from_wire)
    }

    pub(crate) fn has_lease(&self, lease: &Lease) -> bool {
        self.0.contains(lease)
    }
}

/// The horizons in a reply to a query for a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Horizons {
    /// Covers the receipts that the acceptor's own store has dropped.
    pub(crate) own: Horizon,
    /// Also covers those of the stores that it has caught up with.
    pub(crate) merged: Horizon,
}

/// The subjects for which an acceptor's answer is yes, and its horizons.
#[derive(Default)]
pub(crate) struct Flags(Vec<Lease>);

impl Flags {
    pub(crate) fn add(&mut self, subject: Subject<'_>) {
        let flag = subject.to_flag();
        if self.0.last() != Some(&flag) {
            self.0.push(flag);
        }
    }

    /// The merged horizon comes last, and stands for both if they are equal.
    pub(crate) fn into_wire(mut self, horizons: Option<Horizons>) -> Vec<Lease> {
        if let Some(Horizons { own, merged }) = horizons {
            self.0.extend((own < merged).then(|| write_horizon(own)));
            self.0.push(write_horizon(merged));
        }
        self.0
    }

    pub(crate) fn from_wire(ended: Vec<Lease>) -> Self {
        Self(ended)
    }

    pub(crate) fn has(&self, subject: Subject<'_>) -> bool {
        !self.0.is_empty() && self.0.contains(&subject.to_flag())
    }

    pub(crate) fn horizons(&self) -> Option<Horizons> {
        Some(Horizons { merged: read_horizon(self.0.last()?)?, own: self.0.iter().find_map(read_horizon)? })
    }

    /// The leases whose end the acceptor has accepted or learned.
    pub(crate) fn into_leases(mut self) -> Vec<Lease> {
        self.0.retain(|flag| {
            !matches!(flag, Lease::Session { boot: RECEIPT_BOOT | HORIZON_BOOT | ABSTENTION_BOOT, .. })
        });
        self.0
    }
}

fn node_of(generation: Generation) -> NodeId {
    NodeId(u128::from(generation.0).to_be_bytes())
}

fn generation_of(node: NodeId) -> Generation {
    Generation(u128::from_be_bytes(node.0) as u64)
}

fn write_horizon(Horizon(version): Horizon) -> Lease {
    Lease::Session { node: node_of(version.generation), boot: HORIZON_BOOT, n: version.revision }
}

fn read_horizon(lease: &Lease) -> Option<Horizon> {
    let Lease::Session { node, boot: HORIZON_BOOT, n } = *lease else { return None };
    Some(Horizon(KeyVersion { generation: generation_of(node), revision: n }))
}
