// Node 20 reports a refused WebSocket with an `error` event, and no `close` event follows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as nextTurn } from "node:timers/promises";

import { join } from "../../pkg/ws/paxoskv.js";

test("an error ends a connection attempt without waiting for its timeout", async (t) => {
  const dialled = new Promise((resolve) => {
    globalThis.WebSocket = class extends EventTarget {
      isClosed = false;

      constructor() {
        super();
        resolve(this);
      }

      close() {
        this.isClosed = true;
      }
    };
  });
  const cluster = await join("refused", { ws: "ws://127.0.0.1:1" });
  t.after(() => cluster.leave());
  const socket = await dialled;
  socket.onerror?.(new Event("error"));
  for (let turn = 0; turn < 100 && !socket.isClosed; turn++) await nextTurn();
  assert.ok(socket.isClosed);
});
