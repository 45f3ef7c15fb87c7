// Values to CBOR and back: the vectors that `golden.rs` writes from Rust, and what is refused.

import { decode } from "../../js/common/decode.js";
import { encode } from "../../js/common/encode.js";
import { equal, fails, fresh, join } from "./help.js";

const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
const unhex = (text) => Uint8Array.from(text.match(/../g), (pair) => parseInt(pair, 16));

const alone = () => join(fresh("values"), { clusterSize: 1, transport: [], memory: true });

async function vectors(...kinds) {
  const lines = (await (await fetch("/tests/golden/values.tsv")).text()).split("\n").map((line) => line.split("\t"));
  const wanted = lines.filter(([kind]) => kinds.includes(kind));
  equal(wanted.length > 0, true);
  return wanted.map(([kind, cbor, script]) => ({ kind, cbor, script, value: new Function(`return (${script})`)() }));
}

export async function javaScriptWritesWhatRustWritesAndReadsItAgain() {
  for (const { kind, cbor, script, value } of await vectors("value", "lossy", "read")) {
    const read = decode(unhex(cbor));
    if (kind !== "read") equal([script, hex(encode(value))], [script, cbor]);
    if (kind === "lossy") equal([script, hex(encode(read))], [script, cbor]);
    else equal([script, read], [script, value]);
  }
}

/** The node puts a key into its one form. Two keys are the same there exactly where their vectors are. */
export async function aKeyIsTheOneThatRustWrites() {
  const cluster = await alone();
  for (const { cbor, script, value } of await vectors("key")) {
    // A write refuses `undefined` in its key.
    if (script.includes("undefined")) {
      equal([script, hex(encode(value))], [script, cbor]);
      equal([script, (await fails(cluster.put(value, cbor))).code], [script, "InvalidArgument"]);
      continue;
    }
    equal([script, (await cluster.put(value, cbor)).value], [script, cbor]);
    equal([script, (await cluster.get(decode(unhex(cbor))))?.value], [script, cbor]);
  }
  // One key twice, once it is an integer.
  equal((await fails(cluster.put(new Map([[1, 0], [1n, 0]]), 1))).code, "InvalidArgument");
  await cluster.leave();
}

const nested = (depth) => (depth === 0 ? 1 : [nested(depth - 1)]);

export async function whatCannotBePutIsNamedWithThePathToIt() {
  const circle = {};
  circle.self = circle;
  for (const [value, message] of [
    [() => 1, "value: cannot encode a function"],
    [Symbol("s"), "value: cannot encode a symbol"],
    [{ user: { tags: [1, () => 1] } }, "value.user.tags[1]: cannot encode a function"],
    [[new (class Dog {})()], "value[0]: cannot encode an instance of Dog: use a plain object"],
    [new Map([[1, /x/]]), "value.values()[0]: cannot encode an instance of RegExp: use a plain object"],
    [new Map([[Symbol(), 1]]), "value.keys()[0]: cannot encode a symbol"],
    [{ get broken() { throw 1; } }, "value.broken: it cannot be read: unknown error"],
    ["\ud800", "value: cannot encode a string with a lone surrogate"],
    [{ "\udfff": 1 }, "value.\udfff: cannot encode a string with a lone surrogate"],
    [new DataView(new ArrayBuffer(1)), "value: cannot encode a DataView"],
    [circle, "value.self.self.self.self.self.self.self.self…: it contains itself"],
    [nested(64), "value[0][0][0][0][0][0][0][0]…: nested deeper than 64 levels"],
  ]) {
    equal((await fails(() => encode(value))).message, message);
  }
}

export async function theDeepestValueComesBack() {
  const cluster = await alone();
  equal((await cluster.put("deep", nested(63))).value, nested(63));
  await cluster.leave();
}

export async function whatThrowsWhileItIsReadIsRefused() {
  const no = () => {
    throw new Error("no");
  };
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const detached = (view) => (structuredClone(view.buffer ?? view, { transfer: [view.buffer ?? view] }), view);
  for (const unfit of [
    Object.defineProperty([1], 0, { get: no }),
    new Proxy([1], { get: no }),
    new Proxy({}, { ownKeys: no }),
    new Proxy({}, { getPrototypeOf: no }),
    revoked.proxy,
    ...[new Date(), new Map([[1, 2]]), new Set([1]), new Uint8Array(1), new Float64Array(1)].map((real) => new Proxy(real, {})),
    ...[new ArrayBuffer(8), new Uint8Array(8), new Int16Array(8)].map(detached),
    ...[Date, Map, Uint8Array, Float32Array].map(({ prototype }) => Object.create(prototype)),
  ]) {
    equal((await fails(() => encode(unfit))).code, "InvalidArgument");
  }
}

export function theRestOfAnObjectIsLeftAlone() {
  equal(hex(encode({ a: 1, [Symbol("x")]: 2, f: undefined })), "a26161016166f7");
  equal(JSON.stringify(decode(unhex("a1695f5f70726f746f5f5fa0"))), '{"__proto__":{}}');
}
