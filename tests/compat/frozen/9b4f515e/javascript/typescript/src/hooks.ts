// The types of "paxoskv/react" and "paxoskv/messages".

import * as full from "paxoskv";
import type { Client } from "paxoskv/http";
import * as lite from "paxoskv/lite";
import { subscribe } from "paxoskv/messages";
import { type UseRoomOptions, useCluster, useKey, useMessages, usePrefix, usePresence, useRoom } from "paxoskv/react";
import * as rooms from "paxoskv/webrtc";

/** Fails to compile unless a hook's options name all those of `join`. A spread would not be checked for that. */
type NoneMissing<Names extends never> = Names;
export type OfRooms = NoneMissing<Exclude<keyof rooms.GuestOptions, keyof UseRoomOptions>>;

export function useEveryJoin(ticket: string, guest: rooms.GuestOptions, member: full.JoinOptions) {
  useCluster(rooms.join, ticket, guest) satisfies rooms.Room | undefined;
  useCluster(rooms.join, ticket, { vote: false, iceServers: async () => [] }) satisfies rooms.Room | undefined;
  useCluster(full.join, "demo", member) satisfies full.Cluster | undefined;
  useCluster(full.join, "", { ticket, seat: "free" }) satisfies full.Cluster | undefined;
  useCluster(lite.join, "demo", { transport: "tabs", throwOnLeave: true }) satisfies lite.Cluster | undefined;
  const client = useCluster(full.join, "", { ticket: "pass1.x", http: "/" }) satisfies Client | undefined;
  useKey(client, "theme");
  usePrefix(client, "config/");
  useRoom(rooms, { ...guest, ticket, vote: false, memberId: "anna" });
  // @ts-expect-error lite has no seats
  useCluster(lite.join, "demo", { seat: 1 });
  // @ts-expect-error the room assigns the seats
  useRoom(rooms, { ticket, seat: 1 });
}

export function useValues(opened: rooms.Room, tabs: lite.Cluster, held: full.Held) {
  const { room } = useRoom(opened);
  usePresence(room, { name: "anna" })?.map(({ value }) => value.name);
  usePrefix<number>(room, "score/")?.map((entry) => room?.swap(entry.key, entry, entry.value + 1));
  for (const mailbox of [opened, tabs, held]) subscribe<number>(mailbox, ({ data }) => data.toFixed())();
  useMessages<string>(room, ({ data }) => data.trim());
  // @ts-expect-error it is already open
  useRoom(opened, { vote: false });
  // @ts-expect-error presence needs the type `TabCluster`
  usePresence(tabs);
  // @ts-expect-error lite cannot watch a prefix
  usePrefix(tabs, "");
}
