/** Starts the member with the server, as the other members need its vote before any request. */

import { closeCluster, getCluster } from "./cluster";

export async function startMember(): Promise<void> {
  // Without this variable, Next.js ends the process by itself and doesn't wait for `close`.
  if (process.env.NEXT_MANUAL_SIG_HANDLE) {
    const stop = () => void closeCluster().finally(() => process.exit());
    process.once("SIGTERM", stop).once("SIGINT", stop);
  }
  await getCluster().catch(console.error);
}
