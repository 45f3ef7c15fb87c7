// The hooks for React: see docs/reference/react.md.

import { join } from "paxoskv";
import { useCluster, useKey, useLeader } from "paxoskv/react";

function Banner() {
  const cluster = useCluster(join, "app");
  const { held, leader } = useLeader(cluster, "chair", "anna"); // held: this tab leads
  const theme = useKey(cluster, "theme");
  return <p className={String(theme?.value)}>{held ? "This tab leads" : `${leader?.value} leads`}</p>;
}

export default Banner;
