/** The service grpc.health.v1.Health. As in etcd, it knows only the server as a whole. */

import { pause } from "@holdfast/library";
import type { Call } from "../rpc/call.ts";
import { type Method, streaming, unary } from "../rpc/method.ts";
import { onlyRequest } from "../rpc/only-request.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError } from "../service/rpc-error.ts";
import { HEALTH_REQUEST, HEALTH_RESPONSE, type Serving } from "./health-messages.ts";

export function healthMethods(service: KvService): Method[] {
  const signature = {
    paths: [],
    access: "anyone",
    request: HEALTH_REQUEST,
    response: HEALTH_RESPONSE,
  } as const;
  const watches = new HealthWatches(service);
  return [
    unary({
      name: "grpc.health.v1.Health/Check",
      ...signature,
      async answer({ service: name }) {
        if (name !== "") throw new RpcError("not-found", "unknown service");
        return { status: await servingOf(service) };
      },
    }),
    streaming({
      name: "grpc.health.v1.Health/Watch",
      ...signature,
      isEndless: true,
      async *answer(requests, call) {
        yield* watches.changes((await onlyRequest(requests)).service, call);
      },
    }),
  ];
}

/** A status takes long, so all watches share one for each election timeout. */
class HealthWatches {
  readonly #service: KvService;
  #latest: { readonly status: Promise<Serving>; readonly staleAt: number } | undefined;

  constructor(service: KvService) {
    this.#service = service;
  }

  async *changes(name: string, { signal }: Call): AsyncGenerator<{ readonly status: Serving }> {
    const { node, clock } = this.#service;
    for (let last: Serving | undefined; !signal.aborted; ) {
      const status = name === "" ? await this.#status() : "service-unknown";
      if (status !== last) yield { status };
      last = status;
      await pause(clock, node.standing.electionTimeoutMs, signal);
    }
  }

  #status(): Promise<Serving> {
    const now = this.#service.clock.now();
    if (this.#latest === undefined || now >= this.#latest.staleAt) {
      const staleAt = now + this.#service.node.standing.electionTimeoutMs;
      this.#latest = { status: servingOf(this.#service), staleAt };
    }
    return this.#latest.status;
  }
}

async function servingOf({ node, host }: KvService): Promise<Serving> {
  await host.arrivals();
  return node.status().trouble === undefined ? "serving" : "not-serving";
}
