import { join } from "paxoskv/lite";

const cluster = await join("app", { rejoin: true });
if (import.meta.hot) {
  import.meta.hot.accept();
  import.meta.hot.dispose(() => cluster.leave());
}

const output = document.querySelector("output");
cluster.election("chair").serve(() => "here", {
  onLead({ signal }) {
    output.textContent = "this tab leads";
    signal.onabort = () => (output.textContent = "");
  },
});
