// Lets one request wait for a claim for days, so that it keeps its place in the queue. Runtimes abandon a silent
// request after minutes, so the node sends comments until it has an answer.

import { after } from "../common/sleep.js";
import { LONGEST } from "./call.js";
import { HttpError, either } from "./request.js";

/** The longest wait, in milliseconds: 24 days, which is about the range of a timer. */
export const LONGEST_KEPT_ALIVE = 24 * 86_400_000;

const EVENTS = "text/event-stream";

/** How long a client sends ordinary requests after a proxy gave it no comments, in milliseconds. */
const FALLBACK = 60_000;

/** @type {WeakMap<object, number>} */
const fallsBackUntil = new WeakMap();

/**
 * Converts a stream of comments and one event to the response that it stands for.
 *
 * @param {Response} response
 * @param {() => void} onData
 */
async function unwrap(response, onData) {
  if (!response.body || !response.headers.get("content-type")?.startsWith(EVENTS)) return response;
  const [reader, decoder] = [response.body.getReader(), new TextDecoder()];
  let text = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    onData();
    text = (text + decoder.decode(part.value, { stream: true })).replace(/^[:\n]+/, "");
  }
  const data = text.slice("data:".length);
  return new Response(data, { status: JSON.parse(data).status ?? 200 });
}

/**
 * Sends a request that waits for longer than `LONGEST`. Resolves to `undefined` behind a proxy that buffers.
 *
 * @param {import("./nodes.js").Nodes} nodes
 * @param {import("./request.js").Request} request
 */
export async function sendKeptAlive(nodes, request) {
  if (performance.now() < (fallsBackUntil.get(nodes) ?? 0)) return undefined;
  const silent = new AbortController();
  const giveUp = () => {
    fallsBackUntil.set(nodes, performance.now() + FALLBACK);
    silent.abort(new HttpError({ code: "Timeout", detail: "the node has stopped responding" }, undefined, true));
  };
  let timer = after(LONGEST, giveUp);
  const onData = () => {
    clearTimeout(timer);
    timer = after(LONGEST, giveUp);
  };
  try {
    return await nodes.send({
      ...request,
      path: `${request.path}&timeout=20s`,
      headers: { accept: `${EVENTS}, application/json;q=0.9` },
      signal: either(request.signal, silent.signal),
      unwrap: (response) => unwrap(response, onData),
    });
  } finally {
    clearTimeout(timer);
  }
}
