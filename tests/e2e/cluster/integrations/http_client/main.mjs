// Runs the scenario that `http_client.rs` names. One that leaves a timer or a connection behind does not exit.

import { caches } from "./caches.mjs";
import * as calls from "./calls.mjs";
import { guesses } from "./guesses.mjs";
import { keptAlive } from "./long_waits.mjs";
import * as nginx from "./nginx.mjs";
import * as options from "./options.mjs";
import * as watches from "./watches.mjs";

await { caches, guesses, keptAlive, ...calls, ...nginx, ...options, ...watches }[process.argv[2]]();
console.log("finished");
