// Builds the list of members from the keys of the presence bucket.

import { TAG } from "./registration.js";

/** @import { KeyState, ListedMember } from "../webrtc.js" */
/** @typedef {{ memberId: string, joinedAt: number }} Tag */

/** A session's ID: its node, and a number that increases with each session. */
const SESSION = /^([\da-f]{32}\.\d{1,15})\.(\d{1,15})$/;

/** @type {(one: { id: string }, other: { id: string }) => number} */
const byId = (one, other) => (one.id < other.id ? -1 : 1);

export class Members {
  /**
   * By node, because its new key can be reported before the end of its old one.
   *
   * @type {Map<string, Tag & { id: string, value: unknown }>}
   */
  #nodes = new Map();
  /** @type {Map<string, Tag>} By session. */
  #tags = new Map();
  #self;
  #isWanted;

  /**
   * @param {string | undefined} self The first part of the IDs of this tab's sessions.
   * @param {(member: { value: unknown }) => boolean} isWanted
   */
  constructor(self, isWanted) {
    this.#self = self;
    this.#isWanted = isWanted;
  }

  /** @param {KeyState} state Returns whether the list may have changed. */
  apply({ key, value, vacant }) {
    if (typeof key !== "string") return false;
    const id = key.endsWith(TAG) ? key.slice(0, -TAG.length) : key;
    const [, node, number] = SESSION.exec(id) ?? [];
    if (!node) return false;
    if (id !== key) return this.#applyTag(node, id, value);
    const known = this.#nodes.get(node);
    if (Number(number) < Number(known?.id.split(".")[2])) return false;
    if (vacant || !this.#isWanted({ value })) return this.#nodes.delete(node);
    // A member without a `memberId`, or with one that is too large, has no tag.
    this.#nodes.set(node, { memberId: node, joinedAt: 0, ...known, ...this.#tags.get(id), id, value });
    return true;
  }

  /** @type {(node: string, id: string, value: unknown) => boolean} */
  #applyTag(node, id, value) {
    const [memberId, joinedAt] = Array.isArray(value) ? value : [];
    this.#tags.delete(id);
    if (typeof memberId !== "string" || typeof joinedAt !== "number") return false;
    this.#tags.set(id, { memberId, joinedAt });
    const known = this.#nodes.get(node);
    if (!known || known.memberId === memberId) return false;
    this.#nodes.set(node, { ...known, memberId, joinedAt });
    return true;
  }

  /** @returns {ListedMember[]} Every node, including those that share a `memberId`, from the earliest to join. */
  all() {
    const byAge = [...this.#nodes.values()].sort((one, other) => one.joinedAt - other.joinedAt || byId(one, other));
    return byAge.map(({ id, memberId, value }) => ({ id, memberId, value, isSelf: id.startsWith(`${this.#self}.`) }));
  }

  /** @returns {ListedMember[]} Of the nodes with one `memberId`, only the latest to join. */
  list() {
    return [...new Map(this.all().map((member) => [member.memberId, member])).values()].sort(byId);
  }
}
