//! Checks the lab without PaxosKV. If this fails, suspect the machine or the browsers.

use paxoskv_browsers::Kind::{Chromium, Firefox};
use serde_json::Value as Json;

use super::lab::Lab;

/// Returns an offer, or the answer to a given one.
const DESCRIBE: &str = "
    window.peer = new RTCPeerConnection();
    window.channel = peer.createDataChannel('bare', { negotiated: true, id: 0 });
    window.received = new Promise((resolve) => (channel.onmessage = ({ data }) => resolve(data)));
    if (given) await peer.setRemoteDescription(given);
    await peer.setLocalDescription();
    await eventually(() => peer.iceGatheringState === 'complete');
    return peer.localDescription.toJSON()";

#[test]
fn a_bare_data_channel_works_until_udp_is_blocked() {
    let mut lab = Lab::new();
    let [a, b] = [Chromium, Firefox].map(|kind| lab.device(kind));
    let answer = b.run_with(DESCRIBE, a.run_with(DESCRIBE, Json::Null));
    a.run_with("await peer.setRemoteDescription(given)", answer);
    for device in [&a, &b] {
        assert_eq!(device.run("return isSecureContext"), true);
        device.run("await eventually(() => channel.readyState === 'open')");
    }
    for (from, to) in [(&a, &b), (&b, &a)] {
        from.run("channel.send('hello')");
        assert_eq!(to.run("return received"), "hello");
    }
    lab.network.block_udp(b.machine);
    a.run("await eventually(() => peer.connectionState !== 'connected')");
}
