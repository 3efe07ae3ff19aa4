/** Compares a server with one member, in this process, with an etcd. Both are reached by gRPC. */

import { rm } from "node:fs/promises";
import { openServer } from "@holdfast/server";
import { GrpcClient } from "@holdfast/server/internal";
import { type Mode, textOf } from "../comparison.ts";
import { KEY_ERRORS, KEY_KINDS } from "../draw-request.ts";
import { freePort, newDirectory } from "../etcd.ts";
import { GRPC_DIFFERENCES } from "../known-differences.ts";
import { GrpcPair } from "./grpc-pair.ts";
import type { GrpcRequest } from "./grpc-request.ts";
import { runGrpcSequence } from "./grpc-sequences.ts";

/** A running server with an empty store. */
export interface Endpoint {
  readonly url: string;
  stop(): Promise<void>;
}

export function grpcMode(startEtcd: () => Promise<Endpoint>): Mode<GrpcRequest> {
  return {
    kinds: [
      ...KEY_KINDS,
      "lease-time-to-live",
      "lease-leases",
      "watch",
      "watch-cancel",
      "watch-progress",
      "watch-deletion",
    ],
    errors: KEY_ERRORS,
    knownDifferences: GRPC_DIFFERENCES,
    async start() {
      const etcd = await startEtcd();
      const server = await startServer().catch(async (error: unknown) => {
        await etcd.stop();
        throw error;
      });
      const clients = [new GrpcClient(server.url), new GrpcClient(etcd.url)] as const;
      const pair = new GrpcPair(...clients);
      return {
        ask: (request) => pair.ask(request),
        run: (seed, ask) => runGrpcSequence(pair, seed, ask),
        async stop() {
          for (const client of clients) client.close();
          await Promise.all([server.stop(), etcd.stop()]);
        },
      };
    },
    describe: textOf,
  };
}

export async function startServer(): Promise<Endpoint> {
  const dir = await newDirectory();
  const listen = `127.0.0.1:${await freePort()}`;
  const server = await openServer({
    id: 1,
    listen,
    peers: { 1: listen },
    dir,
    client: "127.0.0.1:0",
  });
  return {
    url: `http://${server.address}`,
    async stop() {
      await server.close();
      await rm(dir, { recursive: true, force: true });
    },
  };
}
