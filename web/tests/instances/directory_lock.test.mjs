// The lock that keeps two instances out of one directory.

import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { test } from "node:test";

import { locksExclusively, tryLock } from "../../pkg/node/directory_lock.js";
import { fs } from "../../pkg/node/disk/fs.js";
import { settings } from "./support.mjs";

function mock(t, module, name, replacement) {
  t.mock.method(module, name, replacement);
  syncBuiltinESMExports();
  t.after(() => (t.mock.restoreAll(), syncBuiltinESMExports()));
}

test("a lock that cannot be checked is not taken", async (t) => {
  const { data } = await settings();
  t.after((await tryLock(data)).release);
  mock(t, net, "connect", () => new net.Socket().destroy(Object.assign(new Error("EMFILE"), { code: "EMFILE" })));
  await assert.rejects(tryLock(data).then((lock) => lock?.release()), { code: "EMFILE" });
});

test("a paused process yields to an owner that has reused a dead one's number", async (t) => {
  const { data } = await settings();
  await fs.writeFile(`${data}/lock-1`, "");
  const { readdir } = fs;
  let listings = 0;
  mock(t, fs, "readdir", async (path) => {
    if (++listings === 2) {
      // Meanwhile one owner has removed the dead lock and left, and the next has started again from 1.
      await fs.rm(`${data}/lock-1`);
      const owner = net.createServer().listen(`${data}/lock-1`);
      t.after(() => owner.close());
    }
    return readdir(path);
  });
  const lock = await tryLock(data);
  await lock?.release();
  assert.equal(lock, undefined);
});

test("a lock on a network file system is not exclusive", async (t) => {
  const [EXT4, NFS] = [0xef53, 0x6969];
  mock(t, fs, "statfs", async (path) => ({ type: path === "local" ? EXT4 : NFS }));
  assert.deepEqual(await Promise.all(["local", "remote"].map(locksExclusively)), [process.platform === "linux", false]);
});

test("the number of a released lock is not used again", async () => {
  const { data } = await settings();
  const names = [];
  for (let owner = 0; owner < 3; owner++) {
    const lock = await tryLock(data);
    names.push(...(await fs.readdir(data)));
    await lock.release();
  }
  assert.deepEqual(names, ["lock-1", "lock-3", "lock-5"]);
});
