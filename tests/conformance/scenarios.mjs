// Parses the scenario files, and compares outcomes with their expectations. README.md describes the format.

import { readFileSync, readdirSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";

import { SURFACES } from "./tables.mjs";

const DIRECTORY = new URL("scenarios/", import.meta.url);
const CALL = /^(?:(?<name>\w+) = )?(?<client>alice|bob|cluster)\.(?<method>\w+)\((?<args>.*?)\)(?<rest> [-~]> .*)?$/;
const AWAIT = /^await (?<awaits>\w+)(?<rest> -> .*)$/;
const EXCEPTION = /^ {2}\[(?<difference>[^\]]+)\](?<rest> -> .*)$/;
const TOKEN = /"(?:[^"\\]|\\.)*"|([$\w]+):|(>?\$\w+|\b_\b)|(\.\.\.)/g;

/** How many arguments precede the options, if not one. */
const ARITY = {
  ...{ session: 0, openSession: 0, locks: 0, query: 0, status: 0, statuses: 0, releases: 0 },
  ...{ put: 2, set: 2, swap: 3, updates: 2, campaign: 2, register: 2, barrier: 2, send: 2, call: 2, callLeader: 2 },
};

/** Parses JSON with bare member names and placeholders. */
function parseValue(text) {
  const json = text.replace(TOKEN, (string, member, placeholder, more) => {
    if (member) return `"${member}":`;
    if (more) return '"$more": true';
    return placeholder ? `{"$var": "${placeholder}"}` : string;
  });
  return JSON.parse(json, (_, value) => (value?.$text ? "x".repeat(value.$text) : value));
}

function parseExpectation(rest = " -> null") {
  const text = rest.slice(4);
  if (text === "pending") return { text, pending: true };
  if (!text.startsWith("!")) return { text, value: parseValue(text) };
  const [code, ...words] = text.slice(1).split(" ");
  return { text, code, words };
}

function parseStep(line) {
  const { args = "", rest, ...step } = (CALL.exec(line) ?? AWAIT.exec(line)).groups;
  const [all, arity] = [parseValue(`[${args}]`), ARITY[step.method] ?? 1];
  const [expected, eventually] = [parseExpectation(rest), rest?.startsWith(" ~>")];
  return { ...step, args: all.slice(0, arity), options: all[arity] ?? {}, expected, eventually, exceptions: [] };
}

export function readScenarios() {
  const scenarios = [];
  for (const file of readdirSync(DIRECTORY).sort()) {
    const lines = readFileSync(new URL(file, DIRECTORY), "utf8").split("\n");
    for (const [index, line] of lines.entries()) {
      const [scenario, source] = [scenarios.at(-1), `${file}:${index + 1}: ${line}`];
      if (line === "" || line.startsWith("//")) continue;
      try {
        if (line.startsWith("# ")) {
          scenarios.push({ title: `${file}: ${line.slice(2)}`, surfaces: SURFACES, steps: [] });
        } else if (line.startsWith("only ")) {
          scenario.surfaces = line.slice(5).replace("JavaScript", SURFACES.slice(3).join(", ")).split(", ");
          if (!scenario.surfaces.every((surface) => SURFACES.includes(surface))) throw new Error("unknown surface");
        } else if (line.startsWith(" ")) {
          const { difference, rest } = EXCEPTION.exec(line).groups;
          scenario.steps.at(-1).exceptions.push({ difference, expected: parseExpectation(rest) });
        } else {
          scenario.steps.push({ ...parseStep(line), source });
        }
      } catch (cause) {
        throw new Error(`cannot parse ${source}`, { cause });
      }
    }
  }
  return scenarios;
}

/** Replaces each variable and relative moment by its value. */
export function substitute(given, lookUp) {
  return JSON.parse(JSON.stringify(given), (_, value) => {
    if (value?.$in) return Date.now() + value.$in;
    return value?.$var ? lookUp(value.$var) : value;
  });
}

/** Whether a value matches a pattern. A variable without a value is bound in `variables`. */
function matches(pattern, value, variables) {
  const name = pattern?.$var;
  if (name) {
    if (name.startsWith(">")) return typeof value === "number" && value > variables.get(name.slice(1));
    if (variables.has(name)) return isDeepStrictEqual(variables.get(name), value);
    if (name !== "_") variables.set(name, value);
    return value !== null && value !== undefined;
  }
  if (![pattern, value].every((one) => one && typeof one === "object")) return pattern === value;
  if (pattern.$has) return Array.isArray(value) && value.some((item) => matches(pattern.$has, item, variables));
  const { $more, ...members } = pattern;
  return (
    Array.isArray(pattern) === Array.isArray(value) &&
    ($more || Object.keys(value).length === Object.keys(members).length) &&
    Object.entries(members).every(([member, inner]) => matches(inner, value[member], variables))
  );
}

/** Whether a message contains a name, in the spelling of any surface. */
export function mentions(message, name) {
  const letters = (text) => text.toLowerCase().replace(/[-_]/g, "");
  return letters(message).includes(letters(name));
}

/** A message can quote a user's text, so control characters in it could forge log lines. */
const isPrintable = (message = "") => /^\P{Cc}+$/u.test(message);

/** An outcome is `{ value }`, `{ code, message }` or `{ pending }`. */
export function satisfies(outcome, { pending, code, words, value }, variables) {
  if (pending || outcome.pending) return pending === outcome.pending;
  if (code || outcome.code) {
    const { message } = outcome;
    return code === outcome.code && isPrintable(message) && words.every((word) => mentions(message, word));
  }
  const bound = new Map(variables);
  if (!matches(value, outcome.value ?? null, bound)) return false;
  for (const entry of bound) variables.set(...entry);
  return true;
}
