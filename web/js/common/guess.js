// The first try of an `update` starts from a seat's own entry, which saves a read. If that is outdated, the swap loses.

/** @typedef {import("../types/cluster.js").Found} Found */
/** @typedef {() => Promise<Found | undefined>} Read */

/** Stands for the result of a function that has failed on an outdated entry. */
class Outdated {
  /** @param {Found | undefined} current */
  constructor(current) {
    this.current = current;
  }
}

/** The errors with which a swap refuses a value, before it has any effect. */
const REFUSALS = ["InvalidArgument", "TooLarge"];

export class Guess {
  /** @type {Read} */
  #read;
  /** @type {Found | undefined} Until its swap is over. */
  #found;

  /** @param {Read} read */
  constructor(read) {
    this.#read = read;
  }

  /** @param {Found | undefined} found The entry that the next try starts from, which can be outdated. */
  from(found) {
    return (this.#found = found);
  }

  /** @type {(change: (value: unknown) => unknown, value: unknown) => Promise<unknown>} */
  async apply(change, value) {
    try {
      return await change(value);
    } catch (error) {
      return this.#refuse(error);
    }
  }

  /**
   * Swaps in what `apply` has returned. After a failure on an outdated entry, it resolves to the current one, as a swap
   * does that has lost.
   *
   * @type {(value: unknown, write: () => Promise<any>) => Promise<any>}
   */
  async swap(value, write) {
    try {
      return value instanceof Outdated ? value.current : await write();
    } catch (error) {
      const { code, outcomeUnknown } = Object(error);
      // Over HTTP, a node can refuse the retry of a swap that has won at another.
      if (outcomeUnknown || !REFUSALS.includes(code)) throw error;
      return (await this.#refuse(error)).current;
    } finally {
      this.#found = undefined;
    }
  }

  /** @type {(error: unknown) => Promise<Outdated>} An error counts only if it is about the key's current value. */
  async #refuse(error) {
    const guessed = this.#found;
    const current = guessed && (await this.#read());
    if (current?.generation === guessed?.generation && current?.revision === guessed?.revision) throw error;
    return new Outdated(current);
  }
}
