// The example of web/js/README.md for pages that are no members.

import { connect } from "paxoskv/http";

const cluster = connect("http://127.0.0.1:7401", { pass: "pass1.…" });
for await (const { value } of cluster.watch("config/theme")) document.body.className = String(value ?? "");
