// The parts of workerd's API that this directory uses. Cloudflare's own declarations conflict with those of the DOM,
// which the shared modules need.

declare module "cloudflare:workers" {
  export interface ObjectStorage {
    sql: { exec(query: string, ...values: unknown[]): Iterable<any> };
    transactionSync<T>(work: () => T): T;
    sync(): Promise<void>;
    get(key: string): Promise<any>;
    put(key: string, value: unknown): Promise<void>;
    deleteAll(): Promise<void>;
    getAlarm(): Promise<number | null>;
    setAlarm(at: number): Promise<void>;
    deleteAlarm(): Promise<void>;
  }

  export interface ObjectState {
    id: { equals(other: unknown): boolean };
    storage: ObjectStorage;
  }

  export class DurableObject {
    constructor(ctx: ObjectState, env: unknown);
    ctx: ObjectState;
  }
}

declare const WebSocketPair: new () => { 0: WebSocket; 1: WebSocket };

interface WebSocket {
  accept(): void;
}

interface ResponseInit {
  webSocket?: WebSocket;
}

interface SubtleCrypto {
  timingSafeEqual(one: Uint8Array, other: Uint8Array): boolean;
}
