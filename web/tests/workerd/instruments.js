// Replaces globals of the runtime, to observe the package or to imitate Cloudflare's service.

/** Weak references to the memories of all WebAssembly instances. */
const memories = [];

WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
  construct(Instance, args) {
    const instance = new Instance(...args);
    if (globalThis.WeakRef) memories.push(new WeakRef(instance.exports.memory));
    return instance;
  },
});

/** The sizes of the memories that have not been collected, in bytes. */
export const memorySizes = () => memories.flatMap((memory) => memory.deref()?.buffer.byteLength ?? []);

/** The most stack that an instance has written to, in bytes. It grows down from 256 KiB to address 0. */
export function stackUsed() {
  const buffers = memories.flatMap((memory) => memory.deref()?.buffer ?? []);
  return (256 << 10) - Math.min(...buffers.map((buffer) => new Uint8Array(buffer).findIndex(Boolean)));
}

/** The name and location hint of each stub that the package has asked for. */
export const stubs = [];
/** By an object's name, the properties of the error with which the package's calls to it fail. */
export const faults = new Map();

/** workerd ignores location hints, and never reports an object as overloaded. */
export const watched = (objects) => ({
  idFromName: (name) => objects.idFromName(name),
  get(id, options) {
    stubs.push([id.name, options?.locationHint]);
    const fault = faults.get(id.name);
    return fault ? { linkToken: () => Promise.reject(Object.assign(new Error(), fault)) } : objects.get(id, options);
  },
});

export const realNow = Date.now;
let frozen;

/** Counts as I/O. From the first call, the clocks advance only at requests, socket events and timers. */
export function tick() {
  if (frozen === undefined) freeze();
  frozen = Math.max(frozen ?? 0, realNow());
}

function freeze() {
  Date.now = () => frozen;
  Object.defineProperty(performance, "now", { value: Date.now });
  const { setTimeout } = globalThis;
  // A timer sees the time for which it was set, however late it runs.
  globalThis.setTimeout = (call, delay = 0) => {
    const due = frozen + delay;
    return setTimeout(() => ((frozen = Math.max(frozen, due)), call()), due - realNow());
  };
  // The package adds a close listener to each of its sockets.
  const { addEventListener } = WebSocket.prototype;
  WebSocket.prototype.addEventListener = function (...args) {
    for (const event of ["open", "message", "close"]) addEventListener.call(this, event, tick);
    addEventListener.apply(this, args);
  };
}
