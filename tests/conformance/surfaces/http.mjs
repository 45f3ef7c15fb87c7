// The adapter for the HTTP API. A method or option that it has no translation for is passed on under its own name.

import { request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { Inbox } from "./inbox.js";

/** The statuses that may accompany each error code. */
const STATUSES = {
  ...{ InvalidArgument: [400, 409], TooLarge: [413], Absent: [404, 412], WriteOnce: [409], Taken: [409] },
  ...{ NoQuorum: [503, 504], Timeout: [503, 504], LeaseEnded: [409] },
};
const DURATIONS = ["timeout", "expiresIn", "until", "ttl", "wait"];

/** Longer than a run, in milliseconds. It stands for "no limit", and spares the adapter renewals. */
const LONG = 600_000;

const snake = (name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const json = (item) => item?.$bare ?? JSON.stringify(item);
const keyPath = (route, key) => `${route}/${encodeURIComponent(json(key))}`;
const absentAs = (value) => (outcome) => (outcome.code === "Absent" ? { value } : outcome);
const pick = (select) => (outcome) => (outcome.code ? outcome : { value: select(outcome.value) });

function parameter([name, value]) {
  if (value === undefined || name === "onQuorum" || value === "exclusive") return [];
  if (name === "mode") return [[value, true]];
  const written = DURATIONS.includes(name) ? `${value}ms` : name === "boundTo" ? json(value) : value;
  return [[name === "expiresIn" ? "until" : snake(name), written]];
}

async function outcomeOf(response) {
  const [{ statusCode: status, headers }, body] = [response, JSON.parse((await text(response)) || "null")];
  if (headers["content-type"] === "application/problem+json") {
    const code = STATUSES[body.code]?.includes(status) ? body.code : `${body.code} with status ${status}`;
    return { code, message: body.detail };
  }
  const hasLost = response.req.hasHeader("if-match") && !(body.won ?? body.erased);
  if (hasLost ? status !== 412 : status >= 300) return { code: "WrongStatus", message: String(status) };
  return { value: body };
}

class Steps {
  #address;
  #opened = new Map();

  constructor(address) {
    this.#address = address;
  }

  #open(method, route, { ifVersion, ...options } = {}, value) {
    const path = `/v1/${route}?${new URLSearchParams(Object.entries(options).flatMap(parameter))}`;
    const headers = {
      ...(value !== undefined && !value?.$bare && { "content-type": "application/json" }),
      ...(ifVersion !== undefined && { "if-match": `"${ifVersion}"` }),
    };
    return new Promise((resolve, reject) => {
      const sent = request(`http://${this.#address}`, { method, path, headers, agent: false }, resolve);
      sent.on("error", reject).end(json(value));
    });
  }

  #ask(...given) {
    return this.#open(...given).then(outcomeOf);
  }

  async #stream(route, options, handle) {
    const [response, inbox] = [await this.#open("GET", route, options), new Inbox()];
    if (response.statusCode !== 200) return outcomeOf(response);
    this.#opened.set(handle, { inbox, close: () => response.destroy() });
    let event = {};
    const read = (line) => {
      if (line !== "") return void (event[line.split(":")[0]] = line.replace(/^\w*: ?/, ""));
      const isWanted = event.event === undefined || (event.event === "quorum" && options.onQuorum);
      if (event.data && isWanted) inbox.add({ value: JSON.parse(event.data) });
      event = {};
    };
    createInterface({ input: response })
      .on("line", read)
      .on("error", ({ code, message }) => inbox.add({ code, message }));
    return inbox.next();
  }

  async #acquire(kind, { args: [name, value], options: { ifAvailable, timeout = LONG, ...options }, handle }) {
    // A path cannot hold an empty name.
    const [route, named] = name ? [`${kind}/${encodeURIComponent(name)}`] : [`${kind}/-`, { name }];
    const limits = { wait: ifAvailable ? 0 : timeout, ttl: options.session ? undefined : LONG };
    const outcome = await this.#ask("POST", route, { ...named, ...limits, ...options }, value);
    if (outcome.code) return ifAvailable && outcome.code === "Taken" ? { value: null } : outcome;
    const { session, token } = outcome.value;
    this.#opened.set(handle, { session, close: () => this.#ask("DELETE", route, { ...named, session, token }) });
    return { value: token };
  }

  async unknown({ method }) {
    const outcome = await this.#ask("POST", snake(method));
    return { ...outcome, isUnknownRoute: outcome.code === "Absent" };
  }

  put = ({ args: [key, value], options }) => this.#ask("PUT", keyPath("kv", key), options, value);
  set = ({ args, options }) => this.put({ args, options: { ...options, set: true } });
  swap = ({ args: [key, ifVersion, value], options }) =>
    this.put({ args: [key, value], options: { ...options, ifVersion } }).then(absentAs(null));
  get = async ({ args, options: { wait, timeout, showExpiry, ...options } }) => {
    const limit = { timeout, wait: wait ? (timeout ?? LONG) : undefined };
    const response = await this.#open("GET", keyPath("kv", args[0]), { ...options, ...limit });
    const { "paxoskv-expires-at": at, "paxoskv-ttl-ms": ttl } = showExpiry ? response.headers : {};
    const expiry = { ...(at && { expires_at: at }), ...(ttl && { ttl_ms: Number(ttl) }) };
    return outcomeOf(response).then(pick((entry) => ({ ...entry, ...expiry }))).then(absentAs(null));
  };
  erasePrefix = ({ args: [prefix], options }) => this.#ask("DELETE", "keys", { prefix, ...options });
  erase = ({ args, options }) =>
    this.#ask("DELETE", keyPath("kv", args[0]), options).then(pick(({ erased }) => erased)).then(absentAs(false));
  keys = ({ args: [prefix], options }) =>
    this.#ask("GET", "keys", { prefix, ...options }).then(pick(({ keys }) => keys));
  status = ({ options }) => this.#ask("GET", "status", options);

  watch = ({ args, options, handle }) => this.#stream(keyPath("watch", args[0]), options, handle);
  watchPrefix = ({ args: [prefix], options, handle }) => this.#stream("watch", { prefix, ...options }, handle);
  next = ({ args }) => this.#opened.get(args[0]).inbox.next();

  openSession = ({ options: { timeout, ...options } }) =>
    this.#ask("POST", "sessions", { ttl: LONG, wait: timeout, ...options }).then(pick(({ session }) => session));
  renewSession = ({ args, options }) => this.#ask("PUT", `sessions/${args[0]}`, options).then(pick((of) => of.ttl_ms));
  endSession = ({ args, options }) => this.#ask("DELETE", `sessions/${args[0]}`, options);

  lock = (call) => this.#acquire("locks", call);
  campaign = (call) => this.#acquire("elections", call);
  leader = ({ args, options }) =>
    this.#ask("GET", `elections/${encodeURIComponent(args[0])}`, options).then(absentAs(null));
  locks = ({ options }) => {
    const listed = ({ name, value, token, session }) => ({ key: name, value, generation: token, owner: session });
    return this.#ask("GET", "locks", options).then(pick(({ locks }) => locks.map(listed)));
  };
  close = ({ args }) => this.#opened.get(args[0])?.close();
  release = this.close;
  sessionOf = ({ args }) => ({ value: this.#opened.get(args[0]).session });
  detach = this.sessionOf;
  lost = async ({ args }) => {
    for (; ; await sleep(100)) {
      const outcome = await this.renewSession({ args: [this.#opened.get(args[0]).session] });
      if (outcome.code) return outcome;
    }
  };
}

export function http({ addresses }, client) {
  const steps = new Steps(addresses[client]);
  const perform = async (call) => (steps[call.method] ? steps[call.method](call) : steps.unknown(call));
  return (call) => perform(call).catch(({ name, message }) => ({ code: name, message }));
}
