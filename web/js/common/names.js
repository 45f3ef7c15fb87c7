// Keys and names in error messages.

/** @type {(name: string, item: any) => unknown} */
function showable(_, item) {
  if (typeof item === "bigint") return String(item);
  return typeof item === "object" && item?.[Symbol.iterator] ? [...item] : item;
}

/**
 * A key or a name as JSON. Like `Quoted` in the core, it also escapes the control characters that JSON allows.
 *
 * @param {unknown} key
 */
export const quoted = (key) =>
  JSON.stringify(key, showable).replace(/\p{Cc}/gu, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);

/** @type {(kind: string, key: unknown) => string} Such as `the lock "a"`. */
export const named = (kind, key) => `the ${kind} ${quoted(key)}`;
