//! Runs the WebSocket link handshake, which uses Noise if there is a secret, with an attacker in the middle. Neither
//! side may panic. With a secret, a link must not come up after a forged message or between different secrets, and
//! forged frames must fail to decrypt.

#![no_main]

use libfuzzer_sys::fuzz_target;
use paxoskv_fuzz::bytes::Bytes;
use paxoskv_fuzz::handshake::meet;
use paxoskv_links::Secret;
use paxoskv_links::proving::handshake;

fuzz_target!(|bytes: &[u8]| {
    let mut bytes = Bytes::new(bytes);
    let kind = bytes.below(8);
    let secret = |with: bool, text: &[u8]| if with { Secret::new(text).ok() } else { None };
    let dialers = secret(kind & 1 == 0, b"0123456789abcdef");
    let listeners =
        secret(kind & 2 == 0, if kind & 4 == 0 { b"0123456789abcdef" } else { b"another secret  " });
    let agree = dialers == listeners;
    let dialer = handshake(true, dialers.as_ref()).expect("randomness is available");
    let listener = handshake(false, listeners.as_ref()).expect("randomness is available");
    let met = meet(&mut bytes, dialer, listener, dialers.is_some() && listeners.is_some());
    let [dialer, listener] = met.established;
    if agree && met.untouched {
        assert!(dialer.is_some() && listener.is_some(), "matching sides must connect");
    }
    if !agree && dialers.is_some() && listeners.is_some() {
        assert!(dialer.is_none() && listener.is_none(), "mismatched sides must not connect");
    }
    if let (Some(Some((mut sealer, _))), Some(Some((_, mut opener)))) = (dialer, listener) {
        let sealed = sealer.seal(bytes.string()).expect("the keys are new");
        let strange = bytes.rest();
        if strange.is_empty() {
            assert!(opener.open(&sealed).is_ok(), "a genuine frame must decrypt");
        } else {
            let opened = opener.open(strange);
            assert!(opened.is_err(), "a forged frame must not decrypt");
        }
    }
});
