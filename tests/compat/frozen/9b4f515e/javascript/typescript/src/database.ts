// The code of docs/recipes/tabs.md: first the page's, then that of its worker.

import { join } from "paxoskv";

const election = (await join("app", { rejoin: true })).election("notes");

let ask = (_note = "") => Promise.resolve();
election.serve((note) => ask(String(note)), {
  onLead({ signal }) {
    const worker = new Worker(new URL("notes-worker.js", import.meta.url), { type: "module" });
    signal.onabort = () => worker.terminate();
    ask = (note) => {
      worker.postMessage(note);
      return new Promise((done) => (worker.onmessage = ({ data }) => done(data)));
    };
  },
});

/** Adds a note unless `text` is empty, and returns all notes. */
export async function notes(text = "") {
  const note = text && JSON.stringify({ id: crypto.randomUUID(), text });
  // A leader that dies may have written the note. The next leader detects duplicates by ID.
  return (await election.call(note, { retry: true })).value;
}

// notes-worker.js
const opened = open();
onmessage = async ({ data }) => postMessage(await add(data).catch(() => null)); // null if the write failed

async function add(note = "") {
  const file = await opened;
  const bytes = new Uint8Array(file.getSize());
  file.read(bytes, { at: 0 });
  const end = bytes.lastIndexOf(10) + 1; // ignore a partially written last line
  const lines = new TextDecoder().decode(bytes.subarray(0, end)).split("\n").slice(0, -1);
  if (note && !lines.includes(note)) {
    file.write(new TextEncoder().encode(`${note}\n`), { at: end });
    file.flush();
    lines.push(note);
  }
  return lines.map((line) => JSON.parse(line).text);
}

async function open() {
  const folder = await navigator.storage.getDirectory();
  const handle = await folder.getFileHandle("notes", { create: true });
  for (;;) {
    try {
      return await handle.createSyncAccessHandle();
    } catch {
      await new Promise((later) => setTimeout(later, 100)); // the previous leader may still have it open
    }
  }
}

// Only workers have these, and the types here are those of pages.
declare global {
  interface FileSystemFileHandle {
    createSyncAccessHandle(): Promise<FileSystemSyncAccessHandle>;
  }
  interface FileSystemSyncAccessHandle {
    getSize(): number;
    read(bytes: Uint8Array, options: { at: number }): number;
    write(bytes: Uint8Array, options: { at: number }): number;
    flush(): void;
  }
}
