// Links to Durable Objects: WebSockets through their binding, with one frame in each message.
//
// A Worker may forward a public request to an object's `fetch`, but cannot turn one into an RPC call by accident. So a
// member first gets a token by RPC, and presents it with the upgrade.

import { AdaptiveTimeout } from "../common/adaptive_timeout.js";
import { clock } from "../common/clock.js";
import { describe } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";

/** The path carries the version of this handshake. The host is never resolved. */
const ADDRESS = "https://seat.invalid/paxoskv/1";
const TOKEN = "Paxoskv-Link-Token";
/** The number of the object that dials. Observers do not send it. */
const FROM = "Paxoskv-Link-From";

/** In milliseconds: the range of pauses after failed attempts, and the shortest timeout of one attempt. */
const [SHORTEST, LONGEST, TIMEOUT] = [100, 3_000, 10_000];

/**
 * Cloudflare forbids retrying a call to an overloaded object. A member that outlives its request still needs the link,
 * so it leaves the object alone for one to two times this many milliseconds.
 */
const OVERLOAD_PAUSE = 60_000;

/** @param {any} error */
const isOverloaded = (error) => Boolean(error?.overloaded);

/** @typedef {import("../types/hooks.js").LinksContext} Node */
/** @typedef {import("../types/workerd.js").SeatNamespace} Namespace */
/** @typedef {{ objects: Namespace, locationHint?: string | string[] }} Placement */

/** @param {number} seat */
export const nameOf = (seat) => `seat-${seat}`;

export const forbidden = () => new Response("a seat accepts links only through its binding\n", { status: 403 });

/** The links of one node. */
export class ObjectLinks {
  token = crypto.randomUUID();
  #node;
  #placement;
  #own;
  /** @type {Set<number>} */
  #waking = new Set();

  /**
   * @param {Node} node The argument of the `links` hook.
   * @param {Placement} placement
   * @param {number} [own] The number of the node's object, unless it is an observer.
   */
  constructor(node, placement, own) {
    this.#node = node;
    this.#placement = placement;
    this.#own = own;
  }

  /** @param {Request} request */
  accept({ url, headers }) {
    const utf8 = new TextEncoder();
    const [given, token] = [utf8.encode(headers.get(TOKEN) ?? ""), utf8.encode(this.token)];
    const hasToken = given.length === token.length && crypto.subtle.timingSafeEqual(given, token);
    if (!hasToken || url !== ADDRESS || this.#node.signal.aborted) return forbidden();
    const pair = new WebSocketPair();
    const from = Number(headers.get(FROM));
    this.#carry(pair[1], false).then(() => (from ? this.wake(from) : undefined));
    return new Response(null, { status: 101, webSocket: pair[0] });
  }

  /**
   * Calls an object that should dial this one, until it answers. After a restart it would wait for its alarm.
   *
   * @param {number} number
   */
  async wake(number) {
    if (this.#waking.has(number)) return;
    this.#waking.add(number);
    const { signal } = this.#node;
    for (let pause = SHORTEST; ; pause = Math.min(pause * 2, LONGEST)) {
      await clock.sleep(pause, signal);
      try {
        if (!signal.aborted) await this.#stub(number).linkToken();
        break;
      } catch (error) {
        if (isOverloaded(error)) break;
      }
    }
    this.#waking.delete(number);
  }

  /**
   * A stub that has failed stays broken, so each attempt gets a new one.
   *
   * @param {number} number
   */
  #stub(number) {
    const { objects, locationHint: hint } = this.#placement;
    const locationHint = Array.isArray(hint) ? hint[number - 1] : hint;
    return objects.get(objects.idFromName(nameOf(number)), { locationHint });
  }

  /**
   * Keeps a link to an object until the node ends.
   *
   * @type {(number: number, report: (problem: string) => void) => Promise<void>}
   */
  async dial(number, report) {
    const { signal } = this.#node;
    const late = () => new Error("timed out while connecting");
    const timeout = new AdaptiveTimeout(TIMEOUT);
    for (let backoff = SHORTEST; !signal.aborted; ) {
      /** @type {number | undefined} */
      let pause = backoff;
      try {
        const attempt = (/** @type {AbortSignal} */ over) =>
          unlessAborted(open(this.#stub(number), this.#own, over, signal), over, signal);
        pause = await this.#carry(await timeout.run((time) => clock.within(time, late, attempt)), true);
        backoff = SHORTEST;
      } catch (error) {
        if (!signal.aborted) report(`${nameOf(number)}: ${error instanceof Error ? error.message : describe(error)}`);
        if (isOverloaded(error)) pause = OVERLOAD_PAUSE * (1 + Math.random());
        backoff = Math.min(backoff * 2, LONGEST);
      }
      if (pause === undefined) return;
      await clock.sleep(pause, signal);
    }
  }

  /**
   * Resolves when the link has ended, to the pause before redialling.
   *
   * @type {(socket: WebSocket, dialed: boolean) => Promise<number | undefined>}
   */
  #carry(socket, dialed) {
    socket.binaryType = "arraybuffer";
    socket.accept();
    return new Promise((ended) => {
      const link = this.#node.connect({
        dialed,
        send: (frame) => socket.send(frame),
        close({ retryAfter }) {
          ended(retryAfter);
          socket.close(1000);
        },
      });
      socket.addEventListener("message", ({ data }) => (typeof data === "string" ? link.close() : link.receive(data)));
      socket.addEventListener("close", () => link.close());
      socket.addEventListener("error", () => link.close());
    });
  }
}

/** @type {(stub: any, own: number | undefined, ...unwanted: AbortSignal[]) => Promise<WebSocket>} */
async function open(stub, own, ...unwanted) {
  const { token, refusal } = await stub.linkToken();
  if (!token) throw new Error(refusal);
  const headers = { Upgrade: "websocket", [TOKEN]: token, ...(own && { [FROM]: String(own) }) };
  const { status, webSocket } = await stub.fetch(ADDRESS, { headers });
  if (!webSocket) throw new Error(`status ${status}; a subclass of Seat must pass unknown requests to super.fetch`);
  if (unwanted.some(({ aborted }) => aborted)) {
    webSocket.accept();
    webSocket.close(1000);
  }
  return webSocket;
}
