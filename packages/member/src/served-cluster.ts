/** What a member gives the clients that are connected to it. */

import type { ClusterPort } from "@holdfast/cluster/internal";
import { decodeCommand, decodeKnownCommand } from "@holdfast/kv/internal";
import type { MemberApplication } from "./application/member-application.ts";
import type { MemberCalls } from "./member-calls.ts";
import type { ServedCluster } from "./peer-port/client-host.ts";
import type { MemberMachine } from "./state/member-machine.ts";

export function servedCluster(
  port: ClusterPort & { readonly application: MemberApplication },
  calls: MemberCalls,
  machine: MemberMachine,
): ServedCluster {
  const { clients } = calls.replica;
  return {
    port,
    barrier: machine.agreement.quarantine.state,
    callBytes: (name, input, options) => port.application.callBytes(name, input, options),
    answer: (name, input, options) => port.application.answer(name, input, options),
    storeBytes: (bytes, ended) => {
      const known = decodeKnownCommand(bytes);
      const command = known ?? decodeCommand(bytes);
      if (command === undefined) return undefined;
      const reserved = machine.quota.reserve(command);
      if (ended.aborted) machine.quota.release(reserved);
      else if (reserved) ended.addEventListener("abort", () => machine.quota.release(reserved));
      // A later release might apply a field that this one doesn't know, so that is left out.
      return machine.storeCommand(command, machine.owner, known && bytes.subarray(1));
    },
    propose: (command, options) => clients.propose(command, options),
    async hasOpened(client, session) {
      // This member may be behind, and not know a new session yet.
      const known =
        clients.clientOf(session) ?? (await calls.read(() => clients.clientOf(session), {}));
      return known === client;
    },
  };
}
