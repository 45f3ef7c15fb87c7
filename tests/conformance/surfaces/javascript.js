// The adapter for all four JavaScript entry points. Apart from joining, it treats them alike.

import { Inbox } from "./inbox.js";

const MODULES = { paxoskv: "paxoskv.js", "/ws": "ws/paxoskv.js", "/lite": "lite.js", "/http": "http.js" };

/** The values that scenarios write as `{$js: name}`. */
const SAMPLES = {
  abortedSignal: () => AbortSignal.abort(),
  expiringSignal: () => AbortSignal.timeout(200),
  bigint: () => 2n ** 70n,
  bytes: () => Uint8Array.of(0, 255),
  date: () => new Date(86_400_000),
  function: () => () => {},
  huge: () => "x".repeat(40_000_000),
  infinity: () => Infinity,
  longInteger: () => 2n ** 60n + 1n,
  map: () => new Map([["a", 1]]),
  proxy: () => new Proxy({ list: new Proxy([1], {}) }, {}),
  set: () => new Set([1]),
  undefined: () => undefined,
};

const mapValues = (object, change) =>
  Array.isArray(object)
    ? object.map(change)
    : Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value)]));

function fromData(data) {
  if (data === null || typeof data !== "object") return data;
  return data.$js ? SAMPLES[data.$js]() : mapValues(data, fromData);
}

/** Describes what JSON would alter as `{ Type: contents }`. */
function toData(value) {
  const type = Object.prototype.toString.call(value).slice(8, -1);
  if (["Map", "Set", "Uint8Array"].includes(type)) return { [type]: [...value] };
  if (["BigInt", "Date"].includes(type) || value === Infinity) return { [type]: String(value.valueOf()) };
  if (type === "Array") return value.map((item) => (item === undefined ? { Undefined: true } : toData(item)));
  return type === "Object" ? mapValues(value, toData) : value;
}

async function collect(items) {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The steps that are more than a call of the cluster's method of the same name. */
export class Steps {
  cluster;
  opened = new Map();
  sessions = new Map();

  #stream({ handle, options }, open, convert = (item) => item) {
    const inbox = new Inbox();
    const onQuorum = (quorum) => inbox.add(() => ({ quorum }));
    const items = open(options.onQuorum === true ? { ...options, onQuorum } : options);
    const read = async () => {
      for await (const item of items) inbox.add(() => convert(item));
      inbox.add(() => null);
    };
    read().catch((error) => inbox.add(() => Promise.reject(error)));
    this.opened.set(handle, { inbox, close: () => void items.return() });
    return this.next({ args: [handle] });
  }

  #hold(handle, held, release = () => held.release()) {
    if (held) this.opened.set(handle, { held, release, close: release });
    return held?.fencingToken;
  }

  #keep(session) {
    this.sessions.set(session.id, session);
    return session.id;
  }

  watch = (call) => this.#stream(call, (options) => this.cluster.watch(...call.args, options));
  watchPrefix = (call) => this.#stream(call, (options) => this.cluster.watchPrefix(...call.args, options));
  observe = (call) => this.#stream(call, (options) => this.cluster.election(...call.args).observe(options));
  statuses = (call) => this.#stream(call, (options) => this.cluster.statuses(options));
  messages = (call) => {
    const receiver = this.opened.get(call.args[0])?.held ?? this.cluster;
    const echo = async (message) => {
      if (message.data === "request") await message.answer({ echo: message.data });
      return message.data;
    };
    return this.#stream(call, (options) => receiver.messages(options), echo);
  };
  next = async ({ args }) => (await this.opened.get(args[0]).inbox.next())();
  close = ({ args }) => this.opened.get(args[0])?.close();

  update = ({ args, options }) => this.cluster.update(...args, (old = 0) => old + 1, options);
  updateToNothing = ({ args, options }) => this.cluster.update(...args, () => {}, options);
  updates = async ({ args: [key, calls], options }) => {
    // Each write needs a new result of the function.
    let writes = 0;
    const update = () => this.cluster.update(key, (old = 0) => (writes++, old + 1), options);
    await Promise.all(Array.from({ length: calls }, update));
    return { excess: Math.max(0, writes - 2 * calls) };
  };
  keys = ({ args, options }) => collect(this.cluster.keys(...args, options));
  locks = ({ options }) => collect(this.cluster.locks(options));
  session = async () => this.#keep(await this.cluster.session);
  openSession = async ({ options }) => this.#keep(await this.cluster.openSession(options));
  resumeSession = async ({ args, options }) => this.#keep(await this.cluster.resumeSession(...args, options));

  lock = ({ args, options, handle }) =>
    new Promise((granted, refused) => {
      const task = (held) =>
        new Promise((finish) => {
          granted(this.#hold(handle, held, () => (finish(), done)));
          if (!held) finish();
        });
      const done = this.cluster.lock(...args, options, task);
      done.catch(refused);
    });
  lockWithLateOptions = ({ args, options }) => this.cluster.lock(...args, () => {}, options);
  campaign = async ({ args: [name, value], options, handle }) =>
    this.#hold(handle, await this.cluster.election(name).campaign(value, options));
  register = async ({ args, options, handle }) => this.#hold(handle, await this.cluster.register(...args, options));
  leader = ({ args, options }) => this.cluster.election(...args).leader(options);
  callLeader = ({ args: [name, request], options }) => this.cluster.election(name).call(request, options);
  release = ({ args }) => this.opened.get(args[0]).release();
  dispose = ({ args }) => this.opened.get(args[0]).held[Symbol.asyncDispose]();
  sessionOf = ({ args }) => this.opened.get(args[0]).held.session;
  detach = ({ args }) => this.opened.get(args[0]).held.detach();
  lost = async ({ args }) => {
    const { signal } = this.opened.get(args[0]).held;
    if (!signal.aborted) await new Promise((aborted) => signal.addEventListener("abort", aborted));
    throw signal.reason;
  };
}

export async function javascript({ surface, cluster, addresses, grace }, client, bundled) {
  const path = `../../../web/pkg/${MODULES[surface]}`;
  const { connect, join } = bundled ?? (await import(path));
  const links = ["/ws", "/workerd"].includes(surface) ? { ws: `ws://${addresses[client]}`, sessionGrace: grace } : {};
  const steps = new Steps();
  steps.cluster = surface === "/http" ? connect(`http://${addresses[client]}`) : await join(cluster, links);

  // By default one tab takes over all seats, and never lacks a quorum.
  steps.restoreQuorum = steps.takeOneSeat = async () => {
    steps.cluster = await join(`${cluster}-fixed`, { seat: client === "alice" ? 1 : 2 });
  };
  steps.loseQuorum = () => steps.cluster.leave();

  return performer(steps);
}

/** The function that performs a call through `steps`, and describes its outcome. */
export function performer(steps) {
  return async ({ method, ...data }) => {
    const call = fromData(data);
    if (steps.sessions.has(call.options?.session)) call.options.session = steps.sessions.get(call.options.session);
    try {
      const result = steps[method] ? steps[method](call) : steps.cluster[method](...call.args, call.options);
      return { value: toData(await result) };
    } catch (error) {
      const code = error.name === "PaxosError" ? error.code : error.name;
      const spelling = method === "callLeader" ? "call" : method;
      return { code, message: error.message, spelling };
    }
  };
}
