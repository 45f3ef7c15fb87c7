// The globals that the tests' scripts use on a device.

window.calls = new Map();

// For the report of a script that does not end.
window.errors = [];
addEventListener("error", ({ message }) => window.errors.push(message));
addEventListener("unhandledrejection", ({ reason }) => window.errors.push(String(reason)));
console.warn = console.error = (...parts) => window.errors.push(parts.join(" "));

/** Resolves to the first state that is wanted. */
window.until = async (states, isWanted) => {
  for await (const state of states) {
    if (isWanted(state)) return state;
  }
  throw new Error("there are no more states");
};

/** Polls a condition for which there is no event. */
window.eventually = async (holds) => {
  while (!(await holds())) await new Promise((later) => setTimeout(later, 20));
};

/** The locks that `acquire` has been granted, by name. */
window.held = {};

/** Resolves to a lock's fencing token, and keeps the lock. */
window.acquire = (name) =>
  new Promise((granted, refused) => {
    const keep = (lock) => new Promise(() => granted((window.held[name] = lock).fencingToken));
    window.cluster.lock(name, keep).catch(refused);
  });

/** Resolves once this device has a seat and is linked to two other voting seats. */
window.voting = () =>
  window.until(window.cluster.statuses(), ({ seats }) => {
    const count = (wanted) => seats.filter(({ state }) => state === wanted).length;
    return count("self") === 1 && count("connected") === 2;
  });
