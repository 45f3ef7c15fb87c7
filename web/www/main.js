// The page with tabs or devices as its back end. It joins the cluster that its address names, and attaches the panels.

import { Buzzer } from "./buzzer.js";
import { ChangeSeats } from "./change_seats.js";
import { HOST, keepSecret, options, packageFor, SELF, settings } from "./config.js";
import { $, each, setText, strong } from "./dom.js";
import { offerToPersist, showStorage, showVotes } from "./durable.js";
import { Keys } from "./keys.js";
import { Latency } from "./latency.js";
import { LocksPanel } from "./locks_panel.js";
import { hue } from "./names.js";
import { Peers } from "./peers.js";
import { newRoomLink } from "./room_address.js";
import { RoomPanel } from "./room_panel.js";
import { adviceForNodes, adviceForTabs, drawSeats, named, ownSeats, pulse } from "./seats.js";
import { logChanges, showQuorum } from "./status.js";
import { log, showError } from "./timeline.js";
import { Watch } from "./watch.js";

const asked = settings();
const room = HOST === "device" ? new RoomPanel(draw) : null;
const buzzer = new Buzzer(() => keys.redraw());
const latency = new Latency();
const watch = new Watch();
const locks = new LocksPanel();
const changeSeats = new ChangeSeats();
const keys = new Keys({
  record: (ms) => latency.record(ms),
  changed: pulse,
  watch: (key, bucket) => watch.of(key, bucket),
});

let membership = new AbortController();
let status = emptyStatus();
let peers = null;
let cluster = null;

fillForm();
draw();
showVotes(null);
showStorage().catch((error) => showError("Read storage status", error));
offerToPersist();
start();

// A tab that comes back from the back/forward cache had left its cluster, so it joins again.
addEventListener("pageshow", ({ persisted }) => {
  if (!persisted) return;
  log("cluster", `This ${SELF} was restored and is rejoining`);
  start();
});
addEventListener("pagehide", () => membership.abort());
document.addEventListener("freeze", () => log("cluster", "The browser froze this tab"));
document.addEventListener("resume", () => log("cluster", `This ${SELF} resumed. Others may have taken its seats`));

async function start() {
  membership.abort();
  membership = new AbortController();
  const { signal } = membership;
  const before = cluster;
  peers = null;
  cluster = null;
  status = emptyStatus();
  document.body.dataset.state = "joining";
  draw();
  try {
    // The presence of rooms works in any cluster, also beside native nodes.
    const [entry, { Presence }] = await Promise.all([packageFor(asked), "../pkg/webrtc/presence.js"].map(load));
    await before?.leave();
    const joined = await (room ? room.enter(entry, signal) : entry.join(asked.name, options(asked)));
    if (signal.aborted) return void joined.leave();
    cluster = joined;
    document.body.dataset.state = "joined";
    cluster.closed.then((reason) => signal.aborted || room?.isLeaving || fail("Cluster membership", reason));
    log("cluster", `This ${SELF} joined `, room ? "the room" : strong(asked.name));
    peers = new Peers(room ? cluster.presence : new Presence(cluster));
    changeSeats.attach(cluster);
    latency.attach(cluster, signal);
    watch.attach(cluster, signal);
    locks.attach(cluster, peers, signal);
    keys.attach(cluster, peers, signal);
    const showPeers = () => {
      draw();
      keys.redraw();
    };
    reportFailure(signal, "Read who is here", peers.follow(signal, showPeers));
    reportFailure(signal, "Watch the buzzer", buzzer.follow(cluster, signal));
    reportFailure(
      signal,
      "Read cluster status",
      each(cluster.statuses(), signal, (now) => showStatus(now)),
    );
  } catch (error) {
    if (!signal.aborted) fail("Join", error);
  }
}

/** This tab is not in the cluster, or not any more. */
function fail(doing, reason) {
  membership.abort();
  status = emptyStatus();
  peers = null;
  document.body.dataset.state = "failed";
  draw();
  showError(doing, reason);
  room?.fail(reason);
}

async function load(module) {
  try {
    return await import(module);
  } catch (error) {
    throw Object.assign(new Error(error.message), { code: "Package" });
  }
}

function reportFailure(signal, doing, promise) {
  promise.catch((error) => signal.aborted || showError(doing, error));
}

function emptyStatus() {
  const seats = Array.from({ length: asked.size }, (_, at) => ({ seat: at + 1, state: "empty" }));
  return { clusterSize: asked.size, quorum: false, seats, observers: 0 };
}

function showStatus(now) {
  const before = status;
  status = now;
  const [own, wasOwn] = [ownSeats(now), ownSeats(before)];
  if (own.join() !== wasOwn.join()) {
    log("cluster", `This ${SELF} has `, strong(own.length ? named(own) : "no seat"));
    showVotes(own[0] ?? null);
    showStorage().catch(() => {});
  }
  for (const seat of now.seats) {
    const was = before.seats.find((other) => other.seat === seat.seat);
    if (seat.state === "self" && was?.state === "lost") log("cluster", `This ${SELF} took over seat `, strong(String(seat.seat)));
    if (seat.stolen && !was?.stolen) log("cluster", "Seat ", strong(String(seat.seat)), " was taken by force from a hung tab");
  }
  logChanges(before, now);
  peers?.setSeat(own[0] ?? null);
  draw();
}

function draw() {
  drawSeats(
    room?.withRoutes(status) ?? status,
    (seat) => (ownSeats(status).includes(seat) ? peers?.me : peers?.bySeat(seat)),
    peers?.withoutSeat() ?? [],
    asked.ws.length ? "a node" : `another ${SELF}`,
  );
  buzzer.show(peers);
  changeSeats.show(status);
  room?.show(status);
  const joined = document.body.dataset.state === "joined";
  const failed = document.body.dataset.state === "failed";
  const outside = failed ? `not in the ${room ? "room" : "cluster"}` : "joining …";
  showQuorum(joined ? status : outside);
  setText(
    $("advice"),
    joined
      ? advice()
      : failed
        ? `This ${SELF} is not in the cluster. See “Errors” for details.`
        : "Joining …",
  );
  const own = ownSeats(status);
  const me = peers?.me;
  document.body.dataset.seat = own[0] ?? "";
  $("me-is").hidden = !me;
  if (me) {
    setText($("me"), me);
    $("me").style.setProperty("--hue", hue(me));
    $("election-value").placeholder = me;
  }
  document.title = [me, own.length && named(own), asked.name].filter(Boolean).join(" · ") + " – PaxosKV";
}

function advice() {
  if (room) return room.describeConnections();
  return asked.ws.length ? adviceForNodes(status, asked.ws) : adviceForTabs(status);
}

function fillForm() {
  const menu = $("settings");
  addEventListener("keydown", ({ key }) => {
    if (key !== "Escape" || !menu.open) return;
    menu.open = false;
    menu.querySelector("summary").focus();
  });
  addEventListener("click", ({ target }) => {
    if (!menu.contains(target)) menu.open = false;
  });

  setText($("cluster-name"), asked.name);
  $("join-name").value = asked.name;
  $("join-size").value = asked.size;
  $("join-ws").value = asked.ws.join(" ");
  $("join-seats").value = asked.seats.join(" ");
  $("join-secret").value = asked.secret ?? "";
  $("join-form").addEventListener("submit", () => keepSecret($("join-secret").value));
  $("open-tab").href = location.href;
  $("invite").href = newRoomLink();
}
