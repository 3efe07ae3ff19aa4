/**
 * The host's `AbortController`, as users pass the signals of leases on to the host's functions, and
 * its diagnostics channels, asynchronous contexts and console.
 */

import {
  type Contexts,
  contextsOf,
  type HandlePlatform,
  NO_CONTEXTS,
  type Platform,
  type ResourceClass,
} from "@holdfast/library";

type Controller = ReturnType<Platform["createController"]>;

interface Host {
  readonly AbortController: new () => Controller;
  readonly console?: { warn(text: string): void };
  readonly process?: {
    getBuiltinModule?<Name extends keyof Modules>(name: Name): Modules[Name];
  };
}

interface Modules {
  readonly "node:async_hooks": { readonly AsyncResource: ResourceClass };
  readonly "node:events": { setMaxListeners(max: number, of: unknown): void };
  readonly "node:diagnostics_channel": Pick<HandlePlatform, "tracingChannel">;
}

const host = globalThis as unknown as Host;

/** Undefined on other hosts than Node. */
export const tracingChannel: HandlePlatform["tracingChannel"] = host.process?.getBuiltinModule?.(
  "node:diagnostics_channel",
).tracingChannel;

const hooks = host.process?.getBuiltinModule?.("node:async_hooks");
export const contexts: Contexts = hooks ? contextsOf(hooks.AsyncResource) : NO_CONTEXTS;

export function warn(text: string): void {
  host.console?.warn(text);
}

export function createController(): Controller {
  const controller = new host.AbortController();
  // Otherwise Node warns of a leak when more than ten calls wait for the same lease or cluster.
  host.process?.getBuiltinModule?.("node:events").setMaxListeners(0, controller.signal);
  return controller;
}
