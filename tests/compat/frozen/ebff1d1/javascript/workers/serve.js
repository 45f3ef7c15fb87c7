// The HTTP routes of both examples. Each needs the header `Authorization: Bearer API_TOKEN`.
//
//   GET /keys/KEY     PUT /keys/KEY
//   GET /seats/N      PUT /seats/N[?bootstrap]      DELETE /seats/N[?erase]

import { PaxosError } from "paxoskv/workerd";

/** @typedef {() => Promise<import("paxoskv/workerd").Cluster>} Join */

/** @type {(status: number, error: string) => Response} */
const failure = (status, error) => Response.json({ error }, { status });

/** @type {(request: Request, env: Env, join: Join) => Promise<Response>} */
export async function serve(request, env, join) {
  if (!env.API_TOKEN) return failure(500, "set the secret API_TOKEN");
  if (!(await isAuthorised(request, env))) return failure(401, "send API_TOKEN as a bearer token");
  const [, key, seat] = new URL(request.url).pathname.match(/^\/(?:keys\/(.+)|seats\/(\d+))$/) ?? [];
  try {
    if (key) return await serveKey(request, decodeURIComponent(key), join);
    if (seat) return await serveSeat(request, Number(seat), env);
    return failure(404, "use /keys/KEY or /seats/N");
  } catch (error) {
    const isUnavailable = error instanceof PaxosError && ["NoQuorum", "Timeout"].includes(error.code);
    return failure(isUnavailable ? 503 : 500, String(error));
  }
}

/** @type {(request: Request, env: Env) => Promise<boolean>} */
async function isAuthorised({ headers }, { API_TOKEN }) {
  const hash = (text = "") => crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  const given = await hash(headers.get("Authorization") ?? "");
  return crypto.subtle.timingSafeEqual(given, await hash(`Bearer ${API_TOKEN}`));
}

/** @type {(request: Request, key: string, join: Join) => Promise<Response>} */
async function serveKey(request, key, join) {
  if (!["GET", "PUT"].includes(request.method)) return failure(405, "use GET or PUT");
  const cluster = await join();
  try {
    const options = { timeout: 20_000 };
    if (request.method === "PUT") return Response.json(await cluster.put(key, await request.text(), options));
    const found = await cluster.get(key, options);
    return found ? Response.json(found) : failure(404, "the key is vacant");
  } finally {
    await cluster.leave();
  }
}

/** @type {(request: Request, seat: number, env: Env) => Promise<Response>} */
async function serveSeat({ method, url }, seat, env) {
  const flags = new URL(url).searchParams;
  const object = env.SEATS.getByName(`seat-${seat}`);
  if (method === "PUT") await object.start(seat, { bootstrap: flags.has("bootstrap") });
  else if (method === "DELETE") await object.stop({ erase: flags.has("erase") });
  else if (method !== "GET") return failure(405, "use GET, PUT or DELETE");
  return Response.json(await object.status());
}
