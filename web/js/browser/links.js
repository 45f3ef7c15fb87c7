// A node's links to the other tabs of its origin: `Links.open` is a `LinksHook` of `types/hooks.d.ts`.
//
// Tabs and workers send frames by BroadcastChannel, and notice by Web Locks that others have left. So they need no heartbeats for that, which
// hidden tabs could not keep up. A node with a seat is linked to all others, a node without one to seats.
//
// **How a link comes up.** Each node first takes the lock of its name, then listens on its own channel, and then says `here` on the common one.
// Of two nodes that want a link, the one with the lower id opens it, so that they never open two:
//
// 1. A node with a lower id than the new one goes on with step 2. A node with a higher id says `here` to the new node alone, which does.
// 2. The lower node listens on a new channel, and says `open` with the channel's name to the higher node.
// 3. The higher node listens there, too. For it the link is up. It says `up` there.
// 4. When the lower node receives that, the link is up for it as well.
//
// So a node that may send knows that the other end listens already, and no frame is lost.
//
// **How a link goes down.** Either one end says `bye`, and the lower node opens another link after a pause. Or the other end's lock is free:
// that node has left for ever.
//
// **Nodes of one page** hand frames to each other, without a channel. Their ids have the same first half.

import { clock } from "../common/clock.js";
import { refused } from "../common/errors.js";
import { isA } from "../common/realms.js";
import { REFUSED, SHORTEST } from "../common/redial.js";
import { onAbort } from "../common/waiting.js";
import { Channel, Flow, once, randomHex, wordsOf } from "./channel.js";
import { afterHide, whileAwake } from "./page.js";
import { acquire, isFree, whenFree } from "./web_locks.js";

/** Links of one node, at most. */
const LINKS = 1024;

/** The pause before a link is opened again doubles up to this limit, in milliseconds. */
const LONGEST = 3000;

const isId = (text) => /^[0-9a-f]{32}$/.test(text);
const pageOf = (id) => id.slice(0, 16);

/** The first half of the ids of this page's nodes, and those that are there. */
let ownPage;
const neighbours = new Set();

export class Links {
  /** Hands a connection to the node. */
  #attach;
  #prefix;
  #id;
  #isSeated;
  /** Aborted when this node has left. */
  #left = new AbortController();
  #isLeaving = false;
  /** By their ids. Each has its `link`, if any, and how many `failures` of links there were in a row. */
  #peers = new Map();
  /** By their numbers. Each has its `peer`, the moment `upSince`, the node's `end`, and a `channel` with its `flow` or a `neighbour` with its number `there`. */
  #links = new Map();
  #lastLink = 0;

  /** Joins the tabs of a cluster, as a node of a page. */
  static async open({ cluster, seat, signal, connect }, page = (ownPage ??= randomHex(8))) {
    const links = new Links(`paxoskv/${cluster}`, page + randomHex(8), Boolean(seat), connect);
    const lock = await acquire(links.lockName, { signal });
    try {
      links.#begin(lock);
    } catch (error) {
      links.leave();
      throw error;
    }
    onAbort([signal], () => links.leave());
    return links;
  }

  constructor(prefix, id, isSeated, attach) {
    [this.#prefix, this.#id, this.#isSeated, this.#attach] = [prefix, id, isSeated, attach];
    /** The lock that this node holds as long as it lives. */
    this.lockName = this.#nameOf(id);
  }

  /** The name of a node's channel, and of its lock. */
  #nameOf(id) {
    return `${this.#prefix}/node/${id}`;
  }

  #begin(lock) {
    const { signal } = this.#left;
    signal.addEventListener("abort", lock.release);
    lock.lost.addEventListener("abort", () => this.leave());
    afterHide(() => this.leave(), signal);
    const listen = (name, isCommon) => {
      const channel = new Channel(name, (message) => this.#handleCall(message, isCommon));
      signal.addEventListener("abort", () => channel.close());
      return channel;
    };
    listen(this.lockName, false);
    if (!listen(this.#prefix, true).say("here", ...this.#me)) throw refused("the browser blocks messages between tabs");
    this.#neighbours.forEach((other) => this.#connect(other));
    neighbours.add(this);
  }

  get #me() {
    return [this.#id, this.#isSeated ? "seat" : "observer"];
  }

  get #neighbours() {
    return [...neighbours].filter((other) => other.#prefix === this.#prefix && pageOf(other.#id) === pageOf(this.#id));
  }

  /** Takes everything down, for ever. The other tabs notice that this node has left. */
  leave() {
    neighbours.delete(this);
    this.#neighbours.forEach((other) => other.#forget(this.#id, true));
    // The channels of links are closed before the lock is free, so what was sent on them is on its way.
    [...this.#peers.keys()].forEach((id) => this.#forget(id, false));
    this.#left.abort();
  }

  /** Closes the links to other pages. They come up again once this page handles messages. */
  hangUp() {
    for (const { number, channel } of this.#links.values()) {
      if (channel) this.#close(number, { reason: "the page is frozen", retryAfter: SHORTEST });
    }
  }

  #send(number, frame) {
    const link = this.#links.get(number);
    if (link?.neighbour) link.neighbour.#receive(link.there, frame);
    else if (link?.flow.maySend(frame)) link.channel.post(frame);
  }

  #close(number, { reason, retryAfter }) {
    const [link, soon] = [this.#links.get(number), retryAfter < REFUSED];
    // That the node is leaving, the other end knows by what was sent on the link, and by the node's lock at the latest.
    if (retryAfter === undefined) this.#isLeaving = true;
    else if (link?.neighbour) link.neighbour.#unlink(link.there, soon);
    else link?.channel.say("bye", soon ? "short" : "long", reason);
    this.#unlink(number, soon);
  }

  async #handleCall(message, isCommon) {
    const [word, id, role, name] = wordsOf(message);
    const isWanted = isId(id) && pageOf(id) !== pageOf(this.#id) && (role === "seat" || this.#isSeated);
    // A node whose lock is free has left, or has another set of Web Locks. Its cluster would refuse this node's.
    // Calls of known peers wait too, so that they do not overtake earlier ones.
    if (!isWanted || (await isFree(this.#nameOf(id)).catch(() => true))) return;
    whileAwake(() => this.#answerCall(word, id, name, isCommon))();
  }

  #answerCall(word, id, name, isCommon) {
    if (this.#left.signal.aborted || this.#isLeaving || (this.#peers.size >= LINKS && !this.#peers.has(id))) return;
    if (word === "open" && id < this.#id && isId(name)) this.#accept(this.#peer(id), name);
    else if (word === "here" && this.#id < id) this.#dial(this.#peer(id));
    else if (word === "here" && isCommon) once(this.#nameOf(id), (channel) => channel.say("here", ...this.#me));
  }

  /** The peer of that name, whose lock is watched from now on. A node of this page says by itself that it leaves. */
  #peer(id) {
    if (!this.#peers.has(id)) {
      const peer = { id, link: undefined, failures: 0, dial: () => this.#dial(peer) };
      this.#peers.set(id, peer);
      if (pageOf(id) !== pageOf(this.#id)) whenFree(this.#nameOf(id), () => this.#forget(id, true), this.#left.signal);
    }
    return this.#peers.get(id);
  }

  /** The peer is `gone`, or this node is. */
  #forget(id, gone) {
    const peer = this.#peers.get(id);
    if (!peer) return;
    this.#peers.delete(id);
    clock.clear(peer.dial);
    this.#takeDown(peer, gone);
  }

  #newLink(peer) {
    clock.clear(peer.dial);
    peer.link = { number: ++this.#lastLink, peer };
    this.#links.set(peer.link.number, peer.link);
    return peer.link;
  }

  /** A link on the channel of that name. A page that is on its way out may not get one. */
  #listen(peer, name) {
    let channel;
    try {
      channel = new Channel(`${this.#prefix}/link/${name}`, (message) => this.#handleMessage(link, message));
    } catch {
      return undefined;
    }
    const link = Object.assign(this.#newLink(peer), { channel, flow: new Flow() });
    return link;
  }

  #comeUp(link) {
    link.upSince = performance.now();
    link.end = this.#attach({
      dialed: this.#id < link.peer.id,
      attested: true,
      send: (frame) => this.#send(link.number, frame),
      close: (closing) => this.#close(link.number, closing),
    });
  }

  /** Opens a link, where there is none. */
  #dial(peer) {
    if (peer.link || this.#isLeaving) return;
    if (pageOf(peer.id) === pageOf(this.#id)) {
      return this.#neighbours.filter((other) => other.#id === peer.id).forEach((other) => this.#connect(other));
    }
    const name = randomHex(16);
    if (this.#listen(peer, name)) once(this.#nameOf(peer.id), (channel) => channel.say("open", ...this.#me, name));
  }

  /** The other end has opened a link, so one from before is over. */
  #accept(peer, name) {
    this.#takeDown(peer, false);
    const link = this.#listen(peer, name);
    link?.channel.say("up");
    if (link) this.#comeUp(link);
  }

  /** Links another node of this page, where the two want a link. */
  #connect(other) {
    if (!(this.#isSeated || other.#isSeated) || other.#isLeaving) return;
    const [here, there] = [this.#newLink(this.#peer(other.#id)), other.#newLink(other.#peer(this.#id))];
    this.#comeUp(Object.assign(here, { neighbour: other, there: there.number }));
    other.#comeUp(Object.assign(there, { neighbour: this, there: here.number }));
  }

  #handleMessage(link, message) {
    if (link.upSince === undefined) this.#comeUp(link);
    if (isA(message, Uint8Array)) return this.#receive(link.number, message);
    const [word, first, second] = wordsOf(message);
    if (word === "taken") link.flow.acknowledge(Number(first), Number(second));
    if (word === "bye") this.#unlink(link.number, first !== "long");
  }

  #receive(link, bytes) {
    const { end, channel, flow } = this.#links.get(link) ?? {};
    end?.receive(bytes);
    const report = flow?.take(bytes);
    if (report) channel.say("taken", report.frames, report.bytes);
  }

  /** Takes a link down that may come up again. */
  #unlink(number, soon) {
    const { peer, upSince } = this.#links.get(number) ?? {};
    if (!peer) return;
    const now = performance.now();
    peer.failures = now >= upSince + LONGEST ? 0 : peer.failures + 1;
    const pause = soon ? Math.min(SHORTEST * 2 ** peer.failures, LONGEST) : REFUSED;
    if (this.#id < peer.id) clock.set(peer.dial, now + pause);
    this.#takeDown(peer, false);
  }

  #takeDown(peer, gone) {
    const { link } = peer;
    if (!link) return;
    peer.link = undefined;
    this.#links.delete(link.number);
    link.channel?.close();
    // A link that was never up does not go down.
    link.end?.close({ gone });
  }
}
