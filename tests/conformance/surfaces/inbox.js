/** The items of a stream, which an adapter adds as they arrive and `next` steps take in order. */
export class Inbox {
  #items = [];
  #readers = [];

  add(item) {
    if (this.#readers.length > 0) this.#readers.shift()(item);
    else this.#items.push(item);
  }

  async next() {
    return this.#items.shift() ?? new Promise((resolve) => this.#readers.push(resolve));
  }
}
