//! Every public item of the crate paxoskv-transport-webrtc of ebff1d1, by module, except for deprecated aliases.

const _: () = {
    use paxoskv_transport_webrtc::{
        BadSecret, IceServer, LinkSettings, Network, Peer, PeerId, Secret, Signal, Signalling,
        SignallingState, WebRtc, WebRtcConfig, random,
    };
};
