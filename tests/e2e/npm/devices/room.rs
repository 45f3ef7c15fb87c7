//! A room in the lab, and the checks that several tests make on it.

use std::collections::BTreeSet;
use std::fmt::Display;

use paxoskv_browsers::{Call, Kind};
use serde_json::{Value as Json, json};

use super::lab::{Device, Lab, RELAY};

/// The limit on an encoded value, in bytes.
pub(super) const MIB: u64 = 1 << 20;

/// Options with which a busy test machine costs no holder its lock.
pub(super) fn long_grace() -> Json {
    json!({ "suspendAfter": 300_000, "sessionGrace": 600_000 })
}

pub(super) struct Room {
    pub(super) ticket: Json,
    /// The options of every device, as a JavaScript expression.
    options: String,
}

impl Room {
    /// Three new devices with a seat each. The first is the creator.
    pub(super) fn of(lab: &mut Lab, kinds: [Kind; 3], options: Json) -> (Self, [Device; 3]) {
        let devices = kinds.map(|kind| lab.device(kind));
        (Self::form(&devices, RELAY, options), devices)
    }

    /// Like [`of`](Self::of), for existing devices. The two guests join at the same time.
    pub(super) fn form(devices: &[Device; 3], relay: &str, options: impl Display) -> Self {
        let room = Self::create(&devices[0], relay, options);
        on_all(&[&devices[1], &devices[2]], &room.joining());
        devices.iter().for_each(Device::votes);
        let seats: BTreeSet<_> = devices.iter().map(|device| device.seat()).collect();
        assert_eq!(seats, [1, 2, 3].map(Some).into());
        room
    }

    #[track_caller]
    pub(super) fn create(device: &Device, relay: &str, options: impl Display) -> Self {
        let ticket = device.run(&format!(
            "window.cluster = await (await import('/pkg/webrtc.js')).createRoom({{ relay: {relay:?}, ...{options} }});
             return cluster.ticket"
        ));
        Self { ticket, options: options.to_string() }
    }

    /// The script that loads the package and joins.
    pub(super) fn joining(&self) -> String {
        let Self { ticket, options } = self;
        format!(
            "window.cluster = await (await import('/pkg/webrtc.js')).join({{ ticket: {ticket}, ...{options} }});"
        )
    }

    #[track_caller]
    pub(super) fn join(&self, device: &Device) {
        device.run(&self.joining());
    }

    /// Reloads a device's page, which joins again.
    #[track_caller]
    pub(super) fn reload(&self, device: &Device) {
        device.reload();
        device.prepare();
        self.join(device);
    }
}

impl Device {
    /// Waits until it has a seat and is linked to the two others.
    #[track_caller]
    pub(super) fn votes(&self) {
        self.run("await voting()");
    }

    /// Waits until it votes in place of another device.
    #[track_caller]
    pub(super) fn takes_seat(&self, seat: u64) {
        self.votes();
        assert_eq!(self.seat(), Some(seat));
    }

    #[track_caller]
    pub(super) fn loses_quorum(&self) {
        self.run("await until(cluster.statuses(), ({ quorum }) => !quorum)");
    }

    /// Waits until it has direct links to this many devices.
    #[track_caller]
    pub(super) fn has_direct_peers(&self, count: usize) {
        // An attempt that began during a fault and its backoff can take 110 s, which is too long for one script.
        let script = "
            const linked = until(cluster.networks(), ({ peers }) => peers.filter((to) => to.direct).length === given);
            return Promise.race([linked.then(() => true), new Promise((end) => setTimeout(end, 45_000, false))])";
        let is_linked = (0..4).any(|_| self.run_with(script, json!(count)) == true);
        assert!(is_linked, "not {count} direct links: {}", self.run("return cluster.network"));
    }

    /// Takes a lock and keeps it. Returns the fencing token.
    #[track_caller]
    pub(super) fn lock(&self, name: &str) -> u64 {
        self.run_with("return acquire(given)", json!(name)).as_u64().unwrap()
    }

    pub(super) fn holds(&self, name: &str) -> bool {
        self.run_with("return held[given]?.signal.aborted", json!(name)) == false
    }

    pub(super) fn can_lock(&self, name: &str) -> bool {
        self.run_with("return cluster.lock(given, { ifAvailable: true }, Boolean)", json!(name)) == true
    }
}

/// Runs a script on several devices at once. `me` is the number of the device's machine.
#[track_caller]
pub(super) fn on_all(devices: &[&Device], script: &str) -> Vec<Json> {
    let calls =
        devices.iter().map(|device| device.start(&format!("const me = {}; {script}", device.machine)));
    calls.collect::<Vec<_>>().into_iter().map(Call::end).collect()
}

/// Has the devices compete for a key, a lock and a leadership, all with this name. Returns the key's value.
#[track_caller]
pub(super) fn agree(devices: &[&Device], name: &str) -> Json {
    let run = |script: &str| on_all(devices, &format!("const name = {name:?}; {script}"));
    let puts = run("return cluster.put(name, `${name} of ${me}`)");
    assert_eq!(puts.iter().filter(|put| put["won"] == true).count(), 1, "{name}: {puts:?}");
    assert!(puts.iter().all(|put| put["value"] == puts[0]["value"]), "{name}: {puts:?}");

    // Holders that overlapped would read the same count.
    let counts = run(&format!(
        "await cluster.barrier(name, {});
         return cluster.lock(name, async () => {{
           const count = (await cluster.get([name, 'count']))?.value ?? 0;
           await cluster.set([name, 'count'], count + 1);
           return count;
         }})",
        devices.len()
    ));
    assert!((0..devices.len()).all(|count| counts.contains(&json!(count))), "{name}: {counts:?}");

    let leaders = run("const election = cluster.election(name), campaign = election.campaign(me);
         const { value } = await until(election.observe(), ({ vacant }) => !vacant);
         if (value === me) await campaign;
         return value");
    assert!(leaders.iter().all(|leader| *leader == leaders[0]), "{name}: {leaders:?}");
    assert!(devices.iter().any(|device| leaders[0] == device.machine), "{name}: {leaders:?}");
    puts[0]["value"].clone()
}

/// Has all devices put a value of the largest size at once, and read those of the others.
#[track_caller]
pub(super) fn exchange_large_values(devices: &[&Device]) {
    // The length takes five bytes. No two parts of a value are equal, so reordering would show.
    let define = format!(
        "const large = (of) => Array.from({{ length: 60000 }}, (_, n) => `large value ${{of}} ${{n}}`)
           .join().slice(0, {MIB} - 5);"
    );
    on_all(devices, &format!("{define} await cluster.put(me, large(me))"));
    for Device { machine, .. } in devices {
        let read = format!("{define} return (await cluster.get({machine})).value === large({machine})");
        assert_eq!(on_all(devices, &read), vec![true; devices.len()]);
    }
}
