// The first try of an `update` starts from a seat's own entry, which saves a read. If that is outdated, the swap loses.

/** @typedef {import("../types/cluster.js").Found} Found */
/** @typedef {() => Promise<Found | undefined>} Read */

/** The update has failed on an outdated entry. */
const OUTDATED = Symbol();

/** The errors with which a swap refuses a value, before it has any effect. */
const REFUSALS = ["InvalidArgument", "TooLarge"];

export class Guess {
  /** @type {Read | undefined} Until it has been used. */
  #ask;
  #read;
  /** @type {Found | undefined} Until its swap is over. */
  #found;

  /**
   * @param {Read} ask Resolves to the guess, if there is one.
   * @param {Read} read
   */
  constructor(ask, read) {
    [this.#ask, this.#read] = [ask, read];
  }

  async entry() {
    const ask = this.#ask;
    this.#ask = undefined;
    return (this.#found = await ask?.()) ?? this.#read();
  }

  /** @type {(change: (value: unknown) => unknown, value: unknown) => Promise<unknown>} */
  async apply(change, value) {
    try {
      return await change(value);
    } catch (error) {
      return this.#refuse(error);
    }
  }

  /** @type {<T>(write: () => Promise<T>) => Promise<T>} */
  async swap(write) {
    try {
      return await write();
    } catch (error) {
      if (!REFUSALS.includes(Object(error).code)) throw error;
      return await this.#refuse(error);
    } finally {
      this.#found = undefined;
    }
  }

  /** @type {(error: unknown) => Promise<never>} An error counts only if it is about the key's current value. */
  async #refuse(error) {
    const guessed = this.#found;
    const current = guessed && (await this.#read());
    throw current?.generation === guessed?.generation && current?.revision === guessed?.revision ? error : OUTDATED;
  }

  /** @type {<T>(update: () => Promise<T>) => Promise<T>} */
  run(update) {
    return update().catch((error) => (error === OUTDATED ? update() : Promise.reject(error)));
  }
}
