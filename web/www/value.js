// Values as people type and read them.

/** JSON where it is JSON, else text, as on the command line. */
export function parse(text) {
  try {
    const value = JSON.parse(text, exact);
    return { value, kind: kindOf(value) };
  } catch {
    return { value: text, kind: "text" };
  }
}

/** A whole number that is too long for a `number` becomes a BigInt, where the browser says what was written. */
function exact(_key, value, context) {
  const isLong = Number.isInteger(value) && !Number.isSafeInteger(value);
  return isLong && /^-?\d+$/.test(context?.source) ? BigInt(context.source) : value;
}

function kindOf(value) {
  if (value === null) return "JSON null";
  if (Array.isArray(value)) return "JSON array";
  if (typeof value === "bigint") return "JSON number";
  return `JSON ${typeof value}`;
}

/** A value as text. A string at the top is shown bare, where that cannot be misread or overlooked. */
export function show(value, most = 300) {
  const isPlain = typeof value === "string" && value.trim() !== "" && parse(value).kind === "text";
  const text = isPlain ? value : literal(value, 0);
  return text.length > most ? `${text.slice(0, most)}…` : text;
}

/** `G` for a write-once or vacant key, and `G.R` for a mutable one. */
export const version = ({ generation, revision }) => `${generation}${revision === undefined ? "" : `.${revision}`}`;

export const versionLabel = ({ revision }) => (revision === undefined ? "generation" : "version");

/** A text that is different for different keys. */
export const identity = (key) => literal(key, 0, true);

function literal(value, depth, isWhole = false) {
  if (depth > 6 && !isWhole) return "…";
  const inner = (item) => literal(item, depth + 1, isWhole);
  const list = (items, map) => Array.from(items, map).join(", ");
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "bigint":
      return `${value}n`;
    case "object":
      break;
    default:
      return Object.is(value, -0) ? "-0" : String(value);
  }
  if (value === null) return "null";
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? "no date" : value.toISOString();
  if (value instanceof Map) return `Map {${list(value, ([k, v]) => `${inner(k)} → ${inner(v)}`)}}`;
  if (value instanceof Set) return `Set {${list(value, inner)}}`;
  if (value instanceof ArrayBuffer) return bytes(new Uint8Array(value), isWhole);
  if (value instanceof Uint8Array) return bytes(value, isWhole);
  if (ArrayBuffer.isView(value)) return `${value.constructor.name} [${list(value, inner)}]`;
  if (Array.isArray(value)) return `[${list(value, inner)}]`;
  return `{${list(Object.entries(value), ([k, v]) => `${JSON.stringify(k)}: ${inner(v)}`)}}`;
}

function bytes(value, isWhole) {
  const most = isWhole ? value.length : 32;
  const shown = Array.from(value.subarray(0, most), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return `h'${shown}${value.length > most ? "…" : ""}' (${value.length} bytes)`;
}
