// Records the storage of three Durable Objects that run the package in `web/pkg`:
//
//     node web/tests/workerd/record.mjs tests/compat/fixtures/COMMIT

import { writeFileSync } from "node:fs";

import { threeObjects } from "./probe.mjs";
import { run } from "./runtime.mjs";

const { probe } = await threeObjects();
writeFileSync(`${probe.directory}/expected.json`, JSON.stringify(await probe.do("fill")));
await probe.kill();
await run("tar", ["-czf", `${process.argv[2]}/objects.tar.gz`, "-C", probe.directory, "store", "expected.json"]);
