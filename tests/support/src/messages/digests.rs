//! The messages that compare stores.

use paxoskv_core::wire::{Digest, DigestPage, Message};
use proptest::arbitrary::any;
use proptest::collection::vec;
use proptest::prop_oneof;
use proptest::strategy::Strategy;

use super::{number, register};

pub(super) fn messages() -> impl Strategy<Value = Message> {
    let digest = (register(), number(), any::<bool>(), number(), number()).prop_map(
        |(register, revision, is_permanent, request, entry)| Digest {
            register,
            revision,
            is_permanent,
            request,
            entry,
        },
    );
    prop_oneof![
        (number(), number(), number()).prop_map(|(pass, after, upto)| Message::Compare { pass, after, upto }),
        (number(), number(), number(), any::<bool>(), vec(digest, 0..4)).prop_map(
            |(pass, after, upto, more, items)| {
                Message::Digests { page: DigestPage { pass, after, upto, more, items } }
            }
        ),
    ]
    .boxed()
}
