// Updates a list that is polled.

import { $ } from "./dom.js";

/**
 * Replaces only the children that differ, so that the user's selection survives in the others.
 *
 * @param {string} id
 * @param {Element[]} children
 */
export function redraw(id, children) {
  const parent = $(id);
  if (!parent) return;
  while (parent.childElementCount > children.length) parent.lastElementChild?.remove();
  children.forEach((child, index) => {
    const shown = parent.children[index];
    if (!shown) parent.append(child);
    else if (!shown.isEqualNode(child)) shown.replaceWith(child);
  });
}
