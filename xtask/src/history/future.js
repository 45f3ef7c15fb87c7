// Makes a tab appear to speak later protocol versions than it does, and other tabs earlier ones.

/** At least the number of versions that a release speaks. CBOR keeps a version in one byte up to 23. */
const AHEAD = 3;

/**
 * A frame that starts with a Hello is the CBOR of `[[0, [oldest, newest, …]], …]`, whose outer length takes five
 * bytes.
 *
 * @param {unknown} message
 * @param {number} by
 */
function shift(message, by) {
  const isHello = message instanceof Uint8Array && message[5] === 0x82 && message[6] === 0;
  return isHello ? message.map((byte, at) => (at === 8 || at === 9 ? byte + by : byte)) : message;
}

/** @param {unknown} message */
export const outgoing = (message) => shift(message, AHEAD);

/** @param {unknown} message */
export const incoming = (message) => shift(message, -AHEAD);
