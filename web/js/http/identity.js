// Checks that all responses to a "paxoskv/http" client come from one cluster.

import { warn } from "../common/warn.js";
import { HttpError } from "./request.js";

export const CLUSTER_ID = "paxoskv-cluster-id";

export class MixedClusters extends HttpError {}

export class Identity {
  /** @type {string | undefined} The cluster's ID, once a node has sent it. */
  id;
  /** The address that first answered with `id`. */
  #source = "";
  /** @type {string | undefined} */
  #replaced;
  #mayChange;

  /** @param {boolean} mayChange Whether to follow an address to a new cluster, as after a restore, but never back. */
  constructor(mayChange) {
    this.#mayChange = mayChange;
  }

  /**
   * @param {string} address
   * @param {string | null} id
   * @param {boolean} [mayHaveWritten]
   */
  check(address, id, mayHaveWritten = false) {
    if (!id || id === this.id) return;
    if (this.id && (!this.#mayChange || id === this.#replaced)) {
      const detail =
        `${this.#source} (${this.id}) and ${address} (${id}) answer for different clusters: ` +
        "stop the nodes of the wrong one or correct the addresses, then connect again";
      throw new MixedClusters({ code: "Refused", detail }, undefined, mayHaveWritten);
    }
    if (this.id) warn(`${address} now answers for a different cluster, ${id}`);
    [this.#replaced, this.id, this.#source] = [this.id, id, address];
  }
}
