//! Real processes on loopback, with real disks and sockets: one file a subject.
//!
//! They are one program, since each program would compile what they share anew.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod backup;
mod cli_input;
mod cli_options;
mod cli_watch;
mod damage;
mod ephemeral;
mod flood;
mod founders;
mod goodbye;
mod guide;
mod hostile;
mod http;
mod http_access;
mod http_client;
mod http_conditions;
mod http_input;
mod http_keep_alive;
mod http_model;
mod http_mutable;
mod http_sessions;
mod http_upgrade;
mod keys;
mod kill;
mod large_transfer;
mod leases_cli;
mod limits;
mod lock_ttl;
mod locks;
mod mistakes;
mod openapi;
mod operations;
mod overload;
mod prometheus;
mod quorum;
mod quota;
mod refusals;
mod relays;
mod released;
mod replacing;
mod resizing;
mod rolling;
mod room_relay;
mod shell;
mod slow_handshakes;
mod streams;
mod swaps_cli;
mod swaps_recovery;
mod swaps_upgrade;
mod three_nodes;
mod tickets;
mod tls;
mod trouble;
mod ttl_upgrade;
mod unread_watches;
mod upgrading;
