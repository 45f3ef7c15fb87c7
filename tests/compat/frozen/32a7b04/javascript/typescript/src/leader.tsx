// One tab of the page leads, and all see which: with React.

import { StrictMode } from "react";
import { createRoot } from "react-dom/client";

import { join } from "paxoskv";
import { useCluster, useKey, useLeader } from "paxoskv/react";

const me = `tab-${crypto.randomUUID().slice(0, 4)}`;

function App() {
  const cluster = useCluster(join, "leader");
  const { held, leader } = useLeader<string>(cluster, "chair", me);
  const theme = useKey<string>(cluster, "theme");
  if (!cluster) return <p>Joining …</p>;
  return (
    <main>
      <p id="leader">{held ? `This tab leads, token ${held.fencingToken}` : `${leader?.value ?? "Nobody"} leads`}</p>
      <p id="theme">{theme?.vacant === false ? `The theme is ${theme.value}` : "There is no theme"}</p>
      <button onClick={() => cluster.put("theme", "dark")}>Dark</button>
    </main>
  );
}

const root = document.createElement("div");
document.body.append(root);
createRoot(root).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
