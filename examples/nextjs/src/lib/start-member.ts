/** Opens the cluster with the server, as other members may need its vote before any request. */

import { closeCluster, getCluster } from "./cluster";

export async function startMember(): Promise<void> {
  process.once("SIGTERM", closeBeforeExit).once("SIGINT", closeBeforeExit);
  await getCluster().catch(console.error);
}

/**
 * On a signal, Next.js finishes its running requests, which still need the cluster, and then calls
 * `process.exit`. It has no hook in between, so that call has to wait for the member to hand over.
 */
function closeBeforeExit(): void {
  const { exit } = process;
  process.exit = (code) => closeCluster().finally(() => exit(code)) as never;
}
