//! Every public item of c282ff8, by module, except those that `docs/compatibility.md` lists as gone.

const _: () = {
    use paxoskv_core::{
        Ballot, Bucket, BucketKind, Builder, CallId, Chosen, Cluster, Entry, Epoch, Erase, Error, Found,
        Founding, FoundingId, Generation, Get, Grant, Key, KeyId, Lease, Life, Loss, Malformed, Moment,
        NoTimer, NodeId, OpenSession, Opening, Owner, Put, Register, RequestId, Roster, Round, Seat,
        SeatState, SeatStatus, Seated, Seats, Session, SessionId, SessionState, Settings, State, Status,
        StatusCall, Statuses, Storage, StoreId, Timer, Transport, Value, Watch, WatchPrefix, memory, message,
        node, paxos, quorum, recipes, storage, transport,
    };
};
const _: () = {
    use paxoskv_core::memory::{
        MemoryStorage, MemoryTransport, Network, SystemTimer,
    };
};
const _: () = {
    use paxoskv_core::message::{
        Change, Claim, Cursor, Held, Hello, Listed, Message, Op, Outcome, PROTOCOL, Version, read_frame,
        write_frame,
    };
};
const _: () = {
    use paxoskv_core::node::{
        Grant, Input, Loss, Node, Output, SessionState, Setup,
    };
};
const _: () = {
    use paxoskv_core::paxos::{
        Acceptor, Answer, Learner, Proposer, Reader, Step, Tally, Verdict,
    };
};
const _: () = {
    use paxoskv_core::recipes::{
        Barrier, Election, Held, Lock, Register,
    };
};
const _: () = {
    use paxoskv_core::storage::{
        Batch, Loaded, NoStorage, Record, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_core::transport::{
        Closing, Event, Joined, LinkId, NoTransport, Transport,
    };
};
const _: () = {
    use paxoskv::{
        BadSecret, Ballot, Bucket, BucketKind, Builder, CallId, Chosen, Cluster, Entry, Epoch, Erase, Error,
        FIRST_LIBP2P_PORT, FIRST_PORT, Found, Founding, FoundingId, Generation, Get, Grant, Key, KeyId, Lease,
        Life, Loss, Malformed, Moment, NativeBuilder, NativeNode, NoTimer, NodeId, OpenSession, Opening,
        Owner, Put, Register, RequestId, Roster, Round, Seat, SeatState, SeatStatus, Seated, Seats, Secret,
        Session, SessionId, SessionState, Settings, StartError, State, Status, StatusCall, Statuses, Storage,
        StoreId, Timer, TokioTimer, Transport, Value, Watch, WatchPrefix, data_folder, json, libp2p,
        loopback_seats, memory, message, native, node, paxos, quorum, recipes, storage, transport, ws,
    };
};
const _: () = {
    use paxoskv::json::{
        byte_string, display, from_argument, from_cbor, to_cbor,
    };
};
const _: () = {
    use paxoskv::storage::{
        Batch, Loaded, NoStorage, Record, RedbStorage, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_transport_ws::{
        BadSecret, Connection, Guard, Secret, SetupError, WsConfig, WsTransport, address, noise, refusal,
        relay, secret, serve,
    };
};
const _: () = {
    use paxoskv_transport_ws::address::{
        Address, NotOurs,
    };
};
const _: () = {
    use paxoskv_transport_ws::noise::{
        Broken, Handshake, Opener, Sealer, sealed_len,
    };
};
const _: () = {
    use paxoskv_transport_ws::refusal::{
        Code, Refusal, fitting, harmless,
    };
};
const _: () = {
    use paxoskv_transport_ws::relay::{
        Name, NoName, is_relayed,
    };
};
const _: () = {
    use paxoskv_transport_ws::secret::{
        BadSecret, Secret,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::{
        BadIdentity, BadSecret, Identity, Libp2pConfig, Libp2pTransport, Secret, SetupError, address, refusal,
        secret, ticket,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::address::{
        Address, NotOurs, is_loopback, is_relayed, is_scoped,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::refusal::{
        Code, MAX_REASON, Refusal, harmless,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::secret::{
        BadSecret, Secret,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::ticket::{
        BadTicket, MAX_LEN, Ticket,
    };
};
