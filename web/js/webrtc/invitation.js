// Finds tickets in links and messages that chat and mail applications have changed. The checksum rejects a wrong guess.

import { invalid } from "../common/errors.js";

/** Limits on the search: characters of the text, and tickets in it. */
const [MAX_TEXT, MAX_TICKETS] = [65_536, 8];

/** @type {Set<string>} The page's addresses at which it has tried to join a room. */
const handled = new Set();

/** @param {string} text Each redirector adds a layer of percent-encoding. */
const unescaped = (text) =>
  text.replace(/%(25)+(?=[\da-f]{2})/gi, "%").replace(/(%[\da-f]{2})+/gi, (run) => {
    return new TextDecoder().decode(Uint8Array.from(run.slice(1).split("%"), (byte) => parseInt(byte, 16)));
  });

/**
 * Returns each prefix with the base64url text after it, which may continue beyond the ticket's end.
 *
 * @type {(text: string) => string[]}
 */
export function ticketsIn(text) {
  // Line wrapping, quoting, Markdown escapes and typographic dashes.
  const joined = unescaped(text.slice(0, MAX_TEXT)).replace(/[\s\p{Cf}>=\\]/gu, "");
  const plain = joined.replaceAll("\u2014", "--").replace(/\p{Pd}/gu, "-");
  const found = [...plain.matchAll(/room(?=(\d+\.[\w-]*))/gi)];
  return found.slice(0, MAX_TICKETS).map(([, rest]) => `room${rest}`);
}

export const noteJoin = () => void handled.add(globalThis.location?.href);

/** A page that looks for its ticket in `location.hash` would give this guest a room of their own. */
export function checkNoMissedInvitation() {
  const { href = "", hash } = globalThis.location ?? {};
  if (hash || handled.has(href) || !/#room\d+\./i.test(unescaped(href))) return;
  throw invalid('this page\'s address is a damaged invitation: replace "%23" with "#", or call join(location.href)');
}
