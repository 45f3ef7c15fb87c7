/** Joins when the server starts, because the other instances need this one's vote even while it has no requests. */
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") await (await import("./cluster.js")).getCluster();
}
