// The bindings that only this build has. The build replaces this file with the generated one.

/** A call in progress, for `settle`. */
export interface Call {
  result(): Promise<unknown>;
}

export interface Handle {
  free(): void;
}

export interface Node {
  handle(): Handle;
  accept(socket: object): void;
  advertise(addresses: string[]): void;
  isCopied(): boolean;
  metrics(memory: number, expiry: number | undefined, isValid: boolean): string;
}

export interface Recovery {
  plan(): Uint8Array;
  run(): Call;
  free(): void;
}

export class Instance {
  constructor(peers: string[], size: number, setup: object, clock: object);
  peers(): Uint8Array;
  accept(socket: object): void;
  run(io: object, client: Handle, entropy: Uint8Array): Call;
  planRecovery(): Call;
  free(): void;
}

export function newRecord(cluster: string, id: Uint8Array, hasCluster: boolean): Uint8Array;
export function readRecord(record: Uint8Array): Uint8Array;
export function adoptStore(record: Uint8Array, entries: Uint8Array[]): Uint8Array | undefined;
export function readBackupFrame(frame: Uint8Array): Uint8Array;
export function initSync(options: { module: WebAssembly.Module }): unknown;
