// The HTTP client: see docs/reference/http-client.md.

import { connect } from "paxoskv/http";

const cluster = connect("http://127.0.0.1:7401", { pass: "pass1.…" });
await cluster.put("greeting", "hello");
await cluster.lock("printer", (held) => print({ token: held.fencingToken, signal: held.signal }));
for await (const { value } of cluster.watch("config/theme")) console.log(value);

declare function print(how: { token: number; signal: AbortSignal }): Promise<void>;
