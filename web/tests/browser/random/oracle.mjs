// What must hold at every moment. It rests on the pages' reports, and uses no clock, storage or Web Lock.

export class Oracle {
  #reject;
  /** Rejects with the first violation. */
  violated = new Promise((_, reject) => (this.#reject = reject));
  /** The grants whose end has not been reported, by their IDs. */
  #holds = new Map();
  /** The fencing tokens since every tab has noticed the last logout. Undefined until then. */
  #tokens = new Set();
  /** The calls without `retry` that have run. */
  #runs = new Set();

  #fail(message) {
    this.#reject(new Error(message));
  }

  hear(tab, report) {
    const { type, id } = report;
    if (type === "hold") this.#grant({ tab, ...report });
    if (type === "end") this.#holds.delete(id);
    if (type === "uncaught") this.#fail(`${tab.name} has an uncaught error: ${report.message}`);
    if (type === "rejected" && !mayReject(report)) this.#fail(`${tab.name} got ${JSON.stringify(report)}`);
    if (type === "run" && !report.retry) {
      if (this.#runs.has(id)) this.#fail(`the call ${id} ran twice, without retry`);
      this.#runs.add(id);
    }
  }

  #grant(grant) {
    const token = `${grant.fencingToken} of "${grant.name}"`;
    if (this.#tokens?.has(token)) this.#fail(`the fencing token ${token} was granted twice`);
    this.#tokens?.add(token);
    for (const other of this.#holds.values()) if (other.name === grant.name) this.#compare(other, grant);
    this.#holds.set(grant.id, grant);
  }

  /**
   * Reports of different pages can overtake each other, and a page that goes away reports no end. So this asks both
   * pages. Both grants began before it asked: if both last until their pages answer, they have overlapped.
   */
  async #compare(...grants) {
    const ask = async ({ tab, id }) => {
      const stillHolds = await tab.evaluate(`globalThis.app?.stillHolds("${id}")`).catch(() => false);
      // A page in the back-forward cache may yet come back as a holder.
      if (!stillHolds && tab.absence !== "away") this.#holds.delete(id);
      return stillHolds;
    };
    if ((await Promise.all(grants.map(ask))).every(Boolean)) {
      const holders = grants.map(({ tab, fencingToken }) => `${tab.name} with token ${fencingToken}`);
      this.#fail(`two holders of "${grants[0].name}": ${holders.join(" and ")}`);
    }
  }

  /** Fencing tokens restart when the site's data is cleared. */
  beforeLogout() {
    this.#tokens = undefined;
  }

  afterCheck() {
    this.#tokens ??= new Set();
  }
}

function mayReject({ call, error: { isPaxosError, code, leaderLost } }) {
  if (!isPaxosError) return false;
  if (["Closed", "Storage", "Outdated"].includes(code)) return true;
  if (call.kind === "call") return leaderLost && !call.retry;
  return (call.kind === "lock" || call.kind === "release") && code === "LeaseEnded";
}

/** Whether a page may give up with this error, after these kinds of events. */
export function mayGiveUp({ where, isPaxosError, code }, kinds) {
  if (!isPaxosError) return false;
  if (code === "Storage" && kinds.has("fill")) return true;
  if (code === "Outdated") return kinds.has("logout");
  // The first `join` is a call like any other. After that, the page must go on.
  return where === "join" && (code === "Closed" ? kinds.has("back") : code === "Storage" && kinds.has("logout"));
}
