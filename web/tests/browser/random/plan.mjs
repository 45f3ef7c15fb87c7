// What a seed stands for: the tabs, and rounds of events. The browser's timing is not repeatable.

import { createHash } from "node:crypto";

/** Events are drawn without replacement, so that a short run has every kind. Crashes cost the most CPU time. */
const DECK = Object.entries({ logout: 3, fill: 2, back: 3, freeze: 4, reload: 2, crash: 1 }).flatMap(([kind, count]) =>
  Array(count).fill(kind),
);
const CALLS = "call call call lock lock lock release release get set update broadcast".split(" ");

export function plan(seed, events) {
  let [draws, deck] = [0, []];
  const below = (limit) => createHash("sha256").update(`${seed}/${draws++}`).digest().readUInt32BE() % limit;
  const pick = (choices) => choices[below(choices.length)];
  const flip = () => below(2) === 0;
  const times = (count, make) => Array.from({ length: count }, () => make());

  // Of two tabs, one holds a majority of the seats.
  const pages = ["plain", "react", ...(seed % 2 === 0 ? [pick(["plain", "react"])] : [])];
  const tabs = pages.map((page) => ({ page, rejoin: below(3) > 0 }));
  const call = (kind = pick(CALLS)) => ({
    // Only the leader acts on a release.
    tab: kind === "release" ? "all" : below(tabs.length),
    kind,
    id: `call-${draws}`,
    time: pick([0, 10, 40, 120]),
    retry: below(3) === 0,
    obeysSignal: flip(),
  });
  const event = () => {
    if (deck.length === 0) deck = [...DECK];
    const [kind] = deck.splice(below(deck.length), 1);
    return {
      kind,
      // The tab that has reported last is likely to be in the middle of something.
      tab: below(3) === 0 ? "latest" : below(tabs.length),
      // The calls start first. The event follows after this many reports, and then milliseconds.
      calls: [...times(1 + below(4), call), ...(kind === "fill" ? [call("setLarge")] : [])],
      reports: below(6),
      delay: pick([0, 0, below(10), below(60)]),
      // An absent tab that comes back just before the calls.
      returning: below(tabs.length),
      ...(kind === "logout" && { how: pick(["fetch", "fetch and reload", "navigate"]) }),
      ...(kind === "fill" && { space: pick([0, 20_000, 150_000]) }),
    };
  };

  const rounds = [];
  for (let left = events; left > 0; left -= rounds.at(-1).events.length) {
    rounds.push({ events: times(Math.min(1 + below(11), left), event), leavesAbsent: below(3) === 0 });
  }
  return { tabs, rounds };
}
