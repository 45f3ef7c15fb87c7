// One node in workerd, with its own WebAssembly instance.

import { clock } from "../common/clock.js";
import { PaxosError } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";
import { Cluster } from "../member/cluster.js";
import { checkEffects } from "../member/join_checks.js";
import { SIZE, makePlan, seatsUpTo } from "../member/plan.js";
import { start } from "../member/start.js";
import { newInstance } from "./instance.js";
import { ObjectLinks } from "./links.js";

/** In bytes. Rewriting the log takes about thirteen times as much of Cloudflare's 128 MB, which objects may share. */
export const QUOTA = 8 << 20;

/** @param {{ quota?: number, maxValue?: number }} options */
export const quotaOf = ({ quota, maxValue = 0 }) => quota ?? Math.max(QUOTA, 2 * maxValue);

/** @typedef {{ tab: import("../member/tab.js").Tab, cluster: Cluster, links: ObjectLinks | undefined }} Member */

/**
 * @param {string} name
 * @param {any} options As `options.js` returns them.
 * @param {{ seat: number, bootstrap: boolean, storage: import("../types/hooks.js").StorageHook }} [voter]
 * @returns {Promise<Member>}
 */
export async function startMember(name, options, voter) {
  /** @type {{ advice?: string }} Becomes the tab, which appends its advice to `NoQuorum` errors. */
  let advised = {};
  const report = (/** @type {string} */ problem) => (advised.advice = `The last failed connection was to ${problem}`);
  /** @type {ObjectLinks | undefined} */
  let links;
  const all = { ...options, quota: quotaOf(options) };
  if (options.objects) {
    // Each seat dials those below it, so a pair has one link, and old seats need not know about new ones.
    const dialled = seatsUpTo(voter ? voter.seat - 1 : (options.clusterSize ?? SIZE));
    // An observer may dial more objects than the cluster has seats.
    if (!voter) delete all.clusterSize;
    all.links = (/** @type {import("./links.js").Node} */ node) => {
      links = new ObjectLinks(node, options, voter?.seat);
      for (const seat of dialled) links.dial(seat, report);
    };
  }
  if (voter) {
    all.seat = [voter.seat];
    all.storage = voter.storage;
    all.spare = !voter.bootstrap;
  }
  const plan = makePlan(newInstance(report), name, all);
  // A spare never bootstraps. `Seat` restarts its node itself, so it needs none of `spare.js`, which runs a second one.
  Object.assign(plan, { isSpare: false, setup: { ...plan.setup, spare: plan.isSpare } });
  Object.assign(plan, { mayRepeatFrames: Boolean(options.links) });
  checkEffects(name, { autoReplace: options.autoReplace, secret: options.secret, quota: options.quota }, plan);
  const late = () => new PaxosError("Timeout", "timed out while joining: increase options.timeout");
  const tab = await clock.within(options.timeout, late, (/** @type {AbortSignal} */ timeout) =>
    unlessAborted(start(plan, [options.signal, timeout]), options.signal, timeout),
  );
  advised = Object.assign(tab, advised);
  return { tab, cluster: new Cluster(tab), links };
}
