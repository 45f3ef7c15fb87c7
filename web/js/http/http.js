// The module "paxoskv/http": a client for the nodes' HTTP API. It does not join the cluster and needs no WebAssembly.

import { withDefaultTimeout } from "../common/default_timeout.js";
import { DISPOSE } from "../common/dispose.js";
import { PaxosError } from "../common/errors.js";
import { warnAllIgnored } from "../common/ignored.js";
import { warn } from "../common/warn.js";
import { call } from "./call.js";
import { readExpiry } from "./key_expiry.js";
import { erase, erasePrefix, get, put, swap, update } from "./keys.js";
import { keys } from "./listing.js";
import { election, lock } from "./locks.js";
import { Nodes } from "./nodes.js";
import { lacking, misplaced, read, readPrefix } from "./options.js";
import { invalid } from "./request.js";
import { end, idOf, open, renew, resume } from "./session.js";
import { SharedSocket } from "./socket.js";
import { Watch } from "./watch.js";

export { PaxosError };

export function connect(address, options) {
  const addresses = [address].flat();
  if (addresses.length > 0 && addresses.every((one) => typeof one === "string")) return new Client(addresses, options);
  throw invalid("expected a node's address, like http://127.0.0.1:7401, or a list of addresses");
}

class Client {
  #nodes;
  #socket;

  constructor(addresses, options) {
    const checked = read("connect", options, options?.strict === true);
    this.#nodes = new Nodes(addresses, checked);
    this.#socket = new SharedSocket(this.#nodes);
    withDefaultTimeout(this, checked.defaultTimeout);
  }

  get session() {
    return void warn("paxoskv/http has no cluster.session, so nothing is attached to it: use openSession");
  }

  async put(key, value, options) {
    return put(this.#nodes, key, value, read("put", options, this.#nodes.strict));
  }

  async set(key, value, options) {
    return put(this.#nodes, key, value, read("set", options), { set: true });
  }

  async swap(key, version, value, options) {
    return swap(this.#nodes, key, version, value, read("swap", options));
  }

  async update(key, change, options) {
    return update(this.#nodes, key, change, read("update", options));
  }

  async get(key, options) {
    return get(this.#nodes, key, read("get", options, this.#nodes.strict));
  }

  async expiry(key, options) {
    return readExpiry(this.#nodes, key, read("expiry", options));
  }

  async erase(key, options) {
    return erase(this.#nodes, key, read("erase", options, this.#nodes.strict));
  }

  async erasePrefix(prefix, options) {
    return erasePrefix(this.#nodes, prefix, read("erasePrefix", options));
  }

  keys(prefix, options) {
    return keys(this.#nodes, readPrefix(prefix), read("keys", options, this.#nodes.strict));
  }

  watch(key, options) {
    const subject = { key: this.#nodes.codec.key(key) };
    return new Watch(this.#nodes, this.#socket, subject, read("watch", options, this.#nodes.strict)).states;
  }

  watchPrefix(prefix, options) {
    const subject = { prefix: readPrefix(prefix) };
    return new Watch(this.#nodes, this.#socket, subject, read("watchPrefix", options, this.#nodes.strict)).states;
  }

  async lock(name, options, task) {
    misplaced(this.#nodes.strict, task, "lock takes its options before the function");
    if (typeof options === "function") [options, task] = [{}, options];
    return lock(this.#nodes, name, read("lock", options, this.#nodes.strict), task);
  }

  election(name, options) {
    misplaced(this.#nodes.strict, options, "pass it to campaign");
    return election(this.#nodes, name);
  }

  async openSession(options) {
    return open(this.#nodes, read("openSession", options));
  }

  async resumeSession(session, options) {
    return resume(this.#nodes, idOf(session), read("resumeSession", options));
  }

  async renewSession(session, options) {
    return (await renew(this.#nodes, idOf(session), read("renewSession", options))).ttl;
  }

  async endSession(session, options) {
    return end(this.#nodes, idOf(session), read("endSession", options));
  }

  async status(options) {
    return call(this.#nodes, { method: "GET", path: "/v1/status" }, read("status", options, this.#nodes.strict));
  }

  async leave(options) {
    warnAllIgnored(options, "leave takes only drain", "drain");
    const draining = this.#nodes.drain.beforeLeave(options);
    if (draining) await draining;
    return this.#nodes.leave();
  }

  [DISPOSE]() {
    return this.leave();
  }

  // Keeps Vue from wrapping the client in a proxy, which has no private fields.
  get [Symbol.toStringTag]() {
    return "Client";
  }
}

lacking(Client.prototype, {
  calls: [
    ..."owner createBucket dropBucket query barrier register whereis monitor send call".split(" "),
    ..."replace resize releases".split(" "),
  ],
  iterations: ["locks", "messages", "statuses"],
});
