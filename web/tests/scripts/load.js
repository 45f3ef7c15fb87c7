// Loads a script, and runs it. This file becomes a part of the test's bindings.

const loaded = new Map();

/** The runner's server may never answer connections that are opened at one time. So a module comes after those that it imports, one by one. */
async function load(url) {
  if (loaded.has(url.href)) return loaded.get(url.href);
  const text = await (await fetch(url)).text();
  for (const [, path] of text.matchAll(/ from "(\..*)";/g)) await load(new URL(path, url));
  loaded.set(url.href, await import(url));
  return loaded.get(url.href);
}

export async function runScript(name) {
  const folder = new URL("/tests/scripts/", import.meta.url);
  const { run } = await load(new URL("help.js", folder));
  await run(name, () => load(new URL(`${name}.js`, folder)));
}
