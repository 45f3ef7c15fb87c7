// Types of the DOM library, for programs that are compiled without it, as under Node.

type Globals = typeof globalThis;

export type Bytes = Globals extends { Crypto: { prototype: { subtle: { digest(a: never, data: infer B): unknown } } } }
  ? B
  : ArrayBufferView | ArrayBuffer;

export type WasmModule = Globals extends { WebAssembly: { Module: { prototype: infer M } } } ? M : object;

export type DatabaseKey = Globals extends { IDBCursor: { prototype: { key: infer K } } } ? K : PlainKey;

type PlainKey = string | number | Date | Bytes | PlainKey[];
