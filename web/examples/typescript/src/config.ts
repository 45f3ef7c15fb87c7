// A page that is not a member: see docs/reference/http-client.md.

import { connect } from "paxoskv/http";

const cluster = connect("http://127.0.0.1:7401", { pass: "pass1.…" });
for await (const { value } of cluster.watch("config/theme")) document.body.className = String(value ?? "");
