// A cluster of three Durable Objects.

import { Seat, join } from "paxoskv/workerd";

import { serve } from "../serve.js";

export class Vote extends Seat {
  constructor(/** @type {DurableObjectState} */ ctx, /** @type {Env} */ env) {
    super(ctx, env, { cluster: "default", objects: env.SEATS });
  }
}

/** @type {ExportedHandler<Env>} */
export default {
  fetch: (request, env) => serve(request, env, () => join("default", { objects: env.SEATS })),
};
