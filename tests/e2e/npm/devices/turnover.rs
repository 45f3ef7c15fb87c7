//! A room whose devices all go, one at a time. `cargo xtask bench devices` reports its pauses.

use std::collections::VecDeque;
use std::time::Duration;

use paxoskv_browsers::Kind::{Chromium, Firefox};
use paxoskv_browsers::{Browser, Tab};
use serde_json::json;

use super::lab::{Lab, RELAY, SITE};

const PRESENT: usize = 4;
const DEPARTURES: usize = 12;

/// Announces the device, which then increments the counter and puts new keys, so that every seat is a home seat.
const WORK: &str = "
    await cluster.presence.set(given);
    Object.assign(window, { counts: [], longest: 0, isWorking: true });
    const timed = async (write, start = performance.now()) =>
      write.finally(() => (longest = Math.max(longest, performance.now() - start)));
    window.working = (async () => {
      while (isWorking) {
        const writes = [cluster.update('count', (count = 0) => count + 1), cluster.put(crypto.randomUUID(), 1)];
        counts.push((await Promise.all(writes.map((write) => timed(write))))[0].value);
        await new Promise((later) => setTimeout(later, 200));
      }
    })()";

/// Returns the longest write since the last call, once one more has succeeded.
const LONGEST: &str = "
    const { length } = counts;
    await Promise.race([working, eventually(() => counts.length > length)]);
    return [longest, (longest = 0)][0]";

struct Member {
    number: usize,
    tab: Tab,
    /// It outlives a tab that is closed.
    _browser: Browser,
}

impl Member {
    fn enter(lab: &mut Lab, number: usize, is_relayed: bool, call: &str) -> Self {
        let (machine, browser) = lab.browser(if number % 3 == 1 { Firefox } else { Chromium });
        if is_relayed {
            lab.network.block_udp(machine);
        }
        let tab = browser.open(SITE);
        tab.run(&format!(
            "await import('/device.js'); window.cluster = await (await import('/pkg/webrtc.js')).{call}"
        ));
        tab.run_with(WORK, json!(number));
        Self { number, tab, _browser: browser }
    }

    /// Returns the results of its increments.
    fn stop(&self) -> Vec<usize> {
        serde_json::from_value(self.tab.run("isWorking = false; await working; return counts")).unwrap()
    }
}

/// Waits until these members have all three seats, and each lists exactly them as present.
fn settle(members: &VecDeque<Member>) {
    let numbers: Vec<usize> = members.iter().map(|member| member.number).collect();
    let script = "const numbers = (all) => all.map(({ value }) => value).sort((one, other) => one - other);
        await until(cluster.presence.watch(), (all) => numbers(all).join() === given.join());
        const isUp = ({ state }) => state === 'self' || state === 'connected';
        while ((await cluster.status()).seats.filter(isUp).length < 3) {
          await new Promise((later) => setTimeout(later, 200));
        }";
    // A seat that has gone without a goodbye is reported as up at first.
    for _ in 0..600 {
        for member in members {
            member.tab.run_with(script, json!(numbers));
        }
        if members.iter().filter_map(|member| member.tab.seat()).count() == 3 {
            return;
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    panic!("devices {numbers:?} do not have three seats");
}

/// Returns the longest write at each departure, by its kind, in milliseconds.
pub(super) fn replace_all_devices(is_relayed: bool) -> Vec<(&'static str, f64)> {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let creator = Member::enter(&mut lab, 0, is_relayed, &format!("createRoom({{ relay: {RELAY:?} }})"));
    let join = format!("join({})", creator.tab.run("return cluster.ticket"));
    let (mut members, mut counts) = (VecDeque::from([creator]), Vec::new());
    let mut pauses = Vec::new();
    for number in 1..PRESENT + DEPARTURES {
        members.push_back(Member::enter(&mut lab, number, is_relayed, &join));
        if members.len() <= PRESENT {
            continue;
        }
        settle(&members);
        let oldest = members.pop_front().unwrap();
        counts.extend(oldest.stop());
        let (seat, how) = (oldest.tab.seat(), ["left", "closed"][number % 2]);
        members.iter().for_each(|member| drop(member.tab.run(LONGEST)));
        match how {
            "left" => drop(oldest.tab.run("await cluster.leave()")),
            _ => oldest.tab.close(),
        }
        settle(&members);
        let pause =
            members.iter().map(|member| member.tab.run(LONGEST).as_f64().unwrap()).fold(0.0, f64::max);
        println!("device {} in seat {seat:?} {how}: the longest write took {pause:.0} ms", oldest.number);
        pauses.push((how, pause));
    }
    counts.extend(members.iter().flat_map(Member::stop));
    counts.sort_unstable();
    assert!(counts.iter().copied().eq(1..=counts.len()), "{counts:?}");
    for member in &members {
        assert_eq!(member.tab.get("count")["value"], counts.len());
        assert_eq!(member.tab.run("return errors"), json!([]));
    }
    pauses
}

#[test]
fn twelve_devices_come_and_go() {
    replace_all_devices(false);
}
