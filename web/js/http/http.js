// The module "paxoskv/http": a client for the nodes' HTTP API. It does not join the cluster and needs no WebAssembly.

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
import { lacking, misplaced, read, readCall, readPrefix } from "./options.js";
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
  }

  #read(method, options) {
    return readCall(this.#nodes, method, options);
  }

  get session() {
    return void warn("paxoskv/http has no cluster.session, so nothing is attached to it: use openSession");
  }

  async put(key, value, options) {
    return put(this.#nodes, key, value, this.#read("put", options));
  }

  async set(key, value, options) {
    return put(this.#nodes, key, value, this.#read("set", options), { set: true });
  }

  async swap(key, version, value, options) {
    return swap(this.#nodes, key, version, value, this.#read("swap", options));
  }

  async update(key, change, options) {
    return update(this.#nodes, key, change, this.#read("update", options));
  }

  async get(key, options) {
    return get(this.#nodes, key, this.#read("get", options));
  }

  async expiry(key, options) {
    return readExpiry(this.#nodes, key, this.#read("expiry", options));
  }

  async erase(key, options) {
    return erase(this.#nodes, key, this.#read("erase", options));
  }

  async erasePrefix(prefix, options) {
    return erasePrefix(this.#nodes, prefix, this.#read("erasePrefix", options));
  }

  keys(prefix, options) {
    return keys(this.#nodes, readPrefix(prefix), this.#read("keys", options));
  }

  watch(key, options) {
    const subject = { key: this.#nodes.codec.key(key) };
    return new Watch(this.#nodes, this.#socket, subject, this.#read("watch", options)).states;
  }

  watchPrefix(prefix, options) {
    const subject = { prefix: readPrefix(prefix) };
    return new Watch(this.#nodes, this.#socket, subject, this.#read("watchPrefix", options)).states;
  }

  async lock(name, options, task) {
    misplaced(this.#nodes.strict, task, "lock takes its options before the function");
    if (typeof options === "function") [options, task] = [{}, options];
    return lock(this.#nodes, name, this.#read("lock", options), task);
  }

  election(name, options) {
    misplaced(this.#nodes.strict, options, "pass it to campaign");
    return election(this.#nodes, name);
  }

  async openSession(options) {
    return open(this.#nodes, this.#read("openSession", options));
  }

  async resumeSession(session, options) {
    return resume(this.#nodes, idOf(session), this.#read("resumeSession", options));
  }

  async renewSession(session, options) {
    return (await renew(this.#nodes, idOf(session), this.#read("renewSession", options))).ttl;
  }

  async endSession(session, options) {
    return end(this.#nodes, idOf(session), this.#read("endSession", options));
  }

  async status(options) {
    return call(this.#nodes, { method: "GET", path: "/v1/status" }, this.#read("status", options));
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
