"use client";

import { join } from "paxoskv";
import { useCluster, useLeader } from "paxoskv/react";

export default function Page() {
  const cluster = useCluster(join, "demo");
  const { held, leader } = useLeader(cluster, "chair", "anna");
  return <output>{held ? "this tab leads" : `${leader?.value ?? "nobody"} leads`}</output>;
}
