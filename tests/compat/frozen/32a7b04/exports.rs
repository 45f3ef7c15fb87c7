//! Every public item of 32a7b04, by module.

const _: () = {
    use paxoskv_core::{
        Backup, Ballot, Bootstrap, Bucket, BucketKind, Builder, CallId, CallMember, ChangeSeats, Chosen,
        Cluster, ClusterId, Counters, CreateBucket, DropBucket, Effect, Entry, Epoch, Erase, Error, Found,
        Generation, Get, Grant, Incarnation, IntoKey, IntoValue, Key, KeyId, Keys, Lease, Listed, Loss,
        Malformed, Messages, Moment, Monitor, NextRoster, NoTimer, NodeId, OpenSession, Opening, Owner, Put,
        Received, Register, RequestId, Roster, Round, SavedKey, Seat, SeatState, SeatStatus, Seated, Seats,
        SendMessage, Session, SessionId, SessionState, Settings, State, Status, StatusCall, Statuses, Storage,
        StoreId, Timer, Transport, Value, Watch, WatchPrefix, codec, memory, paxos, quorum, recipes, replica,
        storage, transport, wire,
    };
};
const _: () = {
    use paxoskv_core::codec::{
        Head, Hex, MAX_DEPTH, Malformed, Reader, Writer,
    };
};
const _: () = {
    use paxoskv_core::memory::{
        MemoryStorage, MemoryTransport, Network, SystemTimer,
    };
};
const _: () = {
    use paxoskv_core::paxos::{
        Acceptor, AcceptorState, Answer, Learner, LeaseCheck, Proposer, QueryId, Reader, Step, Tally, Verdict,
    };
};
const _: () = {
    use paxoskv_core::recipes::{
        Barrier, BarrierWait, CallLeader, Campaign, Election, Holding, Leadership, Lock, LockGuard,
        NameRegistration, Registering,
    };
};
const _: () = {
    use paxoskv_core::replica::{
        Contents, Input, Output, Replica, Setup, new_store, stored_acceptor, stored_epoch, stored_key,
    };
};
const _: () = {
    use paxoskv_core::storage::{
        Batch, Loaded, NoStorage, Record, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_core::transport::{
        CloseReason, Event, Joined, LinkId, NoTransport, Transport,
    };
};
const _: () = {
    use paxoskv_core::wire::{
        Change, Claim, Cursor, Decision, EndedLeases, Hello, Listed, Mail, Message, OLDEST_PROTOCOL, Op,
        Outcome, PROTOCOL, Terms, Turn, Undecided, Version, read_frame, write_frame,
    };
};
const _: () = {
    use paxoskv::{
        Backup, BadSecret, Bucket, BucketKind, Builder, ChangeSeats, Chosen, Cluster, Contents, CreateBucket,
        DropBucket, Effect, Entry, Epoch, Erase, Error, FIRST_LIBP2P_PORT, FIRST_PORT, Found, Generation, Get,
        Incarnation, IntoKey, IntoValue, Key, Keys, Lease, LinkSettings, Listed, Loss, Monitor, NativeBuilder,
        NativeNode, NodeId, OpenSession, Opening, Owner, Put, RequestId, SavedKey, Seat, SeatState,
        SeatStatus, Secret, Session, SessionId, SessionState, Settings, StartError, State, Status, StatusCall,
        Statuses, Storage, Timer, TokioTimer, Transport, Value, Watch, WatchPrefix, backup, codec,
        data_folder, json, libp2p, loopback_seats, memory, native, pass, recipes, storage, ticket, transport,
        ws,
    };
};
const _: () = {
    use paxoskv::backup::{
        BackupReader, BackupWriter, restore,
    };
};
const _: () = {
    use paxoskv::json::{
        byte_string, content, display, display_key, from_argument, from_cbor, from_text, objects, to_cbor,
    };
};
const _: () = {
    use paxoskv::json::objects::{
        chosen, found, held, listed, sessions, state, status,
    };
};
const _: () = {
    use paxoskv::pass::{
        Action, BadPass, Pass,
    };
};
const _: () = {
    use paxoskv::storage::{
        Aside, Batch, Loaded, LogStorage, NoStorage, Record, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_links::{
        BadSecret, CloseCode, Failure, Goodbye, Handshake, Hub, LinkEnd, LinkSettings, NONCE_LEN,
        NoRandomness, Nonce, Port, Preface, Redial, Secret, dialing, end, frames, goodbye, handshake, hub,
        inbox, link, outbox, outstanding, port, preface, random, runtime, secret, settings, ticket,
    };
};
const _: () = {
    use paxoskv_links::dialing::{
        HOPELESS, backoff, jittered, to_evict,
    };
};
const _: () = {
    use paxoskv_links::end::{
        LinkEnd, Redial,
    };
};
const _: () = {
    use paxoskv_links::frames::{
        FrameReader, FrameWriter, Incoming,
    };
};
const _: () = {
    use paxoskv_links::goodbye::{
        CloseCode, Goodbye, MAX_REASON, kept, printable,
    };
};
const _: () = {
    use paxoskv_links::handshake::{
        Established, Failure, Handshake, MAX_MESSAGE, Next, Prefaces, Proofs, Step,
    };
};
const _: () = {
    use paxoskv_links::hub::{
        Hub, OpenLink,
    };
};
const _: () = {
    use paxoskv_links::inbox::{
        Events, Inbox, Stopped,
    };
};
const _: () = {
    use paxoskv_links::link::{
        carry, shake_hands,
    };
};
const _: () = {
    use paxoskv_links::outbox::{
        Outbox,
    };
};
const _: () = {
    use paxoskv_links::outstanding::{
        Flush, Outstanding, Unsent,
    };
};
const _: () = {
    use paxoskv_links::port::{
        Port,
    };
};
const _: () = {
    use paxoskv_links::preface::{
        MAX_LEN, Preface, VERSION,
    };
};
const _: () = {
    use paxoskv_links::runtime::{
        Instant, Runtime, Sleep, interval, sleep_until, spawn, timeout, timeout_at,
    };
};
const _: () = {
    use paxoskv_links::secret::{
        BadSecret, Proof, Secret,
    };
};
const _: () = {
    use paxoskv_links::settings::{
        LinkSettings,
    };
};
const _: () = {
    use paxoskv_links::ticket::{
        BadTicket, MAX_LEN, Ticket,
    };
};
const _: () = {
    use paxoskv_transport_ws::{
        BadSecret, Connection, Guard, LinkSettings, Secret, SetupError, WsConfig, WsTransport, address,
        handshake, noise, relay, serve,
    };
};
const _: () = {
    use paxoskv_transport_ws::address::{
        Address, NotOurs,
    };
};
const _: () = {
    use paxoskv_transport_ws::handshake::{
        Keys, Proving, handshake,
    };
};
const _: () = {
    use paxoskv_transport_ws::noise::{
        Broken, Handshake, Opener, Sealer, sealed_len,
    };
};
const _: () = {
    use paxoskv_transport_ws::relay::{
        Name, NoName, is_relayed, name_in,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::{
        BadIdentity, BadSecret, Identity, Libp2pConfig, Libp2pTransport, LinkSettings, Secret, SetupError,
        address, frames,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::address::{
        Address, NotOurs, is_loopback, is_relayed, is_scoped,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::frames::{
        Frames,
    };
};
