// The keys of a bucket as they change, and the form that puts, gets and erases.

import { SELF } from "./config.js";
import { $, code, each, el, isUsable, duration, replay, setText, setUsable, strong, svg } from "./dom.js";
import { hue } from "./names.js";
import { log, showError } from "./timeline.js";
import { identity, parse, show, version, versionLabel } from "./value.js";

/** Rows in the table at most. */
const ROWS = 500;
/** Lines in the timeline for changes of keys, in a second. */
const LINES = 8;

export class Keys {
  #cluster;
  #peers;
  #record;
  #changed;
  #signal;
  #watching = new AbortController();
  #rows = new Map();
  #live = 0;
  /** Whether the rows are from a node without a quorum, for which a watch would wait. */
  #isLocal = false;
  #calling = null;
  /** The key last picked from the table, with its text. Some keys, such as bytes, cannot be typed. */
  #picked = null;
  #ownerless = [];
  /** The leases of this tab’s own puts. A state shows only the owner. */
  #madeHere = new Map();
  #burst = { since: 0, lines: 0, more: 0 };

  /** `record` is called with the time of each put, `changed` when a key has changed. */
  constructor({ record, changed, watch }) {
    this.#record = record;
    this.#changed = changed;
    $("put-form").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#call("Put", () => this.#put("put"));
    });
    $("set").addEventListener("click", () => this.#call("Set", () => (ifVersion() ? this.#swap() : this.#put("set"))));
    $("get").addEventListener("click", () => this.#call("Get", () => this.#get()));
    $("erase").addEventListener("click", () => this.#call("Erase", () => this.#erase()));
    $("give-up").addEventListener("click", () => {
      this.#calling?.abort();
      $("key").focus();
    });
    let soon;
    const list = () => {
      clearTimeout(soon);
      soon = setTimeout(() => this.#cluster && this.#list(), 250);
    };
    $("prefix").addEventListener("input", list);
    $("bucket").addEventListener("input", list);
    $("keys-body").addEventListener("click", ({ target }) => {
      const button = target.closest("button");
      const row = this.#rows.get(button?.closest("tr").dataset.key);
      if (!row) return;
      $("key").value = asTyped(row.state.key);
      this.#picked = { text: $("key").value, key: row.state.key };
      if (button.dataset.action === "watch") watch(row.state.key, this.#bucket());
      else $("value").focus();
    });
  }

  attach(cluster, peers, signal) {
    this.#cluster = cluster;
    this.#peers = peers;
    this.#signal = signal;
    signal.addEventListener("abort", () => {
      this.#cluster = null;
      this.#watching.abort();
      this.#calling?.abort();
    });
    this.#list();
  }

  /** Some names of tabs, or the buzzer's key, have changed. */
  redraw() {
    for (const row of this.#rows.values()) this.#draw(row);
    this.#count();
  }

  /** Lists the keys again if a node's quorum has come or gone. */
  followQuorum() {
    if (this.#cluster && this.#isLocal !== this.#cluster.lacksQuorum) this.#list();
  }

  #key() {
    return this.#picked?.text === $("key").value ? this.#picked.key : parse($("key").value).value;
  }

  #bucket() {
    return $("bucket").value.trim() || undefined;
  }

  async #list() {
    this.#watching.abort();
    this.#watching = new AbortController();
    const { signal } = this.#watching;
    if (this.#signal.aborted) return;
    this.#rows.clear();
    this.#ownerless = [];
    this.#live = 0;
    this.#isLocal = this.#cluster.lacksQuorum === true;
    $("keys-body").replaceChildren();
    this.#count();
    const since = performance.now();
    try {
      const [prefix, bucket, local] = [$("prefix").value, this.#bucket(), this.#isLocal];
      const cluster = this.#cluster;
      const states = local ? cluster.keys(prefix, { bucket, local }) : cluster.watchPrefix(prefix, { bucket });
      await each(states, signal, (state) => this.#update(state, local || performance.now() - since < 400));
    } catch (error) {
      if (!signal.aborted) showError("List keys", error);
    }
  }

  #update(state, old) {
    const id = identity(state.key);
    let row = this.#rows.get(id);
    if (!row) {
      if (state.vacant || this.#rows.size >= ROWS) return;
      row = this.#newRow(id);
    }
    const was = row.state && !row.state.vacant;
    this.#live += Number(!state.vacant) - Number(Boolean(was));
    row.state = state;
    this.#draw(row);
    this.#count();
    if (!state.vacant && !("owner" in state)) this.#fetchOwner(row);
    if (old) return;
    replay(row.element, "fresh");
    this.#changed();
    this.#log(state);
  }

  /** A state may come without its owner. Missing owners are fetched one by one, in the order of the states. */
  async #fetchOwner(row) {
    // Each listing has a queue of its own, since an owner may take long to come.
    const ownerless = this.#ownerless;
    if (ownerless.push(row) > 1) return;
    const { signal } = this.#watching;
    for (; ownerless.length && !signal.aborted; ownerless.shift()) {
      const { state } = ownerless[0];
      if (state.vacant || "owner" in state) continue;
      try {
        state.owner = await this.#cluster.owner(state.key, { bucket: this.#bucket(), signal });
        this.#draw(ownerless[0]);
      } catch {
        // The listing reports the error. The owner stays unknown.
      }
    }
  }

  #newRow(id) {
    const element = el(
      "tr",
      { "data-key": id },
      el(
        "th",
        { scope: "row" },
        el("button", { type: "button", class: "link", "data-action": "use", title: "Use this key in the form" }),
        el("span", { class: "lease-too" }),
      ),
      el("td", { class: "shown" }, el("span")),
      el("td", { class: "number" }),
      el("td", { class: "lease" }),
      el(
        "td",
        { class: "acts" },
        el(
          "button",
          { type: "button", class: "icon quiet", "data-action": "watch", "aria-label": `Watch ${id}`, title: "Watch" },
          eye(),
        ),
      ),
    );
    const row = { element, state: null };
    const after = [...this.#rows.keys()].filter((other) => other > id).sort()[0];
    $("keys-body").insertBefore(element, after === undefined ? null : this.#rows.get(after).element);
    this.#rows.set(id, row);
    return row;
  }

  #draw({ element, state }) {
    const [key, value, generation, lease] = element.children;
    element.dataset.vacant = String(Boolean(state.vacant));
    element.dataset.generation = state.generation;
    setText(key.firstElementChild, show(state.key, 80));
    const shown = state.vacant ? "vacant" : show(state.value);
    setText(value.firstElementChild, shown);
    value.title = shown;
    setText(generation, version(state));
    lease.replaceChildren(...this.#lease(state));
    key.lastElementChild.replaceChildren(...this.#lease(state));
  }

  #lease(state) {
    if (state.vacant) return ["can be put again"];
    const { until, erasable, known } = this.#madeHere.get(this.#name(state)) ?? {};
    const parts = [];
    if (state.owner) parts.push("with ", this.#owner(state.owner), " ");
    if (until) parts.push(`until ${until.toLocaleTimeString([], { hour12: false })} `);
    if (state.revision !== undefined) parts.push("mutable");
    else if (erasable) parts.push("until erased");
    if (parts.length) return parts;
    if (!("owner" in state)) return ["…"];
    return [known ? "permanent" : "no session"];
  }

  /** Names one generation of a key of the bucket that is shown. */
  #name({ key, generation }) {
    return `${this.#bucket() ?? ""}/${identity(key)}/${generation}`;
  }

  #owner(session) {
    const name = this.#peers.bySession(session);
    const mine = session === this.#peers.session?.id;
    const chip = el(
      "span",
      { class: "chip", title: `session ${session}`, "data-owner": name ?? session },
      mine ? `this ${SELF}` : (name ?? `${session.slice(0, 6)}…`),
    );
    if (name) chip.style.setProperty("--hue", hue(name));
    return chip;
  }

  #count() {
    const bucket = this.#bucket();
    const where = bucket ? ` in bucket ${bucket}` : "";
    const full = this.#rows.size >= ROWS ? ", more are not shown" : "";
    const buzzer = $("buzzer-key");
    buzzer.hidden = Boolean(bucket || $("prefix").value);
    const live = this.#live + (buzzer.hidden ? 0 : buzzer.childElementCount);
    const outdated = this.#isLocal ? ", which may be outdated without a quorum" : "";
    setText($("keys-count"), `${live || "No"} ${live === 1 ? "key" : "keys"}${where}${full}${outdated}`);
  }

  /** Logs a change. A burst becomes a few lines and a number. */
  #log(state) {
    const burst = this.#burst;
    const now = performance.now();
    if (now - burst.since > 1000) Object.assign(burst, { since: now, lines: 0, more: 0 });
    if (burst.lines >= LINES) {
      if (burst.more === 0) {
        setTimeout(() => log("key", `… and ${burst.more} more key changes`), 1000);
      }
      burst.more += 1;
      return;
    }
    burst.lines += 1;
    const key = code(show(state.key, 60));
    if (state.vacant) return log("key", key, " is vacant, next generation ", strong(String(state.generation)));
    const whose = state.owner ? [", bound to ", this.#owner(state.owner)] : [];
    return log(
      "key",
      key,
      " is ",
      code(show(state.value, 60)),
      `, ${versionLabel(state)} `,
      strong(version(state)),
      ...whose,
    );
  }

  /** One call at a time, which can be given up: without a quorum it waits for as long as it takes. */
  async #call(doing, run) {
    const buttons = [$("put"), $("set"), $("get"), $("erase")];
    if (!isUsable(buttons[0])) return;
    if (!this.#cluster) {
      this.#outcome("wrong", `This ${SELF} is not in the cluster.`);
      return;
    }
    if ($("key").value === "") {
      this.#outcome("wrong", "Enter a key: text or JSON.");
      $("key").focus();
      return;
    }
    this.#calling = new AbortController();
    const waiting = setTimeout(() => {
      this.#outcome("waiting", `${doing} is waiting for a quorum …`);
      $("give-up").hidden = false;
    }, 300);
    for (const button of buttons) setUsable(button, false);
    try {
      this.#outcome(...(await run()));
    } catch (error) {
      if (this.#calling.signal.aborted) {
        this.#outcome("none", "Cancelled. It may still take effect.");
      } else {
        this.#outcome("wrong", error?.message ?? String(error));
        showError(`${doing} ${$("key").value}`, error);
      }
    } finally {
      clearTimeout(waiting);
      for (const button of buttons) setUsable(button, true);
      $("give-up").hidden = true;
    }
  }

  #outcome(outcome, ...parts) {
    const result = $("result");
    result.dataset.outcome = outcome;
    result.replaceChildren(...parts);
    // The keyboard can scroll what has the focus.
    if (result.scrollHeight > result.clientHeight) result.tabIndex = 0;
    else result.removeAttribute("tabindex");
  }

  async #put(method) {
    if (ifVersion()) return ["wrong", "Put takes no version. Use Set, or clear “if version”."];
    const key = this.#key();
    const { value, kind } = parse($("value").value);
    const seconds = Number($("until").value);
    const options = { bucket: this.#bucket(), signal: this.#calling.signal };
    if (method === "put" && $("erasable").checked) options.erasable = true;
    if (method === "put" && $("mutable").checked) options.mutable = true;
    if (seconds) options.expiresIn = seconds * 1000;
    if ($("bound").checked) options.session = this.#cluster.session;
    const began = performance.now();
    const chosen = await this.#cluster[method](key, value, options);
    const took = performance.now() - began;
    if (method === "put") this.#record(took);
    const now = [...describe(chosen), `, ${duration(took)}`];
    if (chosen.won && !chosen.revision) this.#remember({ key, generation: chosen.generation }, options);
    if (chosen.won) return ["won", method === "set" ? "Set: " : "Won: ", ...now, ` (read as ${kind})`];
    log("call", "Put ", code(show(key, 60)), " lost: ", code(show(chosen.value, 60)), " was chosen first");
    return ["lost", "Already set: ", ...now];
  }

  async #swap() {
    if ($("bound").checked || $("until").value) return ["wrong", "A swap cannot add leases. Clear those options."];
    const [key, value] = [this.#key(), parse($("value").value).value];
    const options = { bucket: this.#bucket(), signal: this.#calling.signal };
    const chosen = await this.#cluster.swap(key, ifVersion(), value, options);
    if (!chosen) return ["absent", "No value for ", code(show(key, 60))];
    return chosen.won ? ["won", "Swapped: ", ...describe(chosen)] : ["lost", "Not swapped: ", ...describe(chosen)];
  }

  #remember(state, { expiresIn, erasable }) {
    const until = expiresIn && new Date(Date.now() + expiresIn);
    this.#madeHere.set(this.#name(state), { until, erasable, known: true });
    if (this.#madeHere.size > ROWS) this.#madeHere.delete(this.#madeHere.keys().next().value);
    const row = this.#rows.get(identity(state.key));
    if (row) this.#draw(row);
  }

  async #get() {
    const key = this.#key();
    const began = performance.now();
    const found = await this.#cluster.get(key, { bucket: this.#bucket(), signal: this.#calling.signal });
    const took = duration(performance.now() - began);
    if (!found) return ["absent", "No value for ", code(show(key, 60)), `, ${took}`];
    return ["found", "Found: ", ...describe(found, Infinity), `, ${took}`];
  }

  async #erase() {
    const key = this.#key();
    const options = { bucket: this.#bucket(), signal: this.#calling.signal };
    if (ifVersion()) options.ifVersion = ifVersion();
    const erased = await this.#cluster.erase(key, options);
    if (!erased && options.ifVersion) return ["lost", code(show(key, 60)), ` is not at version ${options.ifVersion}`];
    if (!erased) return ["absent", "Nothing to erase for ", code(show(key, 60))];
    return ["erased", code(show(key, 60)), " is erased and can be put again"];
  }
}

const ifVersion = () => $("if-version").value.trim();

const describe = (found, most = 80) => [code(show(found.value, most)), `, ${versionLabel(found)} ${version(found)}`];

function eye() {
  return svg(
    "svg",
    { viewBox: "0 0 24 24", "aria-hidden": "true" },
    svg("path", { d: "M2 12s3.600-6.500 10-6.500S22 12 22 12s-3.600 6.500-10 6.500S2 12 2 12Z" }),
    svg("circle", { cx: 12, cy: 12, r: 3 }),
  );
}

/** The text that names this key when it is typed. */
function asTyped(key) {
  return typeof key === "string" && parse(key).kind === "text" ? key : show(key, Infinity);
}
