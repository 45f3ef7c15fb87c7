// Seat 3 of a cluster whose other two seats are native nodes.

import { Seat, join } from "paxoskv/workerd";

import { serve } from "../serve.js";

/** @param {Env} env */
const nodes = (env) => ({ ws: env.NODES.split(","), secret: env.CLUSTER_SECRET });

export class Vote extends Seat {
  constructor(/** @type {DurableObjectState} */ ctx, /** @type {Env} */ env) {
    // Every seat needs the same session times. These are the defaults of nodes with `--peers`.
    super(ctx, env, { cluster: "default", sessionGrace: 8000, suspendAfter: 6000, ...nodes(env) });
  }
}

/** @type {ExportedHandler<Env>} */
export default {
  fetch: (request, env) => serve(request, env, () => join("default", nodes(env))),
};
