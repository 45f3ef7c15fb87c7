// The code of docs/reference/http-client.md.

import { connect } from "paxoskv/http";

const cluster = connect("https://kv.example.org", { pass: "pass1.…" });
await cluster.put("visits", 0, { mutable: true });
await cluster.update("visits", (count) => Number(count) + 1);
