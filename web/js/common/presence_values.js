// Presence values as JSON, for the names of Web Locks. Any other value than a JSON scalar is `[class, contents]`.

import { invalid } from "./errors.js";
import { tagOf } from "./realms.js";

/** The classes that are rebuilt from a list of their items. */
const COLLECTION = /^(Map|Set|(Big)?(Int|Uint|Float)\d+(Clamped)?Array)$/;

/** Deeper values are taken for cycles. */
const MAX_DEPTH = 64;

/** @type {(value: any, depth?: number) => unknown} */
export function pack(value, depth = 0) {
  const tag = tagOf(value);
  /** @param {Iterable<unknown>} items */
  const packAll = (items) => [tag, Array.from(items, (item) => pack(item, depth + 1))];
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (value === undefined) return [];
  if (tag === "Number" || tag === "BigInt") return [tag, String(value)];
  if (tag === "Date") return [tag, String(value.getTime())];
  if (depth < MAX_DEPTH && tag === "Object") return packAll(Object.entries(value));
  if (depth < MAX_DEPTH && (tag === "Array" || COLLECTION.test(tag))) return packAll(value);
  throw invalid(`value: presence cannot hold ${depth < MAX_DEPTH ? `a ${tag}` : "a cycle"}; use plain data`);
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
  return COLLECTION.test(tag) ? new (Reflect.get(globalThis, tag))(items) : items;
}
