// The option `link` of `useRoom`: the page's address is the invitation.

/** Marks an invitation in the query, so that one whose fragment was cut off fails instead of creating a room. */
const MARK = "invited";

/** A link whose `#` was escaped has its ticket in the query, right after the mark. */
const MARKED = new RegExp(`([?&]${MARK})(=?%[^&]*|=)?(?=&|$)`);

/** The page's address if it is an invitation, or else an empty string. */
export const readLink = () => (location.hash || MARKED.test(location.search) ? location.href : "");

/** @type {Set<{ ticket: string, path: string }>} The rooms of mounted components, with the path of their address. */
const open = new Set();

/** @param {string} ticket Returns the function that ends this. */
export function keepLink(ticket) {
  const link = { ticket, path: location.pathname };
  open.add(link);
  return () => void open.delete(link);
}

/**
 * Like `readLink`, but a router that drops the fragment does not take the page out of its room.
 *
 * @param {string | undefined} own The ticket of the component's room. Others count only while the path is the same.
 */
export function wantedLink(own) {
  const kept = own ?? [...open].find(({ path }) => path === location.pathname)?.ticket;
  return (!location.hash && kept) || readLink();
}

/** @param {string} ticket */
export function writeLink(ticket) {
  const url = new URL(location.href);
  if (MARKED.test(url.search)) url.search = url.search.replace(MARKED, "$1");
  else url.search += url.search ? `&${MARK}` : MARK;
  url.hash = ticket;
  if (url.href !== location.href) history.replaceState(history.state, "", url);
}

/** @param {() => void} changed */
export function watchLink(changed) {
  const over = new AbortController();
  for (const event of ["hashchange", "popstate"]) {
    globalThis.addEventListener?.(event, changed, { signal: over.signal });
  }
  return () => over.abort();
}
