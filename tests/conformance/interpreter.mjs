// Plays scenarios on one surface, and checks the manual's tables against what happened.

import { setTimeout as sleep } from "node:timers/promises";

import { mentions, satisfies, substitute } from "./scenarios.mjs";
import { differences, features } from "./tables.mjs";

/** In milliseconds: the limit for a step, how long a `pending` call is observed, and the pause before a retry. */
const [TIMEOUT, PENDING, RETRY] = [45_000, 300, 50];

/** Steps that act on something that an earlier step opened, and are therefore no features of their own. */
const AUXILIARY = ["next", "release", "dispose", "lost", "sessionOf", "restoreQuorum"];

/** Steps that make a call of the table in a special way. */
const VARIANTS = { updates: "update", updateToNothing: "update", lockWithLateOptions: "lock" };

/** The exit status with which the CLI refuses a feature. */
const USAGE_STATUS = 2;

/** Stands in for the results of steps that were skipped after a refusal. */
const SKIPPED = "skipped";

const within = (time, outcome) => Promise.race([outcome, sleep(time, { pending: true })]);

export class Interpreter {
  #perform;
  #features;
  #differences;
  /** The entries of both tables that a step has checked. */
  #checked = new Set();
  #handles = 0;
  failures = [];
  steps = 0;
  refusals = 0;

  /** `perform` is the surface's adapter, which resolves a call to its outcome. */
  constructor(surface, perform) {
    [this.#perform, this.#features, this.#differences] = [perform, features(surface), differences(surface)];
  }

  /** After the first step that the surface lacks, only the remaining refusals are checked. */
  async play({ steps }) {
    if (steps.some((step) => this.#uses(step).some((call) => this.#features.get(call) === "n/a"))) return;
    const state = { variables: new Map(), opened: new Map() };
    let isRefused = false;
    for (const step of steps) {
      const lacking = this.#uses(step).filter((call) => this.#features.get(call) !== "yes");
      isRefused ||= lacking.length > 0;
      if (lacking.length > 0) await this.#checkRefusal(step, lacking, state);
      else if (!isRefused && !(await this.#check(step, state)) && step.name) break;
    }
    for (const { client, handle } of state.opened.values()) {
      await within(TIMEOUT, this.#perform({ client, method: "close", args: [handle], options: {}, handle }));
    }
  }

  /** Fails for each claim of the tables that no step has checked. */
  checkCoverage() {
    for (const [name, claim] of [...this.#features, ...this.#differences]) {
      if (claim && claim !== "n/a" && !this.#checked.has(name)) this.failures.push(`no step checks "${name}"`);
    }
  }

  /** The entries of the feature table that a step uses. */
  #uses({ method, options, source }) {
    if (!method || AUXILIARY.includes(method)) return [];
    if (method === "loseQuorum") return ["NoQuorum"];
    if (method in VARIANTS) return [VARIANTS[method]];
    const given = Object.keys(options).filter((option) => !option.startsWith("misspelt"));
    const entry = (option) => (this.#features.has(`${method}.${option}`) ? `${method}.${option}` : `.${option}`);
    const calls = [method, ...given.map(entry)];
    const unknown = calls.find((call) => !this.#features.has(call));
    if (unknown) throw new Error(`${source}: surfaces.md does not list ${unknown}`);
    return calls;
  }

  #start({ awaits, client, method, name, ...step }, { variables, opened }) {
    if (awaits) return opened.get(awaits).outcome;
    const [args, options] = substitute([step.args, step.options], (variable) => variables.get(variable) ?? SKIPPED);
    const handle = `handle-${this.#handles++}`;
    const outcome = this.#perform({ client, method, args, options, handle });
    if (name) {
      variables.set(`$${name}`, handle);
      opened.set(name, { client, handle, outcome });
    }
    return outcome;
  }

  async #check(step, state) {
    const unknown = step.exceptions.find(({ difference }) => !this.#differences.has(difference));
    if (unknown) throw new Error(`${step.source}: surfaces.md does not list "${unknown.difference}"`);
    const { expected, difference } = step.exceptions.find((one) => this.#differences.get(one.difference)) ?? step;
    for (const name of [difference, ...this.#uses(step)]) this.#checked.add(name);
    this.steps += 1;
    for (const deadline = performance.now() + TIMEOUT; ; await sleep(RETRY)) {
      const outcome = await within(expected.pending ? PENDING : TIMEOUT, this.#start(step, state));
      if (satisfies(outcome, expected, state.variables)) return true;
      if (!step.eventually || performance.now() > deadline) return this.#fail(step, expected.text, outcome);
    }
  }

  /** A clear refusal names what is missing. An adapter reports the surface's name for a method as `spelling`. */
  async #checkRefusal(step, lacking, state) {
    const outcome = await within(TIMEOUT, this.#start(step, state));
    const { code, status = USAGE_STATUS, isUnknownRoute } = outcome;
    const isRefusal = (["Unsupported", "InvalidArgument"].includes(code) && status === USAGE_STATUS) || isUnknownRoute;
    const named = lacking.filter((call) => {
      const [method, option] = call.split(".");
      return isRefusal && mentions(outcome.message, option ?? outcome.spelling ?? method);
    });
    this.refusals += 1;
    if (named.length === 0) this.#fail(step, `a refusal that names ${lacking.join(" or ")}`, outcome);
    // The options of a missing method are refused with it.
    for (const call of named.includes(step.method) ? lacking : named) this.#checked.add(call);
  }

  #fail({ source }, expected, outcome) {
    this.failures.push(`${source}\n    expected ${expected}\n    received ${JSON.stringify(outcome).slice(0, 400)}`);
    return false;
  }
}
