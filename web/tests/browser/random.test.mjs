// Logouts, full storage, Back, freezes, reloads and crashes at random moments. `tests/README.md` has the variables.

import { after, test } from "node:test";

import { plan } from "./random/plan.mjs";
import { Run } from "./random/run.mjs";
import { ENTRIES, bundle, launch, serve } from "./setup.mjs";

const { PAXOSKV_TEST_ENTRY, PAXOSKV_TEST_EVENTS = 45, PAXOSKV_TEST_SEED = 0 } = process.env;
const [EVENTS, FIRST_SEED] = [Number(PAXOSKV_TEST_EVENTS), Number(PAXOSKV_TEST_SEED)];
/** Each seed starts with new tabs and a new origin. */
const EVENTS_PER_SEED = 50;

const page = (script) => `<!doctype html><link rel="icon" href="data:,"><body>${script}`;

async function site(entry) {
  // Minifying also selects React's production build.
  const script = (file) => bundle(`import "./random/${file}";`, entry, { minify: true });
  return {
    "/plain": page('<script type="module" src="/plain.js"></script>'),
    "/plain.js": await script("plain.js"),
    "/react": page('<script type="module" src="/react.js"></script>'),
    "/react.js": await script("react.jsx"),
    "/away": page(`<script>onpageshow = () => report('{"type":"shown"}')</script>`),
    "/logout": page("<script>location.replace(location.hash.slice(1))</script>"),
  };
}

const browser = await launch({
  // Few pages need a new process.
  args: ["--disable-features=SpareRendererForSitePerProcess"],
  targetFilter: (target) => target.type() === "browser",
  waitForInitialPage: false,
});
after(() => browser.close());
const session = await browser.target().createCDPSession();

for (const entry of PAXOSKV_TEST_ENTRY ? [PAXOSKV_TEST_ENTRY] : Object.keys(ENTRIES)) {
  test(`${entry} survives ${EVENTS} random events`, async (t) => {
    const [files, counts] = [await site(entry), {}];
    for (let seed = FIRST_SEED, left = EVENTS; left > 0; seed += 1, left -= EVENTS_PER_SEED) {
      await t.test(`${entry}, seed ${seed}`, async (t) => {
        const run = new Run(await serve(t, files), counts);
        try {
          await run.run(session, plan(seed, Math.min(left, EVENTS_PER_SEED)));
        } catch (error) {
          console.log(`${entry}, seed ${seed}: ${error.message}\n${run.events.join("\n")}\n\n${await run.describe()}`);
          throw error;
        } finally {
          await run.close();
        }
      });
    }
    t.diagnostic(JSON.stringify(counts));
  });
}
