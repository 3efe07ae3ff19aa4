/**
 * The process of one node in the benchmarks `trace` and `tls`: opened with `openNode`, with its
 * clients. Ends with its parent process.
 */

import type { NodeId } from "@holdfast/raft";
import { openNode, type TlsOptions } from "holdfast/replica";
import { runLoops } from "./closed-loops.ts";
import type { Answer, Request } from "./cluster-talk.ts";
import { Counter } from "./counter.ts";

/** The only argument of the process, as JSON. */
export interface NodeMember {
  readonly id: NodeId;
  readonly dir: string;
  readonly peers: Readonly<Record<NodeId, string>>;
  readonly trace?: string;
  readonly secret?: string;
  readonly tls?: TlsOptions;
}

function answer(message: Answer): void {
  if (process.connected) process.send?.(message);
}

async function main({ peers, ...others }: NodeMember): Promise<void> {
  const node = await openNode({
    ...others,
    listen: peers[others.id] ?? "",
    peers,
    machine: new Counter(),
    onFailure: (error) => answer({ kind: "failed", message: error.message }),
  });

  async function handle(request: Request): Promise<Answer> {
    if (request.kind === "whoLeads") return { kind: "leads", leader: node.status().leader };
    if (request.kind === "load") return runLoops((command) => node.propose(command), request);
    if (request.kind === "cpu") {
      const { user, system } = process.cpuUsage();
      return { kind: "used", cpuUs: user + system };
    }
    if (request.kind === "dropped") {
      return { kind: "missing", events: node.status().trace?.dropped ?? 0 };
    }
    return { kind: "failed", message: `Unknown request ${request.kind}` };
  }

  process.on("message", (request: Request) => {
    handle(request).then(answer, (error: unknown) => {
      answer({ kind: "failed", message: String(error) });
    });
  });
  process.on("disconnect", () => void node.close().finally(() => process.exit(0)));
  answer({ kind: "listening", address: node.status().address });
}

await main(JSON.parse(String(process.argv[2])) as NodeMember);
