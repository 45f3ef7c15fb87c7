import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { checkLinks, checkStorage } from "paxoskv/testing";

import { overPorts } from "./links.mjs";
import { inSqlite } from "./storage.mjs";

const scratch = mkdtempSync(`${tmpdir()}/paxoskv-`);
await checkStorage(inSqlite(scratch)).finally(() => rmSync(scratch, { recursive: true }));
await checkLinks(() => {
  const { port1, port2 } = new MessageChannel();
  return [overPorts([{ port: port1, dials: true }]), overPorts([{ port: port2, dials: false }])];
});
console.log("both hooks keep their contracts");
