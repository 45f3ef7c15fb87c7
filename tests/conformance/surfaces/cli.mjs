// The adapter for the CLI. A method or option that it has no translation for is passed on under its own name.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

import { Inbox } from "./inbox.js";

/** The exit statuses that may accompany each error code. */
const STATUSES = {
  ...{ InvalidArgument: [1, 2], TooLarge: [2], Absent: [3], Conflict: [6] },
  ...{ NoQuorum: [4], Timeout: [4], LeaseEnded: [5] },
};
const COMMANDS = { createBucket: ["bucket", "create"], dropBucket: ["bucket", "drop"], watchPrefix: ["watch"] };
const DURATIONS = ["timeout", "expiresIn", "until", "ttl"];

const kebab = (name) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
const json = (item) => item?.$bare ?? JSON.stringify(item);

function flag(method, name, value) {
  if (value === false || name === "onQuorum" || value === "exclusive") return [];
  if (name === "mode") return [`--${value}`];
  if (name === "ifAvailable") return ["--timeout=0"];
  const renamed = { expiresIn: "until", session: method === "lock" ? "session" : "bound-to-session" };
  const text = DURATIONS.includes(name) ? `${value}ms` : name === "boundTo" ? json(value) : value;
  return [`--${renamed[name] ?? kebab(name)}${value === true ? "" : `=${text}`}`];
}

const children = new Set();
process.on("exit", () => children.forEach((child) => child.kill("SIGKILL")));

function failure(status, lines) {
  if (!lines.at(-1)?.startsWith("{")) return { code: "NotJson", message: `status ${status}: ${lines.join("\n")}` };
  const { code, error: message } = JSON.parse(lines.at(-1));
  return { code: (STATUSES[code] ?? [1]).includes(status) ? code : `${code} with status ${status}`, message, status };
}

class Steps {
  #setup;
  #address;
  #opened = new Map();

  constructor(setup, client) {
    [this.#setup, this.#address] = [setup, setup.addresses[client]];
  }

  /** `ended` resolves to the command's error, or to `{}`. */
  #start({ method, options }, words) {
    const flags = Object.entries(options).flatMap(([name, value]) => flag(method, name, value));
    const all = [...(COMMANDS[method] ?? [kebab(method)]), "--json", `--at=${this.#address}`, ...flags, ...words];
    const child = spawn(this.#setup.program, all, { env: { PATH: process.env.PATH } });
    children.add(child);
    // A command that refuses its arguments does not read its input.
    child.stdin.on("error", () => {});
    const [out, err] = [child.stdout, child.stderr].map((input) => createInterface({ input }));
    const errors = [];
    err.on("line", (line) => errors.push(line));
    const ended = once(child, "close").then(([status]) => (status === 0 ? {} : failure(status, errors)));
    return { child, out, err, ended };
  }

  /** A vacant key and a lost swap have both a result and an exit status, which must agree. */
  async run(call, words = call.args.map(String), pick = ([first]) => first, input = "") {
    const [{ child, out, ended }, lines] = [this.#start(call, words), []];
    child.stdin.end(input);
    out.on("line", (line) => lines.push(JSON.parse(line)));
    const error = await ended;
    if (error.code && !(["Absent", "Conflict"].includes(error.code) && lines.length > 0)) return error;
    const value = pick(lines);
    const isNegative = value === null || value === false || (call.method === "swap" && !value.won);
    return isNegative === Boolean(error.code) ? { value } : { code: "WrongStatus", message: json([value, error]) };
  }

  /** A single word is an argument, as users type it. Any other value is JSON on standard input. */
  #write(call, ...words) {
    const [key, value] = [json(call.args[0]), call.args.at(-1)];
    if (value?.$bare) return this.run(call, [...words, "--", key, value.$bare]);
    const isWord = typeof value === "string" && /^[\w.@]{1,100}$/.test(value);
    if (isWord) return this.run(call, [...words, "--text", "--", key, value]);
    return this.run(call, [...words, "--", key, "-"], undefined, json(value));
  }

  #stream(call, words) {
    const [{ child, out, err, ended }, inbox] = [this.#start(call, words), new Inbox()];
    out.on("line", (line) => inbox.add({ value: JSON.parse(line) }));
    err.on("line", (line) => {
      if (call.options.onQuorum && line.startsWith('{"quorum"')) inbox.add({ value: JSON.parse(line) });
    });
    ended.then((error) => inbox.add(error));
    this.#opened.set(call.handle, { child, ended, inbox });
    return inbox.next();
  }

  put = (call) => this.#write(call);
  set = this.put;
  swap = (call) => this.#write(call, `--if-version=${call.args[1]}`);
  update = (call) => this.run(call, [json(call.args[0]), "--default=0", "--", "sh", "-c", "echo $(($(cat) + 1))"]);
  get = (call) => this.run(call, ["--", json(call.args[0])]);
  erase = (call) => this.run(call, ["--", json(call.args[0])], ([{ erased }]) => erased);
  erasePrefix = (call) => this.run({ ...call, method: "erase" }, [`--prefix=${call.args[0]}`]);
  owner = (call) => this.run(call, ["--", json(call.args[0])], ([owner]) => owner && owner.session);
  keys = (call) => this.run(call, call.args, (lines) => lines);
  createBucket = (call) => this.run(call, call.args, ([{ bucket }]) => bucket);
  dropBucket = (call) => this.run(call, call.args, ([{ dropped }]) => dropped);
  locks = (call) =>
    this.run(call, [], (lines) =>
      lines.map(({ lock, value, token, session }) => ({ key: lock, value, generation: token, owner: session })),
    );

  watch = (call) => this.#stream(call, ["--", json(call.args[0])]);
  watchPrefix = (call) => this.#stream(call, [`--prefix=${call.args[0]}`]);
  next = ({ args }) => this.#opened.get(args[0]).inbox.next();

  lock = async (call) => {
    const grace = "ttl" in call.options ? [] : [`--session-grace=${this.#setup.grace}ms`];
    const command = ["sh", "-c", "echo $PAXOSKV_FENCING_TOKEN; exec cat"];
    const { child, out, ended } = this.#start(call, [...grace, call.args[0], "--", ...command]);
    this.#opened.set(call.handle, { child, ended, name: call.args[0] });
    const outcome = await Promise.race([once(out, "line").then(([token]) => ({ value: Number(token) })), ended]);
    return call.options.ifAvailable && outcome.code === "Timeout" ? { value: null } : outcome;
  };
  release = ({ args }) => {
    this.#opened.get(args[0]).child.stdin.end();
    return this.lost({ args });
  };
  lost = ({ args }) => this.#opened.get(args[0]).ended;
  sessionOf = async ({ args }) => {
    const { value } = await this.locks({ method: "locks", options: {} });
    return { value: value?.find(({ key }) => key === this.#opened.get(args[0]).name)?.owner };
  };
  close = ({ args }) => {
    const opened = this.#opened.get(args[0]);
    opened?.child.kill();
    return opened?.ended;
  };
}

export function cli(setup, client) {
  const steps = new Steps(setup, client);
  return async (call) => (steps[call.method] ? steps[call.method](call) : steps.run(call));
}
