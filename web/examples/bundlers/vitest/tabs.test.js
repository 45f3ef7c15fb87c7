// tabs.test.js
import { join } from "paxoskv/lite";
import { expect, onTestFinished, test } from "vitest";

test("another tab takes over", async () => {
  const name = crypto.randomUUID(); // a new name has no stored data
  const [first, second] = [await join(name), await join(name)];
  onTestFinished(() => second.leave());

  const before = await first.election("chair").campaign("anna");
  await first.leave();
  const after = await second.election("chair").campaign("bert");
  expect(after.fencingToken).toBeGreaterThan(before.fencingToken);
});
