//! Ordinary departures from a room with the default times. Each origin is a device, in Chromium and Firefox by turns.

use paxoskv_browsers::{Browser, Kind, Site, Tab};
use serde_json::json;

use super::rooms::relay;

/// Lets the first device create a room and the others join it, with these options. The counter is then `N`.
fn in_room<const N: usize>(creator: &str, guests: &str, play: impl FnOnce([Tab; N])) {
    in_room_of(&[Kind::Chromium, Kind::Firefox].map(Browser::start), creator, guests, play);
}

fn in_room_of<const N: usize>(
    browsers: &[Browser],
    creator: &str,
    guests: &str,
    play: impl FnOnce([Tab; N]),
) {
    let (_relay, address) = relay(&[]);
    let sites = [(); N].map(|()| Site::new());
    let tabs = std::array::from_fn(|device| browsers[device % browsers.len()].tab(&sites[device]));
    let mut call = format!("createRoom({{ relay: '{address}', {creator} }})");
    for tab in &tabs {
        let script =
            format!("return (window.cluster = await (await import('/pkg/webrtc.js')).{call}).ticket");
        call = format!("join({}, {{ {guests} }})", tab.run(&script));
        count(tab);
    }
    play(tabs);
}

/// On a busy machine, `join` would stop waiting for its seat.
fn lift_limits(tab: &Tab) {
    tab.run(
        "const { LIMITS, SEARCH } = await import('/pkg/webrtc/arrival.js');
         LIMITS.withQuorum = LIMITS.withoutQuorum = SEARCH.time = 600_000",
    );
}

#[track_caller]
pub(super) fn count(tab: &Tab) -> u64 {
    tab.run("return (await cluster.update('count', (count = 0) => count + 1)).value").as_u64().unwrap()
}

fn leave(tab: Tab) {
    tab.run("await cluster.leave()");
    tab.close();
}

#[test]
fn three_of_five_go_on_without_the_first_two() {
    for depart in [leave, Tab::close] {
        in_room("", "", |[a, b, c, d, e]| {
            for (device, successor) in [(a, &d), (b, &e)] {
                let start = std::time::Instant::now();
                depart(device);
                successor.gets_a_seat();
                println!("the seat moved in {:.1?}", start.elapsed());
            }
            assert_eq!([&c, &d, &e].map(count), [6, 7, 8]);
        });
    }
}

/// The simulation of rooms closes them 2 s apart, in virtual time and with the same default.
#[test]
fn four_of_six_go_on_after_two_tabs_close() {
    in_room_of(&[Browser::start(Kind::Chromium)], "", "", |[a, b, c, d, e, f]| {
        assert_eq!(d.run("return (await import('/pkg/webrtc/seating.js')).REPLACE_AFTER"), 500);
        a.close();
        d.gets_a_seat();
        b.close();
        assert_eq!([&c, &d, &e, &f].map(count), [7, 8, 9, 10]);
    });
}

#[test]
fn the_creator_can_close_once_a_guest_is_back_from_a_slow_reload() {
    in_room("shrink: true", "", |[creator, other, guest]| {
        creator.up(3);
        let ticket = guest.run("return cluster.ticket");
        guest.reload();
        lift_limits(&guest);
        creator.run("await until(cluster.statuses(), ({ clusterSize }) => clusterSize === 1)");
        guest.run(&format!("window.cluster = await (await import('/pkg/webrtc.js')).join({ticket})"));
        creator.close();
        assert_eq!([&guest, &other].map(count), [4, 5]);
    });
}

#[test]
fn the_last_device_does_not_wait_for_a_tab_that_cannot_vote() {
    in_room("shrink: true", "vote: false", |[host, _spectator]| {
        let script = "const { prototype } = (await import('/pkg/webrtc/glue.js')).Seating;
            const [{ step }, times] = [prototype, []];
            let now = performance.now();
            // The machine's clock advances by a second with each step, however slow the browser is.
            prototype.step = function (host) {
              if (host.isLeaving) times.push(now);
              return step.call(this, { ...host, now: (now += 1000) });
            };
            await cluster.leave();
            return times.at(-1) - times[0]";
        let waited = host.run(script);
        assert!(waited.as_f64().unwrap() < 3_500.0, "{waited}");
    });
}

#[test]
fn the_host_goes_on_after_two_visitors() {
    for (creator, guests, depart) in [("", "vote: false", Tab::close as fn(Tab)), ("shrink: true", "", leave)]
    {
        in_room(creator, guests, |[host, first, second]| {
            depart(first);
            depart(second);
            assert_eq!(count(&host), 4);
        });
    }
}

#[test]
fn the_guest_goes_on_without_the_creator() {
    in_room("shrink: true", "", |[creator, guest]| {
        leave(creator);
        assert_eq!(count(&guest), 3);
    });
    in_room("", "", |[creator, guest]| {
        leave(creator);
        guest.run("window.cluster = await cluster.recover()");
        assert_eq!(count(&guest), 3);
        assert_eq!(guest.run("return Array.fromAsync(cluster.keys(), ({ key }) => key)"), json!(["count"]));
    });
}

#[test]
fn a_device_can_leave_as_soon_as_the_room_has_shrunk_to_it() {
    for depart in [leave, Tab::close] {
        in_room("shrink: true", "", |[a, b, c]| {
            a.up(3);
            depart(a);
            b.sits(1);
            leave(b);
            assert_eq!(count(&c), 4);
        });
    }
}

#[test]
fn the_only_seat_moves_after_an_awkward_leave() {
    for script in [
        "for (const end = Date.now() + 8000; Date.now() < end; ); await cluster.leave()",
        "cluster.leave(); await rooms.deleteRoom(cluster.ticket)",
        "const second = await rooms.join(cluster.ticket); await Promise.all([cluster.leave(), second.leave()])",
    ] {
        in_room("shrink: true", "", |[creator, guest]| {
            creator.run(&format!("const rooms = await import('/pkg/webrtc.js'); {script}"));
            creator.close();
            assert_eq!(count(&guest), 3, "{script}");
        });
    }
}

#[test]
fn the_seat_moves_if_a_second_tab_leaves_just_before_its_turn() {
    in_room("shrink: true", "", |[creator, guest]| {
        creator.run(
            "const second = await (await import('/pkg/webrtc.js')).join(cluster.ticket);
             const channel = new BroadcastChannel(`paxoskv/${cluster.name}/store`);
             const ping = () => new Promise((done) => (channel.onmessage = ({ data }) => data === 'ping' && done()));
             await ping();
             await new Promise((resolve) => setTimeout(resolve, 100));
             await Promise.all([cluster.leave(), ping().then(() => second.leave())]);",
        );
        creator.close();
        assert_eq!(count(&guest), 3);
    });
}

#[test]
fn a_tab_without_a_goodbye_is_noticed_before_any_timeout() {
    in_room("", "peerTimeout: 60_000", |[a, b, c]| {
        b.up(3);
        c.up(3);
        a.run("RTCDataChannel.prototype.send = WebSocket.prototype.send = () => {}");
        a.close();
        assert_eq!(count(&c), 4);
        c.up(2);
        assert_eq!(
            c.run("return cluster.network.peers.length"),
            2,
            "its observer's link has yet to time out"
        );
    });
}
