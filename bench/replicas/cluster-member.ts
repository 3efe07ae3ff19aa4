/**
 * The process of one server in a benchmark: a replica with a counter as its state machine, and the
 * clients. Ends with its parent process.
 */

import { randomInt } from "node:crypto";
import { openDirectoryDisk, openTcpNetwork, systemClock } from "@holdfast/node";
import { makeConfig, membersOf, type NodeId } from "@holdfast/raft";
import { openReplica, type Replica } from "@holdfast/replica";
import { probe } from "../harness/probe.ts";
import { BareLog } from "../parts/bare-log.ts";
import { runLoops } from "./closed-loops.ts";
import { type Answer, COMMAND_BYTES, type Request } from "./cluster-talk.ts";
import { Counter } from "./counter.ts";

const BARE_BYTES = 1 << 20;

function answer(message: Answer): void {
  if (process.connected) process.send?.(message);
}

async function main(id: NodeId, dir: string): Promise<void> {
  const disk = await openDirectoryDisk(dir);
  const network = await openTcpNetwork({ id, listen: "127.0.0.1:0", peers: {} });
  let replica: Replica<number> | undefined;
  let bare: BareLog | undefined;

  async function join(addresses: Readonly<Record<NodeId, string>>): Promise<Answer> {
    const voters = Object.keys(addresses).map(Number);
    for (const voter of voters) network.setPeer(voter, [addresses[voter] ?? ""]);
    replica = await openReplica({
      config: makeConfig({ id, members: membersOf(voters) }),
      disk,
      network,
      addresses,
      clock: systemClock(),
      machine: new Counter(),
      random: () => randomInt(2 ** 32),
      onFailure: (error) => answer({ kind: "failed", message: error.message }),
    });
    return { kind: "joined" };
  }

  async function handle(request: Request): Promise<Answer> {
    if (request.kind === "join") return join(request.addresses);
    if (replica === undefined) return { kind: "failed", message: "The server has not joined yet" };
    if (request.kind === "whoLeads") return { kind: "leads", leader: replica.status().leader };
    if (request.kind === "cpu") {
      const { user, system } = process.cpuUsage();
      return { kind: "used", cpuUs: user + system };
    }
    if (request.kind === "sync") {
      bare ??= new BareLog(dir, BARE_BYTES);
      const log = bare;
      const command = new Uint8Array(COMMAND_BYTES).fill(0xa5);
      return { kind: "synced", tookMs: await probe(request.durationMs, () => log.append(command)) };
    }
    if (request.kind === "dropped") return { kind: "missing", events: 0 };
    const server = replica;
    return runLoops((command) => server.propose(command), request);
  }

  process.on("message", (request: Request) => {
    handle(request).then(answer, (error: unknown) => {
      answer({ kind: "failed", message: String(error) });
    });
  });
  process.on("disconnect", () => {
    const closed = replica?.close() ?? network.close();
    void closed.then(() => disk.close()).finally(() => process.exit(0));
  });
  answer({ kind: "listening", address: network.address });
}

await main(Number(process.argv[2]), String(process.argv[3]));
