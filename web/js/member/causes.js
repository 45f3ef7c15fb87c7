// Names the seats whose disk, memory or settings cause an error.

import { settle } from "./calls.js";

/** @param {any} error */
export const isAboutLimit = (error) => ["StoreFull", "TooLarge"].includes(error?.code);

/**
 * Extends an error's message. If the node cannot answer, the error stays as it is.
 *
 * @param {{ explain(code: string, message: string): unknown }} core
 * @param {Error & { code: string }} error
 */
export async function addCause(core, error) {
  const { code, message } = error;
  error.message = await settle(() => core.explain(code, message)).catch(() => message);
  // Node prints the stack, which has its own copy of the message.
  if (error.stack) error.stack = error.stack.replace(message, () => error.message);
}
