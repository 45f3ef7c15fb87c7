// Presence values as JSON, for the names of Web Locks. Any other value than a JSON scalar is `[class, contents]`.

import { invalid } from "../common/errors.js";
import { tagOf } from "../common/realms.js";

/** The classes that are rebuilt from a list of their items. */
const CONTAINER = /^(Object|Array|Map|Set|(Big)?(Int|Uint|Float)\d+(Clamped)?Array)$/;

/** Deeper values are taken for cycles. */
const MAX_DEPTH = 64;

/** @type {(value: any, check?: (part: unknown) => unknown, depth?: number) => unknown} `check` sees each part first. */
export function pack(value, check, depth = 0) {
  check?.(value);
  const tag = tagOf(value);
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (value === undefined) return [];
  if (tag === "Number" || tag === "BigInt") return [tag, String(value)];
  if (tag === "Date") return [tag, String(value.getTime())];
  if (depth === MAX_DEPTH || !CONTAINER.test(tag)) {
    throw invalid(`value: presence cannot hold a ${depth === MAX_DEPTH ? "cycle" : tag}; use plain data`);
  }
  return [tag, Array.from(tag === "Object" ? Object.entries(value) : value, (item) => pack(item, check, depth + 1))];
}

/** @type {(packed: unknown) => unknown} */
export function unpack(packed) {
  if (!Array.isArray(packed)) return packed;
  const [tag, contents] = packed;
  if (tag === undefined) return undefined;
  if (tag === "Number") return Number(contents);
  if (tag === "BigInt") return BigInt(contents);
  if (tag === "Date") return new Date(Number(contents));
  const items = contents.map(unpack);
  if (tag === "Object") return Object.fromEntries(items);
  return tag !== "Array" && CONTAINER.test(tag) ? new (Reflect.get(globalThis, tag))(items) : items;
}
