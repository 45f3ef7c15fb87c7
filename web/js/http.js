// The module "paxoskv/http": the cluster by way of one node's HTTP, for pages and scripts that are no members of it. It is small,
// and has no WebAssembly.

import { isAlteredByJson, warnIfAmbiguous } from "./lib/ambiguous_keys.js";
import { Expiry, now } from "./lib/expiry.js";

export class PaxosError extends Error {
  name = "PaxosError";

  constructor({ code = "Refused", detail }, status) {
    super(detail);
    Object.assign(this, { code, status });
  }
}

export function connect(address, options) {
  if (typeof address === "string") return new Client(address, options);
  throw new PaxosError({ code: "InvalidArgument", detail: "expected a node's address, like http://127.0.0.1:7401" });
}

// Keys are JSON where they are JSON, else text.
function written(key) {
  warnIfAmbiguous(key, isAlteredByJson);
  if (typeof key !== "string" || key === "") return encodeURIComponent(JSON.stringify(key));
  try {
    JSON.parse(key);
    return encodeURIComponent(JSON.stringify(key));
  } catch {
    return encodeURIComponent(key);
  }
}

function query(options) {
  const given = Object.entries(options).filter(([, value]) => value !== undefined && value !== false);
  return given.length === 0 ? "" : `?${new URLSearchParams(given)}`;
}

const time = (milliseconds) => (milliseconds === undefined ? undefined : `${Math.ceil(milliseconds)}ms`);

class Client {
  #address;
  #headers;

  constructor(address, { pass } = {}) {
    this.#address = address.replace(/\/$/, "");
    this.#headers = pass ? { authorization: `Bearer ${pass}` } : {};
  }

  async #ask(method, path, { body, signal, headers } = {}) {
    const init = { method, body, signal, headers: { ...this.#headers, ...headers } };
    let response;
    try {
      response = await fetch(this.#address + path, init);
    } catch (error) {
      if (signal?.aborted) throw error;
      throw new PaxosError({ code: "Closed", detail: `${this.#address} is unreachable or blocks this origin` });
    }
    if (response.ok) return response;
    const problem = await response.json().catch(() => ({ detail: response.statusText }));
    throw new PaxosError(problem, response.status);
  }

  async put(key, value, { bucket, until, erasable, session, timeout, signal } = {}) {
    const body = JSON.stringify(value);
    const options = { bucket, until: time(until), erasable, session, timeout: time(timeout) };
    const headers = { "content-type": "application/json" };
    const path = `/v1/kv/${written(key)}${query(options)}`;
    return (await this.#ask("PUT", path, { body, signal, headers })).json();
  }

  async get(key, { bucket, wait, timeout, signal } = {}) {
    const path = `/v1/kv/${written(key)}${query({ bucket, wait: time(wait), timeout: time(timeout) })}`;
    return this.#unlessAbsent("GET", path, signal);
  }

  async erase(key, { bucket, timeout, signal } = {}) {
    const path = `/v1/kv/${written(key)}${query({ bucket, timeout: time(timeout) })}`;
    return (await this.#unlessAbsent("DELETE", path, signal)) !== undefined;
  }

  async #unlessAbsent(method, path, signal) {
    try {
      return await (await this.#ask(method, path, { signal })).json();
    } catch (error) {
      if (error.code === "Absent") return undefined;
      throw error;
    }
  }

  async *keys(prefix = "", { bucket, signal } = {}) {
    let after;
    do {
      const path = `/v1/keys${query({ prefix, bucket, after })}`;
      const page = await (await this.#ask("GET", path, { signal })).json();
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
      const both = signal ? AbortSignal.any([signal, ended.signal]) : ended.signal;
      try {
        const headers = last === undefined ? {} : { "last-event-id": last };
        const response = await this.#ask("GET", path, { signal: both, headers });
        for await (const [id, data] of events(response.body)) {
          last = id;
          yield JSON.parse(data);
        }
      } catch (error) {
        if (signal?.aborted || (error instanceof PaxosError && error.code !== "Closed")) throw error;
      } finally {
        ended.abort();
      }
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }

  async lock(name, options, task) {
    if (typeof options === "function") [options, task] = [{}, options];
    const { by, ttl = 10_000, wait = 3_600_000, signal } = options;
    const path = `/v1/locks/${encodeURIComponent(name)}`;
    const taken = await this.#ask("POST", path + query({ ttl: time(ttl), wait: time(wait), by }), { signal });
    const { token, session } = await taken.json();
    const expiry = new Expiry(ttl, new PaxosError({ code: "LeaseEnded", detail: `lock ${name} was lost` }));
    const renew = async () => {
      const sent = now();
      await this.#ask("PUT", `/v1/sessions/${session}`);
      expiry.renewed(sent);
    };
    let renewing;
    try {
      await renew();
      expiry.signal.throwIfAborted();
      renewing = setInterval(() => renew().catch((error) => error.status === 404 && expiry.expire()), ttl / 4);
      const done = await task({ fencingToken: token, session, signal: expiry.signal });
      expiry.signal.throwIfAborted();
      return done;
    } finally {
      clearInterval(renewing);
      expiry.stop();
      await this.#ask("DELETE", `${path}?session=${session}`).catch(() => {});
    }
  }

  async status({ signal } = {}) {
    return (await this.#ask("GET", "/v1/status", { signal })).json();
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
