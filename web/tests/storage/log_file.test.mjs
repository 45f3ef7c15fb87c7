// The log formats of the file store, under the faults that `node/src/storage/tests/bytes.rs` applies to the native one.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { concat } from "../../js/common/decode.js";
import { LogFile, SECTOR, hasHeader } from "../../js/storage/log_file.js";
import { parseV1 } from "../../js/storage/log_file_v1.js";
import { sealsBy, toBytes } from "../../js/storage/seal.js";

/** The checksum of `src/ports/log.rs`, several times as fast as through the WebAssembly. */
const checksum = (key, value) =>
  createHash("sha256").update(toBytes(key.length)).update(key).update(value).digest().subarray(0, 8);
const seals = sealsBy(checksum);

class Damaged extends Error {}

const body = (length, byte) => new Uint8Array(length).fill(byte);
const hex = (bodies) => bodies.map((bytes) => Buffer.from(bytes).toString("hex")).join();

/** The bodies in a file, or "refused". */
function read(bytes) {
  const damaged = (what) => new Damaged(what);
  try {
    return hex(hasHeader(bytes) ? new LogFile(seals).parse(bytes, damaged) : parseV1(bytes, seals, damaged));
  } catch (error) {
    if (error instanceof Damaged) return "refused";
    throw error;
  }
}

/** A file's content once it is made, and after each append. */
function history(initial, appended) {
  const layout = new LogFile(seals);
  const made = layout.create(initial, appended.reduce((sum, { length }) => sum + length + 64, SECTOR));
  const states = [{ bytes: concat([made, new Uint8Array(layout.reserved - made.length)]), end: layout.end }];
  for (const next of appended) {
    const [start, bytes] = [layout.end, states.at(-1).bytes.slice()];
    bytes.set(layout.append(next), start);
    states.push({ bytes, start, end: layout.end });
  }
  return states;
}

/** The same in the first format, whose files grow with each append. */
function historyV1(initial, appended) {
  const record = (bytes, index) => concat([seals.seal(index, toBytes(bytes.length)), seals.seal(index, bytes)]);
  const records = [...initial, body(0), ...appended].map(record);
  const upTo = (count) => concat(records.slice(0, initial.length + 1 + count));
  return [upTo(0), ...appended.map((_, at) => upTo(at + 1))].map((bytes, at, all) => {
    return { bytes, start: all[at - 1]?.length, end: bytes.length };
  });
}

const CHANGES = [(byte, at) => byte ^ (1 << at % 8), (byte) => ~byte, (byte) => (byte === 0 ? 0xa5 : 0)];
const changed = (bytes, at, change) => bytes.with(at, change(bytes[at], at));
const zeroed = (bytes, from, to) => bytes.slice().fill(0, from, to);

/** Every subset of a write's sectors may be missing after a power cut. */
function* withoutSectors({ bytes, start, end }) {
  const sectors = [];
  for (let at = start - (start % SECTOR); at < end; at += SECTOR) sectors.push(at);
  for (let subset = 1; subset < 2 ** sectors.length; subset++) {
    const torn = bytes.slice();
    sectors.forEach((at, bit) => subset & (1 << bit) && torn.fill(0, Math.max(at, start), at + SECTOR));
    yield torn;
  }
}

// The first format cannot tell a value of zeros from a missing sector.
for (const [format, write, filler] of [["current format", history, 0], ["first format", historyV1, 9]]) {
  const initial = [body(37, 1), body(600, 0)];
  const appended = [body(1, 2), body(310, 3), body(1100, filler)];

  test(`${format}: a changed byte is refused or harmless`, () => {
    const { bytes, end } = write(initial, appended).at(-1);
    const whole = hex([...initial, ...appended]);
    assert.equal(read(bytes), whole);
    let refused = 0;
    for (let at = 0; at < bytes.length; at++) {
      for (const change of CHANGES) {
        const found = read(changed(bytes, at, change));
        assert.ok(found === "refused" || found === whole, `a change of byte ${at} went unnoticed`);
        refused += found === "refused";
      }
    }
    assert.ok(refused > 0.95 * CHANGES.length * end, `${refused} changes of ${end} bytes were refused`);
  });

  test(`${format}: a write that lacks sectors is gone or whole`, () => {
    // The write starts at each offset near the end of a sector.
    for (let before = 430; before < 520; before++) {
      const [first, second] = [body(before, 1), body(1100, 7)];
      for (const torn of withoutSectors(write([], [first, second]).at(-1))) {
        assert.ok([hex([first]), hex([first, second])].includes(read(torn)), `after a body of ${before} bytes`);
      }
    }
  });

  test(`${format}: a sector that is lost before a later record is refused`, () => {
    const { bytes, start } = write(initial, [body(900, 4), body(900, 5), body(900, 6)]).at(-1);
    for (let at = 0; at + SECTOR <= start; at += SECTOR) {
      assert.equal(read(zeroed(bytes, at, at + SECTOR)), "refused", `the sector at ${at}`);
    }
  });
}

test("a write that is cut at any byte is gone or whole", () => {
  for (const length of [1, 100, 130, 145, 146, 160, 511, 512, 513, 1000]) {
    const [first, second] = [body(333, 1), body(length, 0)];
    const { bytes, start, end } = history([], [first, second]).at(-1);
    for (let cut = start; cut < end; cut++) {
      assert.ok([hex([first]), hex([first, second])].includes(read(zeroed(bytes, cut))), `${length} cut at ${cut}`);
    }
    const old = historyV1([], [first, second]).at(-1);
    for (let cut = old.start; cut < old.end; cut++) assert.equal(read(old.bytes.subarray(0, cut)), hex([first]));
  }
});

test("every prefix of a file is refused", () => {
  const { bytes } = history([body(37, 1)], [body(310, 3), body(700, 0)]).at(-1);
  for (let cut = 0; cut < bytes.length; cut++) assert.equal(read(bytes.subarray(0, cut)), "refused", `${cut} bytes`);
});

test("the loss of the records that a file was made with is refused", () => {
  const { bytes, end } = history([body(700, 1), body(700, 2)], []).at(-1);
  for (let at = 0; at < end; at += SECTOR) assert.equal(read(zeroed(bytes, at)), "refused", `from ${at} on`);
});

test("a changed byte in the last acknowledged record is refused when the next write is torn", () => {
  const [, acknowledged, next] = history([], [body(700, 0), body(700, 1)]);
  for (const torn of withoutSectors(next)) {
    for (let at = acknowledged.start; at < acknowledged.end - 1; at++) {
      assert.equal(read(changed(torn, at, CHANGES[0])), "refused", `byte ${at}`);
    }
  }
});

test("a value that looks like a record does not make a torn write look like damage", () => {
  const first = body(40, 1);
  const image = history([], [first]).at(-1).bytes.subarray(SECTOR, SECTOR + 188);
  const { bytes, start, end } = history([], [first, concat(Array(6).fill(image))]).at(-1);
  for (let cut = start; cut < end - 8; cut += 7) assert.equal(read(zeroed(bytes, cut)), hex([first]), `cut at ${cut}`);
});
