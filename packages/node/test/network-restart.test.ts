/**
 * A node restarts while connections of its previous process still hang in the network. Peers must
 * not mistake them for a second process for long.
 */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { systemClock, type TcpNetwork } from "@holdfast/node";
import { makeConfig, membersOf, type NodeId } from "@holdfast/raft";
import { openReplica, type Replica } from "@holdfast/replica";
import { foundedBy } from "@holdfast/testkit";
import { type Random, SimDisk } from "@holdfast/virtual";
import type { Flow } from "./faulty-path.ts";
import { type PathWorld, pathWorld } from "./path-world.ts";
import { seededTest } from "./seeded-test.ts";
import { QUICK, within } from "./tcp-world.ts";

const IDS = [1, 2];
const SEED = 1;
const { handshakeMs, peerTimeoutMs, keepAliveMs, backoffMaxMs } = QUICK;
/** Time until the peers have given up the old connections, plus two ticks and one more attempt. */
const ACCEPTED_MS = peerTimeoutMs + 1.5 * keepAliveMs + handshakeMs + 1.5 * backoffMaxMs;

interface Server {
  readonly network: TcpNetwork;
  readonly replica: Replica<number>;
}

async function openServer(
  world: PathWorld,
  id: NodeId,
  disk: SimDisk,
  random: Random,
): Promise<Server> {
  const network = await world.open(id);
  const lines: string[] = [];
  const replica = await openReplica({
    config: makeConfig({
      id,
      members: membersOf(IDS),
      electionTimeoutMs: 150,
      electionTimeoutMaxMs: 300,
      heartbeatMs: 10,
    }),
    founding: foundedBy(IDS),
    disk,
    network,
    clock: systemClock(),
    machine: {
      apply: (command) => lines.push(Buffer.from(command).toString()),
      snapshot: () => [Buffer.from(lines.join("\n"))],
      restore: () => {},
    },
    random: () => random.word(),
  });
  return { network, replica };
}

const HANGING: readonly Flow[] = ["hold", "drip"];
for (const flow of HANGING) {
  const how = flow === "hold" ? "are silent" : "still deliver bytes";
  seededTest(
    `a restarted member is accepted while its old connections ${how}`,
    SEED,
    async (random) => {
      const world = await pathWorld(IDS, random);
      const disk = new SimDisk({ random: () => random.fraction() });
      try {
        const one = await openServer(world, 1, new SimDisk({ random: () => 0 }), random);
        const two = await openServer(world, 2, disk, random);
        await two.replica.propose(Buffer.from("before"));

        // Enough data is in flight to keep arriving long after the process has ended.
        for (const path of world.paths.all) path.setFaults({ there: "hold", back: "hold" });
        await sleep(150);
        for (const path of world.paths.all) path.freeze({ there: flow, back: flow });
        await two.replica.close();
        for (const path of world.paths.all) path.heal();

        const again = await openServer(world, 2, disk, random);
        await within(ACCEPTED_MS, () => isAccepted(again.network, 1), "the peers accept it");
        assert.ok((await again.replica.propose(Buffer.from("after"))).index > 0);
        await one.replica.close();
        await again.replica.close();
      } finally {
        await world.close();
      }
    },
  );
}

function isAccepted(network: TcpNetwork, by: NodeId): boolean {
  const peer = network.stats().find((one) => one.peer === by);
  return peer !== undefined && Object.values(peer.sending).every(({ connected }) => connected);
}
