const { mkdtempSync, rmSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { subscribe } = require("paxoskv/messages");
const { PaxosError, join } = require("paxoskv/node");

describe("a private instance", () => {
  let cluster;
  beforeEach(async () => {
    cluster = await join("test", { peers: ["localhost:0"], memory: true });
  });
  afterEach(() => cluster.leave());

  test("returns values of the test's own realm", async () => {
    const value = { list: [1, "two"], bytes: new Uint8Array([3]), map: new Map([[4, 5]]) };
    await cluster.lock("job", () => cluster.put("key", value));
    expect((await cluster.get("key")).value).toStrictEqual(value);
  });

  test("shares its error class with paxoskv/messages", async () => {
    await expect(cluster.put("key", 1, { timeout: "soon" })).rejects.toThrow(PaxosError);
    expect(() => subscribe(cluster, "no function")).toThrow(PaxosError);
  });
});

test("three instances keep their data in directories", async () => {
  const [peers, data] = [process.env.PEERS, mkdtempSync(`${tmpdir()}/jest-`)];
  for (const expected of [1, 2]) {
    const instances = await Promise.all([1, 2, 3].map(() => join("test", { peers, data, secret: "x".repeat(16) })));
    await instances[0].update("starts", (starts = 0) => starts + 1);
    expect((await instances[1].get("starts")).value).toBe(expected);
    await Promise.all(instances.map((instance) => instance.leave()));
  }
  rmSync(data, { recursive: true });
}, 120_000);
