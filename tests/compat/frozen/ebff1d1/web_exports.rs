//! Every public item of the crate paxoskv-web of ebff1d1, by module, except for deprecated aliases.

const _: () = {
    use paxoskv_web::{
        BrowserTimer, BucketKind, Chosen, Cluster, Effect, Error, Found, Generation,
        Key, KeyVersion, Listed, Loss, Seat, SeatState, Session, SessionId,
        SessionState, Settings, State, Status, TabNode, TabsBuilder, Timer, Value, Watched, entropy,
        paxoskv_core, recipes, tabs,
    };
};
