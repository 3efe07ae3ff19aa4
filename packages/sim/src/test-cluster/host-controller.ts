/** The host's `AbortController`: users pass the signals of leases on to the host's functions. */

import type { Platform } from "@holdfast/cluster/internal";

type Controller = ReturnType<Platform["createController"]>;

interface Host {
  readonly AbortController: new () => Controller;
  readonly process?: {
    getBuiltinModule?(name: "node:events"): { setMaxListeners(max: number, of: unknown): void };
  };
}

const host = globalThis as unknown as Host;

export function createController(): Controller {
  const controller = new host.AbortController();
  // Otherwise Node warns of a leak when more than ten calls wait for the same lease or cluster.
  host.process?.getBuiltinModule?.("node:events").setMaxListeners(0, controller.signal);
  return controller;
}
