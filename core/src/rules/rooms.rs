//! The rules that let a room's seats move.

super::group::group! { $ rooms:
    /// A roster of one seat may name a store that holds another seat.
    stores_move_to_the_only_seat: StoresMoveToTheOnlySeat,
    /// Such a store counts towards the sealed quorum, for the seat in which it voted.
    moved_stores_count: MovedStoresCount,
    /// A store learns decisions from the previous holder of its own seat.
    learn_from_predecessor: LearnFromPredecessor,
    /// A device that leaves passes its seat only to one that has answered since.
    ///
    /// Counterexample: a room shrinks to a device that has died, but whose links have not timed out yet.
    successors_must_answer: SuccessorsMustAnswer,
}
