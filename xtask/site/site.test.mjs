// Tries the built site in Chromium. The arguments are its directory and the browser's executable.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";

import { launch, TIMEOUT } from "../../web/tests/browser/setup.mjs";

const [site, executablePath] = process.argv.slice(2);
const browser = await launch({ executablePath });
after(() => browser.close());

const page = await browser.newPage();
page.setDefaultTimeout(TIMEOUT);

/** @param {string} path */
const open = (path) => page.goto(`${pathToFileURL(site)}/${path}`);
const shownTabs = () => page.$$eval("[role=tabpanel]:not([hidden])", (all) => all.map((panel) => panel.ariaLabel));

test("every diagram is drawn, and legible on a phone", async (t) => {
  const viewport = page.viewport();
  t.after(() => page.setViewport(viewport));
  await page.setViewport({ width: 375, height: 667 });
  const files = readdirSync(site, { recursive: true }).filter((file) => /^(?!rust).*\.html$/.test(file));
  const pages = files.filter((file) => readFileSync(`${site}/${file}`, "utf8").includes('class="diagram"'));
  assert.notEqual(pages.length, 0);
  for (const path of pages) {
    await open(path);
    await page.waitForFunction("!document.querySelector('.diagram:empty')");
    // Labels have 16 px before the diagram is scaled.
    const sizes = await page.$$eval(".diagram svg", (all) => all.map((svg) => Math.round(16 * svg.getScreenCTM().a)));
    assert.ok(Math.min(...sizes) >= 12, `${path} has labels of ${sizes} px`);
    assert.equal(await page.$eval("#mdbook-content", (content) => content.scrollWidth - content.clientWidth), 0, path);
  }
});

test("a chosen language lasts, unless a link names another", async () => {
  await open("recipes/lock.html");
  assert.equal((await shownTabs())[0], "Node");
  await page.click("[role=tab]:nth-child(2)");
  await open("recipes/leader.html");
  assert.equal((await shownTabs())[0], "Rust");
  await open("recipes/lock.html#cli");
  assert.equal((await shownTabs())[0], "CLI");
});

test("the search finds a section", async () => {
  await open("index.html?search=fencing+tokens");
  await page.waitForSelector("#mdbook-searchresults a[href^='recipes/lock.html']");
});
