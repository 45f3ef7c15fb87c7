// The option `link` of `useRoom`: the page's address is the invitation.

/** Marks an invitation in the query, so that one whose fragment was cut off fails instead of creating a room. */
const MARK = "invited";

/** A link whose `#` was escaped has its ticket in the query, right after the mark. */
const MARKED = new RegExp(`([?&]${MARK})(=?%[^&]*|=)?(?=&|$)`);

/** The page's address if it is an invitation, or else an empty string. */
export const readLink = () => (location.hash || MARKED.test(location.search) ? location.href : "");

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
