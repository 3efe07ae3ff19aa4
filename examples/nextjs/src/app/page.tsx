/** Shows the number of visits. */

import { connection } from "next/server";
import type { ReactNode } from "react";
import { getCluster } from "../lib/cluster";

export default async function Page(): Promise<ReactNode> {
  // This makes Next.js render the page for each request, and not during the build.
  await connection();
  const cluster = await getCluster();
  return <p>{`Visits: ${await cluster.ask.total()}`}</p>;
}
