// The hooks in a real page.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, bundle, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** With the fragment `#Closed`, the first join is interrupted by leaving the page, and with `#Storage` by a logout. */
const APP = `
  import { join } from "paxoskv";
  import { useCluster, useLeader } from "paxoskv/react";
  import { StrictMode } from "react";
  import { createRoot } from "react-dom/client";

  const faults = ["Closed", "Storage"].filter((code) => location.hash === "#" + code);
  async function joinAfterFault(...given) {
    const code = faults.pop();
    if (code === "Closed") for (const type of ["pagehide", "pageshow"]) dispatchEvent(new Event(type));
    if (code) throw Object.assign(new Error(code), { code });
    return join(...given);
  }
  function App() {
    globalThis.leadership = useLeader(useCluster(joinAfterFault, "app"), "chair", location.hash);
    return null;
  }
  const onUncaughtError = ({ code }) => (globalThis.failure = code);
  createRoot(document.body, { onUncaughtError }).render(<StrictMode><App /></StrictMode>);`;

const serveApp = async (t, entry) =>
  serve(t, { "/": '<body><script type="module" src="/app.js"></script>', "/app.js": await bundle(APP, entry) });

const leads = (page) => page.evaluate(() => globalThis.failure ?? Boolean(globalThis.leadership?.held));

for (const entry of Object.keys(ENTRIES)) {
  test(`useLeader of ${entry} steps down after a release, and queues again`, async (t) => {
    const origin = await serveApp(t, entry);
    const first = await open(t, browser, `${origin}/#first`);
    await until(() => leads(first));
    const second = await open(t, browser, `${origin}/#second`);
    // The second tab may not be waiting yet, and then the first wins again.
    await until(async () => {
      await first.evaluate(() => globalThis.leadership.held?.release());
      return leads(second);
    });
    await until(async () => !(await leads(first)));
    await second.close();
    assert.equal(await until(() => leads(first)), true);
  });
}

for (const code of ["Closed", "Storage"]) {
  test(`useCluster repeats a first join that is interrupted with ${code}`, async (t) => {
    const page = await open(t, browser, `${await serveApp(t, "lite")}/#${code}`);
    assert.equal(await until(() => leads(page)), true);
  });
}
