// Errors.

export class PaxosError extends Error {
  constructor(code, message, cause) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = "PaxosError";
    this.code = code;
  }
}

export const invalid = (message) => new PaxosError("InvalidArgument", message);

export const refused = (why, cause) => new PaxosError("Refused", `refused: ${why}`, cause);

export const closed = (message = "this node has left the cluster") => new PaxosError("Closed", message);

/** The name and the message of whatever was thrown. */
export function describe(thrown) {
  const { name, message } = Object(thrown);
  return [typeof name === "string" ? name : "unknown error", message].filter(Boolean).join(": ");
}

/** The message of whatever was thrown, even if reading it throws. */
export function messageOf(thrown) {
  try {
    return String(thrown?.message || thrown);
  } catch {
    return "unknown error";
  }
}

/** For a promise whose outcome is of no use to anybody. */
export function ignore() {}

/** Says that an API for tabs is missing. A server runtime is pointed to its own entry. */
export function lacks(what) {
  const advice = globalThis["process"]?.versions?.node ? '; outside browsers, import "paxoskv/node"' : "";
  return `this browser has no ${what}${advice}`;
}

/** Reports an error of the application's callback as the browser does for an event listener. */
export const throwUncaught = (error) =>
  queueMicrotask(() => {
    throw error;
  });

/** Why a member leaves when the site's data is gone. */
export const dataCleared = (message) => Object.assign(new PaxosError("Storage", message), { dataCleared: true });

/** The private method of a message that tells its sender that no answer will come. */
export const REFUSE = Symbol.for("paxoskv.refuse");
