// `recover` of an instance, for `src/instance/recovery.rs`.

import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { PaxosError, invalid } from "../common/errors.js";
import { settle } from "../member/calls.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Recovery } from "../node.js" */
/** @import { Host } from "./host.js" */
/** @typedef {{ confirm?: boolean, timeout: number, signal?: AbortSignal }} Options */

/** @type {(tab: Tab, host: Host, options: Options) => Promise<Recovery>} */
export function recover(tab, host, { confirm, timeout, signal }) {
  let effect = "nothing was changed";
  const late = () => new PaxosError("Timeout", `timed out while recovering: ${effect}`);
  return clock.within(timeout, late, async (/** @type {AbortSignal} */ over) => {
    const signals = [signal, over, tab.leaving];
    /** @type {import("./glue.js").Recovery} */
    const recovery = await settle(() => host.planRecovery(), ...signals);
    try {
      /** @type {Recovery} */
      const plan = decode(recovery.plan());
      if (!confirm) throw invalid(`${plan.summary}\nNothing was changed. To proceed, call recover({ confirm: true }).`);
      signals.forEach((each) => each?.throwIfAborted());
      host.warn(`recovering the cluster. ${plan.summary}`);
      effect = "it may still complete, so wait for a quorum before you try again";
      await settle(() => recovery.run(), ...signals);
      return plan;
    } finally {
      recovery.free();
    }
  });
}
