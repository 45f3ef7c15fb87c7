// What scripts test with, and what runs them.

import { joinWith } from "../../js/tabs/join.js";
// The test's own WebAssembly, which has the crate's bindings. The runner has loaded it.
import * as wasm from "/wasm-bindgen-test";

export { wasm };
export const join = joinWith(wasm, () => new URL(import.meta.url));

/** How many seconds a script has. All of one test together have the time that `WASM_BINDGEN_TEST_TIMEOUT` says. */
const SECONDS = 100;

/** A name that no other test has. */
export const fresh = (what) => `${what} ${crypto.randomUUID()}`;

/** A text that says all there is to say about a value, its class and the order of its parts included. */
function show(value) {
  if (Object.is(value, -0)) return "-0";
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Date) return `Date(${value.getTime()})`;
  const parts = value[Symbol.iterator] ? value : Object.entries(value);
  return `${value.constructor?.name}(${Array.from(parts, show).join(", ")})`;
}

let checked = new Error("no check was reached");

export function equal(left, right) {
  const [one, other] = [show(left), show(right)];
  checked = new Error(`the last check that was reached compared ${one} with ${other}`);
  if (one !== other) throw new Error(`${one} is not ${other}`);
}

/** Resolves to the error of a promise, or of a function. */
export async function fails(work) {
  let value;
  try {
    value = await (typeof work === "function" ? work() : work);
  } catch (error) {
    return error;
  }
  throw new Error(`should have failed, but came to ${show(value)}`);
}

/** Checks that it fails with a message that has these words. */
export async function failsWith(work, words) {
  const { message } = await fails(work);
  equal(message.includes(words) ? words : message, words);
}

/** Runs a script, and then each function that it exports. */
export function run(name, load) {
  const tests = async () => {
    for (const test of Object.values(await load())) {
      name = test.name;
      await test();
    }
  };
  // A script that hangs says where. The runner would only say that it does.
  const late = new Promise((_, reject) => setTimeout(() => reject(checked), SECONDS * 1000));
  return Promise.race([tests(), late]).catch((error) => Promise.reject(`${name}: ${error}\n${error?.stack}`));
}
