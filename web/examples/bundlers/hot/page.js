import { join } from "paxoskv/lite";

const cluster = await join("app");
if (import.meta.hot) {
  import.meta.hot.accept();
  import.meta.hot.dispose(() => cluster.leave());
}

cluster.election("chair").campaign(null).then(
  () => (document.querySelector("output").textContent = "this tab leads"),
  (error) => error.code === "Closed" || reportError(error),
);
