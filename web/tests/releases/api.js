// Checks the members and options of a frozen `api.json` on live objects. It has no imports, so a test can hand it to a
// page.

const CANCELLED = new Error("cancelled");

/** A valid value of each option. */
const SAMPLES = {
  ...{ signal: AbortSignal.abort(CANCELLED), timeout: 1000, bucket: "b", session: "s", until: 1, expiresIn: 1 },
  ...{ erasable: true, boundTo: "k", boundToBucket: "b", local: true, wait: true, from: 1, droppable: true, with: 4 },
  ...{ mode: "shared", ifAvailable: true, steal: true, by: "anna", clusterSize: 3, transport: "tabs", seat: 1 },
  ...{ ws: "ws://127.0.0.1:1", libp2p: "/ip4/127.0.0.1/tcp/1/ws", ticket: "PAXOSKV:", secret: "s", spare: true },
  ...{ autoReplace: 100, memory: true, data: "d", persist: false, sessionSilence: 100, sessionGrace: 100 },
  ...{ suspendAfter: 100, peerTimeout: 100, heartbeat: 100, maxKey: 100, maxValue: 100 },
  ...{ mutable: true, ifVersion: "0.0", ttl: 5000, onQuorum() {}, links() {}, storage() {} },
  ...{ quota: 1 << 30, onReset() {}, consistent: true, endWithSession: true, throwOnLeave: true },
  ...{ limit: 2, changeTtl: true, retry: true, rejoin: true, onCleared() {}, value: 1, concurrent: true, onLead() {} },
};

/** The options that are valid only with others. */
const COMPANIONS = { changeTtl: { ttl: SAMPLES.ttl }, onCleared: { rejoin: true } };

/** The arguments before the options, where they are not just one name. */
const ARGUMENTS = {
  ...{ "Cluster.put": ["k", 1], "Cluster.register": ["k", 1], "Cluster.barrier": ["k", 1], "Cluster.resize": [3] },
  ...{ "Cluster.send": ["s", 1], "Cluster.call": ["s", 1], "Cluster.replace": [3] },
  ...{ "Cluster.set": ["k", 1], "Cluster.swap": ["k", "0.0", 1], "Cluster.update": ["k", () => 1] },
  ...{ "Election.serve": [() => 1], "Presence.list": [], "Presence.watch": [] },
};
const WITHOUT_ARGUMENTS =
  /\.(locks|query|openSession|messages|status|statuses|states|leader|observe|upgrade|finishUpgrade)$/;

/** An object of each type that has methods or that a call returns. */
async function objectsOf(cluster, { types }) {
  const election = cluster.election("chair");
  const held = await election.campaign("anna");
  const inbox = cluster.messages();
  await cluster.send(await cluster.session, "hello");
  const objects = { Cluster: cluster, Election: election, Held: held, "Iteration<unknown>": inbox };
  objects.Message = (await inbox.next()).value;
  objects.Chosen = await cluster.put("key", 1, types.Chosen.includes("revision") ? { mutable: true } : {});
  objects.Found = await cluster.get("key");
  objects.State = (await cluster.watch("key").next()).value;
  await cluster.lock("door", (lock) => void (objects.HeldLock = lock));
  if (types.Presence) objects.Presence = cluster.presence;
  if (types.TabCluster) objects.TabCluster = cluster;
  if (!types.Cluster.includes("status")) return objects;
  if (types.Upgrade) objects.Upgrade = await cluster.upgrade();
  objects.Session = await cluster.session;
  objects.Status = await cluster.status();
  objects.Listed = (await cluster.keys().next()).value;
  objects.KeyState = (await cluster.watchPrefix().next()).value;
  await cluster.lock("door", async () => {
    [objects.LockInfo] = (await cluster.query()).held;
  });
  return objects;
}

/** A healthy cluster omits these, so only their types are checked. */
const OPTIONAL = ["Status.warnings"];

/** The listed members that these objects lack. */
export function missingMembers(objects, { types }) {
  return Object.entries(objects).flatMap(([type, object]) =>
    (types[type] ?? []).filter((member) => !(member in object)).map((member) => `${type}.${member}`),
  );
}

/** Resolves to the listed members and options that an entry lacks, and to the number of options that were tried. */
export async function check({ join }, name, listed) {
  const objects = await objectsOf(await join(name), listed);
  const missing = missingMembers(objects, listed).filter((member) => !OPTIONAL.includes(member));
  let tried = 0;
  for (const [call, options] of Object.entries(listed.options)) {
    const [type, method] = call.split(".");
    const target = call === "join" ? join : objects[type][method].bind(objects[type]);
    const before = ARGUMENTS[call.replace("TabCluster", "Cluster")] ?? (WITHOUT_ARGUMENTS.test(call) ? [] : ["k"]);
    // `http` and `strict` go with a pass only: see `tests/e2e/npm/http/cross_origin.rs`.
    for (const option of options.filter((option) => !["http", "strict"].includes(option))) {
      if (!(option in SAMPLES)) throw new Error(`there is no sample of the option ${option}`);
      try {
        await target(...before, { ...COMPANIONS[option], [option]: SAMPLES[option], signal: SAMPLES.signal }, () => {});
      } catch (error) {
        if (error !== CANCELLED) missing.push(`${call}({ ${option} }): ${error.message}`);
      }
      tried += 1;
    }
  }
  return { missing, tried };
}

/** TypeScript that compiles only if each entry has the listed values, types and members. */
export function programOf(entries) {
  const lines = entries.flatMap(([name, { values, types }], at) => [
    `import type * as entry${at} from "${name}";`,
    `export type Values${at} = Pick<typeof entry${at}, ${union(values)}>;`,
    ...Object.entries(types).map(([type, members], n) => {
      return `export type Type${at}_${n} = Pick<entry${at}.${type}, ${union(members)}>;`;
    }),
  ]);
  return lines.join("\n");
}

const union = (names) => names.map((name) => JSON.stringify(name)).join(" | ") || "never";
