// Lets callers detach a handle's methods, as in `const { get } = cluster`. The declarations allow that.

/**
 * Gives an object a bound copy of each method of its classes.
 *
 * @template {object} T
 * @param {T} handle
 * @param {boolean} enumerable Whether spreading the object copies them.
 */
export function bindMethods(handle, enumerable = false) {
  for (let type = Object.getPrototypeOf(handle); Object.getPrototypeOf(type); type = Object.getPrototypeOf(type)) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type))) {
      if (name === "constructor" || typeof value !== "function" || Object.hasOwn(handle, name)) continue;
      Object.defineProperty(handle, name, { value: value.bind(handle), enumerable, writable: true, configurable: true });
    }
  }
  return handle;
}
