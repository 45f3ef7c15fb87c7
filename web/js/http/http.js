// The module "paxoskv/http": a client for the nodes' HTTP API. It does not join the cluster and needs no WebAssembly.

import { DISPOSE } from "../common/dispose.js";
import { PaxosError } from "../common/errors.js";
import { refuseOptions } from "../common/ignored.js";
import { call } from "./call.js";
import { readExpiry } from "./key_expiry.js";
import { erase, erasePrefix, get, put, swap, update } from "./keys.js";
import { keys } from "./listing.js";
import { election, lock } from "./locks.js";
import { Nodes } from "./nodes.js";
import { lacking, readOptions, readText, unsupported } from "./options.js";
import { checked, invalid } from "./request.js";
import { end, idOf, open, renew, resume } from "./session.js";
import { SharedSocket } from "./socket.js";
import { Watch } from "./watch.js";

export { PaxosError };

export function connect(address, options) {
  const addresses = [address].flat();
  // Errors quote the address, and applications log them.
  if (addresses.some((one) => /pass1\.[\w-]+\.[\w-]{43}|^[^/]*\/\/[^/]*@/.test(String(one)))) {
    throw invalid("an address must not contain a pass or a password: give the pass as options.pass");
  }
  if (addresses.length > 0 && addresses.every((one) => typeof one === "string")) return new Client(addresses, options);
  throw invalid("expected a node's address, like http://127.0.0.1:7401, or a list of addresses");
}

class Client {
  #nodes;
  #socket;

  constructor(addresses, options) {
    this.#nodes = new Nodes(addresses, readOptions("connect", options));
    this.#socket = new SharedSocket(this.#nodes);
  }

  #read(method, options) {
    return readOptions(method, options, this.#nodes.defaultTimeout);
  }

  get session() {
    throw unsupported("cluster.session", "use openSession");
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
    return erasePrefix(this.#nodes, readText(prefix, "prefix"), this.#read("erasePrefix", options));
  }

  keys(prefix, options) {
    return keys(this.#nodes, readText(prefix ?? "", "prefix"), this.#read("keys", options));
  }

  watch(key, options) {
    const subject = { key: this.#nodes.codec.key(key) };
    return new Watch(this.#nodes, this.#socket, subject, this.#read("watch", options)).states;
  }

  watchPrefix(prefix, options) {
    const subject = { prefix: readText(prefix ?? "", "prefix") };
    return new Watch(this.#nodes, this.#socket, subject, this.#read("watchPrefix", options)).states;
  }

  async lock(name, options, task) {
    if (typeof options === "function") checked(() => refuseOptions(task, "lock takes its options before the callback"));
    if (typeof options === "function") [options, task] = [{}, options];
    return lock(this.#nodes, name, this.#read("lock", options), task);
  }

  election(name, options) {
    checked(() => refuseOptions(options, "election takes no options; pass them to campaign"));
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
