// The code of docs/guide/database.md: first the page's, then that of its worker.

import { PaxosError, join } from "paxoskv";

const election = (await join("app")).election("notes");
serve();

/** Adds a note, if there is a text, and gives the texts of all notes. */
export async function notes(text = "") {
  const note = text && JSON.stringify({ id: crypto.randomUUID(), text });
  for (;;) {
    try {
      return (await election.call(note)).value;
    } catch (error) {
      // The leader has gone, and may have written the note. The next one knows it by its id.
      if (!(error instanceof PaxosError && error.code === "Timeout")) throw error;
    }
  }
}

async function serve() {
  for (;;) {
    const office = await election.campaign(null);
    const worker = new Worker(new URL("notes-worker.js", import.meta.url), { type: "module" });
    for await (const request of office.messages()) {
      worker.postMessage(request.data);
      const answer = await new Promise((done) => (worker.onmessage = ({ data }) => done(data)));
      await request.answer(answer).catch(console.error); // it may be too long
    }
    worker.terminate();
  }
}

// notes-worker.js
const opened = open();
onmessage = async ({ data }) => postMessage(await add(data).catch(() => null)); // null: it is not written

async function add(note = "") {
  const file = await opened;
  const bytes = new Uint8Array(file.getSize());
  file.read(bytes, { at: 0 });
  const end = bytes.lastIndexOf(10) + 1; // a last line without a line break was not written to its end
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
      await new Promise((later) => setTimeout(later, 100)); // the last leader may still have it open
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
