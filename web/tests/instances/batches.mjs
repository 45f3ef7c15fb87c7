// A fixed sequence of batches in the format of `src/entries.rs`, and the records that they leave.

function withLength(bytes) {
  const length = Buffer.alloc(4);
  length.writeUInt32LE(bytes.length);
  return Buffer.concat([length, bytes]);
}

const putBytes = (key, value) => Buffer.concat([Buffer.of(1), withLength(Buffer.from(key)), withLength(value)]);
const remove = (key) => Buffer.concat([Buffer.of(0), withLength(Buffer.from(key))]);

export const put = (key, size, byte) => putBytes(key, Buffer.alloc(size, byte));

/** Overwrites one key, removes another, and adds a small one that stays, so that no lost batch goes unnoticed. */
export function batch(n) {
  const count = Buffer.alloc(4);
  count.writeUInt32LE(n + 1);
  const size = n % 50 === 0 ? 300_000 : 30_000 + n;
  const changes = [put(`large/${n % 61}`, size, n), put(`small/${n}`, 3, n), remove(`large/${(n * 7) % 67}`)];
  return Buffer.concat([...changes, putBytes("count", count)]);
}

export function replay(entries, records = new Map()) {
  for (const entry of entries) {
    const bytes = Buffer.from(entry);
    for (let at = 0; at < bytes.length; ) {
      const field = () => bytes.subarray(at + 4, (at += 4 + bytes.readUInt32LE(at)));
      if (bytes[at++]) records.set(String(field()), Buffer.from(field()));
      else records.delete(String(field()));
    }
  }
  return records;
}

export function recordsAfter(count) {
  const records = new Map();
  for (let n = 0; n < count; n++) replay([batch(n)], records);
  return records;
}
