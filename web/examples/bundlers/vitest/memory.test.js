// memory.test.js
import { join } from "paxoskv";
import { expect, onTestFinished, test } from "vitest";

test("the first value wins", async () => {
  const cluster = await join("test", { transport: [], clusterSize: 1, memory: true });
  onTestFinished(() => cluster.leave());

  await cluster.put("avatar", new TextEncoder().encode("anna"));
  expect(await cluster.put("avatar", Uint8Array.of(1))).toMatchObject({ won: false });
  expect(await cluster.lock("job", () => "done")).toBe("done");
});
