// A server of Next.js with "paxoskv/node", from the npm tarball. Builds are slow, so this is in the long tier.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { test } from "node:test";

import { settings, until } from "../instances/support.mjs";
import { project, serve, succeed, tool } from "./project.mjs";

const directory = await project("bundlers/next-server");
// With `CI` set, Next warns if this is missing.
mkdirSync(`${directory}/.next/cache`, { recursive: true });

for (const bundler of ["--turbopack", "--webpack"]) {
  test(`next build ${bundler} needs no configuration`, async (t) => {
    const printed = await succeed(directory, [tool("next"), "build", bundler]);
    assert.doesNotMatch(printed, /warn|⚠|paxoskv\//i);

    const { peers, data } = await settings(1);
    const start = [tool("next"), "start", "--hostname=127.0.0.1", "--port=0"];
    for (const count of [1, 2]) {
      const server = serve(t, directory, start, { PEERS: peers.join(), DATA: data });
      const url = () => server.printed(/Local: +(\S+)/);
      await until(t, url);
      assert.equal(await (await fetch(`${url()}/lock`, { method: "POST" })).text(), String(count));
      await server.stop("SIGKILL");
    }
  });
}
