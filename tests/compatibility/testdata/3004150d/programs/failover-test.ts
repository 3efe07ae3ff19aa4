/** A test of failover kills a process, goes on to use its leases, and expects no warning. */

import { testCluster } from "holdfast/sim";

const cluster = await testCluster();
const dying = cluster.connect();
const lease = await dying.lock("primary");
await dying.lock("untouched");
const finish = await new Promise<() => void>((started) => {
  void dying.once("export", () => new Promise<void>(started));
});

dying.kill();
await cluster.advance(60_000);

console.log("fired:", lease.signal.aborted);
finish();
await cluster.advance(1);
await dying.close();
console.log("runs again:", await cluster.once("export", () => {}));
console.log("warnings:", cluster.warnings);
await cluster.close();
