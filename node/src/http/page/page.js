// The cluster as this node sees it. All of it goes over the routes that docs/reference/http.md describes.

const $ = (id) => document.getElementById(id);
const keys = new Map(); // by the key's JSON: its row and its last state
const held = new Map(); // locks that this page has taken, by name: their sessions
let pass = sessionStorage.getItem("pass");

class Problem extends Error {}

async function ask(method, path, body, version) {
  const headers = pass ? { authorization: `Bearer ${pass}` } : {};
  // As `curl -d` says it: JSON where it is JSON, else text.
  if (body !== undefined) headers["content-type"] = "application/x-www-form-urlencoded";
  if (version !== undefined) headers["if-match"] = `"${version}"`;
  const response = await fetch(path, { method, body, headers });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({ detail: response.statusText }));
  if (response.status === 401) $("pass-form").hidden = false;
  // A conditional write that loses returns the current entry.
  const detail = problem.detail ?? `Not changed: the current value is ${described(problem)}`;
  throw Object.assign(new Problem(detail), { status: response.status });
}

const json = async (...request) => (await ask(...request)).json();
const path = (kind, name) => `/v1/${kind}/${encodeURIComponent(name)}`;

// What is shown of a value: a text as it is, unless it could be taken for something else.
const shown = (value) => {
  const text = JSON.stringify(value);
  if (typeof value !== "string") return text;
  try {
    JSON.parse(value);
    return text;
  } catch {
    return value;
  }
};

const versionOf = ({ generation, revision }) => (revision === undefined ? "" : `${generation}.${revision}`);

const described = (found) =>
  `${shown(found.value)}, ${versionOf(found) ? `version ${versionOf(found)}` : `token ${found.generation}`}`;

// Reports an entry, and offers its version for the next swap.
function report(key, found) {
  $("version").value = versionOf(found);
  return `${key} is ${described(found)}`;
}

function element(name, text, properties = {}) {
  return Object.assign(document.createElement(name), { textContent: text }, properties);
}

function say(text, failed = false) {
  $("result").textContent = text;
  $("result").className = failed ? "no" : "";
}

// Does something that a person has asked for, and says what came of it.
const doing = (action) => async (event) => {
  event?.preventDefault();
  try {
    const text = await action();
    if (text !== undefined) say(text);
  } catch (error) {
    say(error.message, true);
  }
};

function show({ key, value, generation, revision, vacant }) {
  const id = JSON.stringify(key);
  keys.get(id)?.remove();
  keys.delete(id);
  if (vacant) return;
  const row = element("tr");
  row.dataset.key = id;
  const erase = element("button", "Erase", { className: "quiet", type: "button" });
  erase.setAttribute("aria-label", `Erase ${shown(key)}`);
  erase.onclick = doing(async () => {
    await ask("DELETE", path("kv", shown(key)), undefined, `${generation}.${revision ?? 0}`);
    return `${shown(key)} is erased`;
  });
  const cells = [shown(key), shown(value), generation, versionOf({ generation, revision }), ""];
  row.append(...cells.map((text) => element("td", text)));
  // A number that has lost digits here would name another key.
  if (typeof key !== "number" || Number.isSafeInteger(key) || !Number.isInteger(key)) row.lastChild.append(erase);
  const after = [...keys.entries()].filter(([other]) => other > id).sort(([a], [b]) => (a < b ? -1 : 1))[0];
  $("keys").insertBefore(row, after?.[1] ?? null);
  keys.set(id, row);
}

// Reads the states of all keys for as long as the page is open.
async function watch() {
  for (;;) {
    try {
      const response = await ask("GET", "/v1/watch");
      keys.forEach((row) => row.remove());
      keys.clear();
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      let text = "";
      for (let part = await reader.read(); !part.done; part = await reader.read()) {
        const lines = (text + part.value).split("\n");
        text = lines.pop();
        lines.filter((line) => line.startsWith("data: ")).forEach((line) => show(JSON.parse(line.slice(6))));
      }
    } catch {
      // The node is gone, or wants a pass: it is asked again.
    }
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}

async function look() {
  try {
    const status = await json("GET", "/v1/status");
    const up = status.seats.filter(({ state }) => state === "self" || state === "connected").length;
    $("cluster").textContent = status.cluster;
    $("quorum").textContent = `${up} of ${status.cluster_size} seats are up: ${status.quorum ? "a quorum" : "no quorum"}`;
    $("quorum").className = status.quorum ? "yes" : "no";
    list($("seats"), status.seats.map(({ seat, state }) => element("li", `${seat}  ${state}`)));
    const [{ locks }, { elections }, { sessions }] = await Promise.all(
      ["locks", "elections", "sessions"].map((what) => json("GET", `/v1/${what}`)),
    );
    const items = locks.map(lockItem);
    items.push(
      ...elections.map(({ name, value, token, since }) =>
        element("li", `${name}: ${shown(value)}, token ${token}${when(since)}`),
      ),
    );
    list($("locks"), items);
    list($("sessions"), sessions.map(sessionItem));
  } catch (error) {
    $("quorum").textContent = error instanceof Problem ? error.message : "this node is not responding";
    $("quorum").className = "no";
  }
}

/** Shows items, unless they are shown already: a button must not vanish while somebody presses it. */
function list(where, items) {
  const text = (all) => [...all].map((item) => item.textContent).join("\n");
  if (text(where.children) !== text(items)) where.replaceChildren(...items);
}

function sessionItem({ session, holds }) {
  const held = holds.map(({ lock, election, key, value, since }) => {
    const what =
      lock !== undefined ? `lock ${lock}` : election !== undefined ? `election ${election}` : `key ${shown(key)}`;
    return `${what}${value === true ? "" : ` by ${shown(value)}`}${when(since)}`;
  });
  return element("li", `${session}: ${held.join("; ")}`);
}

const when = (since) => (since ? `, since ${new Date(since).toLocaleString()}` : "");

function lockItem({ name, token, value, since }) {
  const who = value === true || held.has(name) ? "" : `, ${shown(value)}`;
  const item = element("li", `${name}, token ${token}${who}${when(since)}`);
  if (held.has(name)) {
    const release = element("button", "Release", { className: "quiet", type: "button" });
    release.setAttribute("aria-label", `Release ${name}`);
    release.onclick = doing(async () => {
      await ask("DELETE", `${path("locks", name)}?session=${held.get(name)}`);
      held.delete(name);
      await look();
      return `${name} is released`;
    });
    item.append(release);
  }
  return item;
}

$("put-form").onsubmit = doing(async () => {
  const key = $("key").value;
  const options = `erasable=${$("erasable").checked}&mutable=${$("mutable").checked}`;
  const put = await json("PUT", `${path("kv", key)}?${options}`, $("value").value || '""');
  return `${put.won ? "Put" : "Already set"}: ${report(key, put)}`;
});
$("set").onclick = doing(async () => {
  if (!$("put-form").reportValidity()) return;
  const key = $("key").value;
  return `Set: ${report(key, await json("PUT", `${path("kv", key)}?set`, $("value").value || '""'))}`;
});
$("swap").onclick = doing(async () => {
  if (!$("put-form").reportValidity()) return;
  const [key, version] = [$("key").value, $("version").value.trim()];
  if (!/^\d+\.\d+$/.test(version)) throw new Problem("A swap needs a version such as 0.3: get a mutable key first");
  return `Swapped: ${report(key, await json("PUT", path("kv", key), $("value").value || '""', version))}`;
});
$("get").onclick = doing(async () => {
  const key = $("key").value;
  const found = await json("GET", path("kv", key));
  return report(key, found);
});
$("lock-form").onsubmit = doing(async () => {
  const name = $("lock-name").value;
  const { session, token } = await json("POST", `${path("locks", name)}?wait=0s`);
  held.set(name, session);
  await look();
  return `This page holds ${name} with token ${token}`;
});
$("pass-form").onsubmit = (event) => {
  event.preventDefault();
  pass = $("pass").value;
  sessionStorage.setItem("pass", pass);
  $("pass-form").hidden = true;
  look();
};

setInterval(() => {
  for (const [name, session] of held) {
    ask("PUT", `/v1/sessions/${session}`).catch((error) => {
      if (error.status !== 404) return;
      held.delete(name);
      say(`Lost the lock ${name}`, true);
    });
  }
}, 3000);
setInterval(look, 2000);
look();
watch();
