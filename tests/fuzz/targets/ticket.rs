//! Parses arbitrary text as a ticket, and arbitrary bytes as a ticket's payload with a valid checksum. The ticket must
//! either round-trip, or be rejected with a reason.

#![no_main]

use data_encoding::BASE32_NOPAD;
use libfuzzer_sys::fuzz_target;
use paxoskv_fuzz::heap;
use paxoskv_links::ticket::{MAX_LEN, Ticket};

/// The fixed allowance of heap for parsing a ticket, in bytes.
const HEAP: usize = 64 << 10;

fuzz_target!(|bytes: &[u8]| {
    if let Ok(text) = std::str::from_utf8(bytes) {
        read(text);
    }
    let summed = [&crc32fast::hash(bytes).to_be_bytes(), bytes].concat();
    read(&format!("PAXOSKV:{}", BASE32_NOPAD.encode(&summed)));
});

fn read(text: &str) {
    let (ticket, most) = heap::most(|| text.parse::<Ticket>());
    assert!(most <= HEAP + 8 * text.len(), "a text of {} bytes takes {most}", text.len());
    match ticket {
        Ok(ticket) => {
            let written = ticket.to_string();
            // Re-encoding must not push a valid ticket over the length limit.
            assert!(written.len() <= MAX_LEN);
            assert_eq!(written.parse().as_ref(), Ok(&ticket));
            let _ = format!("{ticket:?}");
        }
        Err(why) => assert!(!why.to_string().is_empty()),
    }
}
