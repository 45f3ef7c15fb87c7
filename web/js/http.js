// The module "paxoskv/http": a client for the nodes' HTTP API. It does not join the cluster and needs no WebAssembly.

import { erase, get, put, swap, update } from "./lib/http_keys.js";
import { election, lock } from "./lib/http_locks.js";
import { Nodes } from "./lib/http_nodes.js";
import { PaxosError, invalid, query, written } from "./lib/http_request.js";
import { end, open, renew, resume } from "./lib/http_session.js";

export { PaxosError };

export function connect(address, options) {
  const addresses = [address].flat();
  if (addresses.length > 0 && addresses.every((one) => typeof one === "string")) return new Client(addresses, options);
  throw invalid("expected a node's address, like http://127.0.0.1:7401, or a list of addresses");
}

class Client {
  #nodes;

  constructor(addresses, { pass } = {}) {
    this.#nodes = new Nodes(addresses, pass);
  }

  put(key, value, options = {}) {
    return put(this.#nodes, key, value, options);
  }

  set(key, value, options = {}) {
    return put(this.#nodes, key, value, options, { set: true });
  }

  swap(key, version, value, options = {}) {
    return swap(this.#nodes, key, version, value, options);
  }

  update(key, change, options = {}) {
    return update(this.#nodes, key, change, options);
  }

  get(key, options = {}) {
    return get(this.#nodes, key, options);
  }

  erase(key, options = {}) {
    return erase(this.#nodes, key, options);
  }

  async *keys(prefix = "", { bucket, signal } = {}) {
    let after;
    do {
      const path = `/v1/keys${query({ prefix, bucket, after })}`;
      const page = await this.#nodes.send({ method: "GET", path, signal });
      yield* page.keys;
      after = page.next ?? undefined;
    } while (after !== undefined);
  }

  watch(key, { bucket, signal } = {}) {
    return this.#states(`/v1/watch/${written(key)}${query({ bucket })}`, signal);
  }

  watchPrefix(prefix = "", { bucket, signal } = {}) {
    return this.#states(`/v1/watch${query({ prefix, bucket })}`, signal);
  }

  // A connection that breaks is made again, and goes on after the last state.
  async *#states(path, signal) {
    let last;
    for (;;) {
      const ended = new AbortController();
      try {
        const headers = last === undefined ? {} : { "last-event-id": last };
        const body = await this.#nodes.open({ method: "GET", path, signal, headers }, ended.signal, ({ body }) => body);
        for await (const [id, data] of events(body)) {
          last = id;
          yield JSON.parse(data);
        }
      } catch (error) {
        // A proxy's 5xx has the code "Refused".
        const isUnreachable = error?.code === "Closed" || (error?.code === "Refused" && error.status >= 500);
        if (signal?.aborted || (error instanceof PaxosError && !isUnreachable)) throw error;
      } finally {
        ended.abort();
      }
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }

  async lock(name, options, task) {
    if (typeof options === "function") [options, task] = [{}, options];
    return lock(this.#nodes, name, options, task);
  }

  election(name) {
    return election(this.#nodes, name);
  }

  openSession(options = {}) {
    return open(this.#nodes, options);
  }

  async resumeSession(session, { timeout, signal } = {}) {
    return resume(this.#nodes, String(session), { timeout, signal });
  }

  async renewSession(session, { timeout, signal } = {}) {
    return (await renew(this.#nodes, String(session), { timeout, signal })).ttl;
  }

  async endSession(session, { timeout, signal } = {}) {
    return end(this.#nodes, String(session), { timeout, signal });
  }

  async status({ signal } = {}) {
    return this.#nodes.send({ method: "GET", path: "/v1/status", signal });
  }
}

// The events of a response: their ids and their data.
async function* events(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  let id;
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (text + part.value).split("\n");
    text = lines.pop();
    for (const line of lines) {
      if (line.startsWith("id: ")) id = line.slice(4);
      if (line.startsWith("data: ")) yield [id, line.slice(6)];
    }
  }
}
