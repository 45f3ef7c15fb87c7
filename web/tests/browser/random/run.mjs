// Applies a plan's events to real tabs, and checks after each round that everything works or has reported an error.

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import { TIMEOUT } from "../setup.mjs";
import { Oracle, mayGiveUp } from "./oracle.mjs";
import { Tab } from "./tab.mjs";

/** The free space while storage is not full, in bytes. */
const SPACE = 6_000_000;
/** How long an event waits for the next report, in milliseconds. */
const SILENCE = 150;
/** A check starts again after an error, because a tab may notice an event late. */
const ATTEMPTS = 6;

export class Run {
  #origin;
  #tabs = [];
  #oracle = new Oracle();
  #reports = new EventEmitter();
  #latest;
  /** The kinds of events since the last check of all tabs. */
  #kinds = new Set();
  #isFull = false;
  #probes = 0;
  #counts;
  /** The events so far, and the reports of the last two rounds. */
  events = [];
  #log = [[], []];

  /** `counts` receives how often each thing has happened. */
  constructor(origin, counts) {
    this.#origin = origin;
    this.#counts = counts;
  }

  #count(what) {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }

  #note(line) {
    this.#log[1].push(`${Math.round(performance.now())} ${line}`);
  }

  /** Fails at a violation, or if `work` hangs. */
  async #step(what, work) {
    const done = new AbortController();
    const late = sleep(TIMEOUT, undefined, done).then(() => assert.fail(`timed out: ${what}`));
    return Promise.race([this.#oracle.violated, late, work(done.signal)]).finally(() => done.abort());
  }

  async run(browser, { tabs, rounds }) {
    await this.#step("opening the tabs", async () => {
      for (const [index, { page, rejoin }] of tabs.entries()) {
        const path = `/${page}${rejoin ? "?rejoin" : ""}`;
        const tab = await Tab.open(browser, `tab ${index} (${path})`, this.#origin + path);
        tab.on("report", (report) => this.#hear(tab, report));
        this.#tabs.push((this.#latest = tab));
      }
      await this.#setSpace(this.#latest, SPACE);
      await Promise.all(this.#tabs.map((tab) => tab.load()));
    });
    for (const { events, leavesAbsent } of rounds) {
      this.#log = [this.#log[1], []];
      for (const event of events) await this.#step("the last event", () => this.#apply(event));
      await this.#check(leavesAbsent && events !== rounds.at(-1).events);
    }
  }

  #hear(tab, report) {
    this.#note(`  ${tab.name}: ${JSON.stringify(report)}`);
    if (["hold", "run", "joined"].includes(report.type)) this.#count(report.type);
    if (report.persisted) this.#count("restored from the cache");
    if (report.error) this.#count(`rejected with ${report.error.code}`);
    this.#oracle.hear(tab, report);
    this.#latest = tab;
    this.#reports.emit("report");
  }

  get #present() {
    return this.#tabs.filter((tab) => !tab.absence);
  }

  async #comeBack(tab) {
    if (tab.absence) this.#note(`${tab.name} is no longer ${tab.absence}`);
    await tab.comeBack();
  }

  async #apply({ calls, returning, reports, delay, tab: index, ...event }) {
    await this.#comeBack(this.#tabs[returning]);
    for (const tab of this.#present) {
      const own = calls.filter((call) => call.tab === "all" || this.#tabs[call.tab] === tab);
      if (own.length > 0) await tab.app("start", own);
    }
    for (let heard = 0; heard < reports; heard += 1) {
      if (!(await once(this.#reports, "report", { signal: AbortSignal.timeout(SILENCE) }).catch(() => false))) break;
    }
    if (delay > 0) await sleep(delay);
    const tab = this.#tabs[index] ?? this.#latest;
    await this.#comeBack(tab);
    this.events.push(`${Object.values(event).join(", ")}: ${tab.name}`);
    this.#note(this.events.at(-1));
    this.#kinds.add(event.kind);
    this.#count(event.kind);
    if (event.kind === "logout") await this.#logOut(tab, event.how);
    if (event.kind === "fill") await this.#fill(tab, event.space);
    if (event.kind === "back") await tab.goAway();
    if (event.kind === "freeze") await tab.freeze();
    if (event.kind === "reload") await tab.navigateBy("location.reload()");
    if (event.kind === "crash") await tab.crash();
  }

  async #logOut(tab, how) {
    this.#oracle.beforeLogout();
    if (how === "navigate") return tab.navigateBy('location.replace("/logout#" + location.href)');
    await tab.evaluate('fetch("/logout").then((response) => response.text())');
    if (how === "fetch and reload") await tab.navigateBy("location.reload()");
  }

  async #setSpace(tab, space) {
    const origin = this.#origin;
    const { usage } = await tab.send("Storage.getUsageAndQuota", { origin });
    await tab.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: Math.max(usage + space, 1) });
  }

  async #fill(tab, space) {
    this.#isFull = true;
    await this.#setSpace(tab, space);
    await tab.app("refreshQuota", SPACE + 500_000);
    await tab.app("start", [{ kind: "fill", id: `fill-${this.events.length}` }]);
  }

  /** Resolves to whether `holds` came true for the states of the present tabs, before one of them gave up. */
  #until(what, holds) {
    return this.#step(what, async (signal) => {
      for (let pause = 15; ; pause = Math.min(pause * 1.5, 500)) {
        const states = await Promise.all(this.#present.map((tab) => tab.app("state")));
        if (states.some(({ failure }) => failure)) return false;
        if (states.every((state) => holds(state, states))) return true;
        await sleep(pause, undefined, { signal });
      }
    });
  }

  /** Resolves to whether each of the tabs has made the calls without an error. */
  async #probe(tabs, ...kinds) {
    const make = (tab, kind) => tab.app("make", { kind, id: `probe-${(this.#probes += 1)}`, time: 0 });
    const calls = () => Promise.all(tabs.flatMap((tab) => kinds.map((kind) => make(tab, kind))));
    return (await this.#step(`a new ${kinds.join(" and ")}`, calls)).every(Boolean);
  }

  async #check(leavesAbsent) {
    const returning = leavesAbsent && this.#present.length > 0 ? [] : this.#tabs;
    for (const tab of returning) await this.#step("coming back", () => this.#comeBack(tab));
    this.#note("check");
    if (this.#isFull) {
      // Reads must end even now. Other calls may wait for space.
      if (await this.#until("joining with full storage", ({ isJoined }) => isJoined)) {
        for (const tab of this.#present) await tab.app("start", [{ kind: "get" }]);
        const hasRead = ({ isJoined, pending }) => !isJoined || pending.every(({ kind }) => kind !== "get");
        await this.#until("reads with full storage", hasRead);
      }
      this.#note("storage is no longer full");
      this.#isFull = false;
    }
    await this.#setSpace(this.#present[0], SPACE);
    for (let attempt = 1; !(await this.#works()); attempt += 1) {
      assert.ok(attempt < ATTEMPTS, "calls keep failing");
      for (const tab of this.#present) await this.#step("a reload", () => this.#reloadIfFailed(tab));
      await sleep(20 * 3 ** (attempt - 1));
    }
    if (this.#present.length < this.#tabs.length) return;
    this.#kinds.clear();
    this.#oracle.afterCheck();
  }

  async #reloadIfFailed(tab) {
    const { failure } = await tab.app("state");
    if (!failure) return;
    const line = `${tab.name} gave up: ${JSON.stringify(failure)}`;
    assert.ok(mayGiveUp(failure, this.#kinds), line);
    this.#note(line);
    this.#count(`gave up in ${failure.where} with ${failure.code}`);
    await tab.navigateBy("location.reload()");
  }

  /** Resolves to false if something has reported an error. Fails if something hangs. */
  async #works() {
    const tabs = this.#present;
    const sender = tabs[this.events.length % tabs.length];
    const isIdle = ({ isJoined, pending }) => isJoined && pending.length === 0;
    if (!(await this.#until("joining, and the pending calls", isIdle))) return false;
    if (!(await this.#probe(tabs, "lock", "call")) || !(await this.#probe([sender], "set"))) return false;
    const written = `probe-${this.#probes}`;
    const isCurrent = ({ marker, leader, members }, states) =>
      marker === written &&
      states.some(({ id, holds }) => id === leader && holds.includes("player")) &&
      states.every(({ id }) => members?.includes(id)) &&
      members.length <= states.length + this.#tabs.filter(({ absence }) => absence === "frozen").length;
    if (!(await this.#until(`watches that show ${written}, the leader and the members`, isCurrent))) return false;
    if (!(await this.#probe([sender], "broadcast"))) return false;
    const sent = `probe-${this.#probes}`;
    const hasHeard = (state, states) => state.message === sent || tabs[states.indexOf(state)] === sender;
    return this.#until(`the broadcast ${sent}`, hasHeard);
  }

  /** The latest reports, the state of each tab, and what the tabs may be waiting for. */
  async describe() {
    const ask = (tab, what) => Promise.race([tab.app(what).catch(String), sleep(5_000, "no answer", { ref: false })]);
    const details = async (tab) => `${JSON.stringify(await ask(tab, "state"))}; queue: ${await ask(tab, "queue")}`;
    const describe = async (tab) => `${tab.name}: ${tab.absence ?? (await details(tab))}`;
    const states = await Promise.all(this.#tabs.map(describe));
    const [tab] = this.#present;
    return [...this.#log.flat(), ...states, tab && (await ask(tab, "blockers"))].join("\n");
  }

  async close() {
    await Promise.all(this.#tabs.map((tab) => tab.close()));
  }
}
