//! `useRoom` and `usePresence`, in `StrictMode`.

use paxoskv_browsers::{Browser, Kind, Tab};
use serde_json::json;

use super::bundlers::{ROOMS_WASM, bundle_with, tab_of};
use super::react::HOOKS;
use crate::tabs::rooms::relay;

/// `rooms` counts its calls in `opened`. `device()` returns the options of another device, whose store is in memory.
const ROOMS: &str = "
    import * as webrtc from 'paxoskv/webrtc';
    export { webrtc };
    export const opened = [];
    const counted = (name) => (...given) => (opened.push(name), webrtc[name](...given));
    export const rooms = { createRoom: counted('createRoom'), join: counted('join') };
    export function device() {
        let [log, opening] = [[], 0];
        const write = (entries, replace) => void (log = [...(replace ? [] : log), ...entries]);
        return { relay, storage: () => ({ open: () => ++opening, read: () => log, write }) };
    }
    export async function until(isSo) {
        while (!(await isSo())) await new Promise((later) => setTimeout(later, 10));
    }";

fn with_rooms(test: impl FnOnce(&Tab)) {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let (tab, _site) = tab_of(&browser, bundle_with(&format!("{HOOKS}{ROOMS}"), ROOMS_WASM));
    tab.run_with("window.relay = given; history.replaceState(null, '', '?team=a%20b')", json!(address));
    test(&tab);
}

#[test]
fn components_share_a_room_and_its_presence_until_the_last_unmounts() {
    with_rooms(|tab| {
        let seen = tab.run(
            "const hook = (ticket, first, second) => () => {
                 window.room = useRoom(rooms, { relay, ticket }).room;
                 usePresence(useRoom(ticket && rooms, { ticket: `https://example.org/#${ticket}` }).room, second);
                 return usePresence(room, first && { name: first })?.map(({ value }) => value.name).join();
             };
             await settle(hook(undefined, 'a'), 'a');
             const { ticket, closed } = room;
             const seen = [
                 await settle(hook(ticket, 'b'), 'b'),
                 await settle(hook(ticket, 'b', { name: 'c' }), 'c'),
                 await settle(hook(ticket, 'b'), 'b'),
                 await settle(hook(ticket), ''),
             ];
             unmount();
             await closed;
             return [seen, opened]",
        );
        assert_eq!(seen, json!([[["a", "b"], ["b", "c"], ["c", "b"], ["b", ""]], ["createRoom"]]));
    });
}

#[test]
fn the_address_selects_the_room() {
    with_rooms(|tab| {
        let query = tab.run(
            "await settle(() => (window.state = useRoom(rooms, { relay, link: true })).status, 'ready');
             await until(() => location.hash === `#${state.room.ticket}`);
             return location.search",
        );
        assert_eq!(query, "?team=a%20b&invited");
        let is_same_member = tab.run(
            "const { closed, ticket, memberId } = state.room;
             dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }));
             dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }));
             await closed;
             await until(() => state.status === 'ready' && state.room.closed !== closed);
             return [state.room.ticket === ticket, state.room.memberId === memberId]",
        );
        assert_eq!(is_same_member, json!([true, true]), "a restored page joins again");
        let stays = tab.run(
            "const { room } = state;
             history.pushState(null, '', '?sort=new');
             await settle(() => (window.state = useRoom(rooms, { relay, link: true })).status, 'ready');
             await until(() => location.hash === `#${room.ticket}`);
             return [state.room === room, location.search]",
        );
        assert_eq!(stays, json!([true, "?sort=new&invited"]), "a router drops the fragment");
        let cut_off = tab.run(
            "const [first, other] = [state.room, await webrtc.createRoom(device())];
             location.hash = other.ticket;
             await until(() => state.room?.ticket === other.ticket);
             await first.closed;
             await state.room.leave();
             await until(() => state.status === 'left');
             location.hash = '';
             await until(() => state.status === 'failed');
             return [state.error.code, opened]",
        );
        assert_eq!(cut_off, json!(["InvalidArgument", ["createRoom", "join", "join", "join"]]));
    });
}

#[test]
fn a_given_room_is_followed_and_stays_open() {
    with_rooms(|tab| {
        let needless = tab.run(
            "window.creator = await webrtc.createRoom(device());
             await creator.put('k', 1);
             window.old = await webrtc.join(creator.ticket);
             window.hook = () => {
                 window.asked = useRoom(window.asking, { follow: false });
                 window.offered = asked.room?.successor;
                 return (window.state = useRoom(old)).status;
             };
             await settle(hook, 'ready');
             await state.recover();
             await until(() => state.error);
             return [state.status, state.error.code]",
        );
        assert_eq!(needless, json!(["ready", "InvalidArgument"]));
        let recovered = tab.run(
            "await creator.leave();
             await until(() => state.status === 'noQuorum');
             window.asking = await webrtc.join(old.ticket, { vote: false });
             render(hook);
             const next = await old.recover({ announce: true });
             await until(() => offered);
             await next.get('k');
             const waited = asked.room === asking && asked.status;
             const followed = await asking.follow();
             await until(() => asked.room === followed);
             await until(() => state.room === next && state.status === 'ready');
             unmount();
             await new Promise((later) => setTimeout(later));
             return [waited, state.error ?? null, (await next.get('k')).value]",
        );
        assert_eq!(recovered, json!(["noQuorum", null, 1]));
    });
}
