import { getCluster } from "../../cluster.js";

export async function POST() {
  const cluster = await getCluster();
  const { value } = await cluster.lock("count", () => cluster.update("count", (count = 0) => count + 1));
  return Response.json(value);
}
