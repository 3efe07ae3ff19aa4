/** Counts a visit. */

import { getCluster } from "../../lib/cluster";

export async function POST(): Promise<Response> {
  const cluster = await getCluster();
  return Response.json({ total: await cluster.do.add() });
}
