//! The messages that share a vote with a distant seat.

use paxoskv_core::wire::Message;
use proptest::arbitrary::any;
use proptest::prop_oneof;
use proptest::strategy::Strategy;

use super::{ballot, number, register, seat};

pub(super) fn messages() -> impl Strategy<Value = Message> {
    prop_oneof![
        (register(), seat()).prop_map(|(register, to)| Message::ShareVote { register, to }),
        (register(), number(), ballot(), any::<bool>()).prop_map(|(register, revision, ballot, flagged)| {
            Message::Voted { register, revision, ballot, flagged }
        }),
    ]
    .boxed()
}
