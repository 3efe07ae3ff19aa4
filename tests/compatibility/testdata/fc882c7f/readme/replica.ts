/** From packages/replica/README.md. */

import { makeConfig } from "@holdfast/raft";
import { openReplica } from "@holdfast/replica";
import { openDirectoryDisk, openTcpNetwork, systemClock } from "holdfast";
const timing = { electionTimeoutMs: 200, electionTimeoutMaxMs: 400, heartbeatMs: 20 };
const config = makeConfig({ id: 1, members: { voters: [1] }, ...timing });
const [clusterId, random, clock, command] = [7, 42, systemClock(), Uint8Array.of(1)];
const disk = await openDirectoryDisk("replica");
const network = await openTcpNetwork({ id: 1, clusterId, listen: "127.0.0.1:0", peers: {} });
const machine = { apply: () => {}, snapshot: () => [], restore: () => {} };
const replica = await openReplica({ config, clusterId, disk, network, clock, machine, random });

replica.start(command); // steps at once, never waits; refused unless this node leads
await replica.propose(command); // on any node; resolves with the state machine's result
await replica.snapshot(); // the index that it covers
replica.status(); // plain data
await replica.close();
console.log(replica.status().state, replica.status().snapshotIndex > 0);
await disk.close();
