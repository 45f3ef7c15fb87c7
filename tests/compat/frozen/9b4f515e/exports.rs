//! Every public item of the native crates of 9b4f515e, by module, except for deprecated aliases.

const _: () = {
    use paxoskv_core::{
        Backup, Ballot, Bootstrap, Bucket, BucketKind, Builder, CallId, CallMember, ChangeSeats, Chosen,
        Cluster, ClusterId, Counters, CreateBucket, DropBucket, Effect, Entry, Epoch, Erase, ErasePrefix,
        EraseReport, Erasure, Error, Expiry, Found, Generation, Get, GetOr, Grant, Incarnation, IntoKey,
        IntoValue, Key, KeyId, KeyVersion, Keys, Lease, Listed, Loss, Malformed, Messages, Moment, Monitor,
        NextRoster, NoTimer, NodeId, OpenSession, Opening, Owner, PrefixEvent, PrefixMap, Put, Received,
        Register, RegisterKey, Registration, RequestId, Roster, Round, SavedKey, Seat, SeatRelease, SeatState,
        SeatStatus, Seated, Seats, SendMessage, Session, SessionCall, SessionId, SessionInfo, SessionState,
        Settings, Stamp, State, Status, StatusCall, Statuses, Storage, StoreId, Swap, SwapId, Timer,
        Transport, Update, UpdateIf, Upgrade, UpgradeCall, Usage, Value, WallClock, Watch, WatchMap,
        WatchPrefix, Watched, WithQuorum, codec, memory, paxos, quorum, recipes, replica, storage, transport,
        wire,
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
        Contents, Input, Output, Replica, Setup, new_store, new_store_at, stored_acceptor, stored_epoch,
        stored_key,
    };
};
const _: () = {
    use paxoskv_core::storage::{
        Batch, Capacity, Loaded, NoStorage, Record, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_core::transport::{
        CloseReason, Event, Joined, LinkId, Member, NoTransport, Overview, Transport,
    };
};
const _: () = {
    use paxoskv_core::wire::{
        Arrival, Change, Claim, Conflict, Cursor, Decision, Digest, DigestPage, EndedLeases, Hello, Limits,
        Listed, Mail, Message, OLDEST_PROTOCOL, Op, Outcome, PROTOCOL, Quota, Report, Reported, Reservation,
        Run, Terms, TtlTimer, Turn, Undecided, Version, read_frame, write_frame,
    };
};
const _: () = {
    use paxoskv::{
        Backup, BadSecret, Bucket, BucketKind, Builder, CallMember, ChangeSeats, Chosen, Cluster, ClusterId,
        Contents, Counters, CreateBucket, DropBucket, Effect, Entry, Epoch, Erase, ErasePrefix, EraseReport,
        Erasure, Error, Expiry, FIRST_LIBP2P_PORT, FIRST_PORT, Found, Generation, Get, GetOr, Incarnation,
        IntoKey, IntoValue, Key, KeyId, KeyVersion, Keys, Lease, LinkSettings, Listed, Loss, Malformed,
        Messages, Monitor, NativeBuilder, NativeNode, NoTimer, NodeId, OpenSession, Opening, Owner,
        PrefixEvent, PrefixMap, Put, Received, RegisterKey, Registration, RequestId, Roster, SavedKey, Seat,
        SeatRelease, SeatState, SeatStatus, Secret, SendMessage, Session, SessionCall, SessionId, SessionInfo,
        SessionState, Settings, Stamp, StartError, State, Status, StatusCall, Statuses, Storage, StoreId,
        Swap, SwapId, Timer, TokioTimer, Transport, Update, UpdateIf, Upgrade, UpgradeCall, Usage, Value,
        WallClock, Watch, WatchMap, WatchPrefix, Watched, WithQuorum, backup, codec, data_folder, json,
        libp2p, loopback_seats, memory, native, pass, recipes, reexports, storage, testing, ticket, transport,
        ws,
    };
};
const _: () = {
    use paxoskv::backup::{
        BackupReader, BackupWriter, restore, try_restore,
    };
};
const _: () = {
    use paxoskv::json::{
        byte_string, content, display, display_key, from_argument, from_cbor, from_text, objects,
        rewritten_numbers, to_cbor,
    };
};
const _: () = {
    use paxoskv::json::objects::{
        chosen, found, held, listed, sessions, state, status,
    };
};
const _: () = {
    use paxoskv::pass::{
        Action, BadPass, MetricsPass, Pass,
    };
};
const _: () = {
    use paxoskv::storage::{
        Aside, Batch, Capacity, Loaded, LogStorage, NoStorage, Record, Storage, StorageError,
    };
};
const _: () = {
    use paxoskv_links::{
        BadSecret, CloseCode, Failure, Goodbye, Handshake, Hub, LinkEnd, LinkSettings, NONCE_LEN,
        NoRandomness, Nonce, Port, Preface, Redial, Secret, dialing, end, frames, goodbye, handshake, hub,
        inbox, link, noise, outbox, outstanding, port, preface, proving, random, room, runtime, secret,
        settings, ticket,
    };
};
const _: () = {
    use paxoskv_links::dialing::{
        HOPELESS, RecentFailures, backoff, jittered, to_evict,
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
    use paxoskv_links::noise::{
        Broken, Handshake, Opener, Sealer, sealed_len,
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
    use paxoskv_links::proving::{
        Keys, Proving, handshake,
    };
};
const _: () = {
    use paxoskv_links::room::{
        FromRelay, HEADER, MAX_PAYLOAD, PATH, PING_INTERVAL, PeerId, Refusal, RoomId, ToRelay, VERSION,
        WINDOW, url,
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
        BadSecret, Connection, Guard, LinkSettings, Secret, Server, SetupError, Tls, TlsError, WsConfig,
        WsTransport, address, handshake, noise, relay, serve,
    };
};
const _: () = {
    use paxoskv_transport_ws::address::{
        Address, NotOurs,
    };
};
const _: () = {
    use paxoskv_transport_ws::relay::{
        Name, NoName, is_relayed, name_in,
    };
};
const _: () = {
    use paxoskv_transport_libp2p::{
        BadIdentity, BadRelay, BadSecret, Behaviour, BehaviourConfig, Event, Identity, Libp2pConfig,
        Libp2pTransport, LinkSettings, Reachability, Relay, Secret, SetupError, address, frames, libp2p,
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
const _: () = {
    use paxoskv::testing::{
        TestCluster,
    };
};
const _: () = {
    use paxoskv::reexports::{
        axum, futures, libp2p, paxoskv_core, paxoskv_links, serde, serde_json, tokio,
    };
};
