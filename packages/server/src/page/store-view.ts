/** `GET /store` of the page server: locks, leases, watchers and so on of a whole cluster. */

import type { StorePage } from "holdfast/internal";
import { RpcError } from "../service/rpc-error.ts";
import type { WatchedServers } from "./watched-servers.ts";

/**
 * The store is the same on all servers, and the one that is probably newest is shown. Watchers are
 * connected to one server each, and all are shown. Rejects with `RpcError` if no server answers.
 */
export async function storeOf(servers: WatchedServers): Promise<StorePage> {
  const order = (await servers.inOrder()).filter(({ isDown }) => !isDown);
  const pages = new Map(
    await Promise.all(order.map(async (server) => [server, await server.askStore()] as const)),
  );
  const newest = [...pages.values()].find((page) => typeof page === "object");
  if (newest === undefined) {
    const refusal = [...pages.values()].find((page) => typeof page === "string");
    throw new RpcError("unavailable", refusal ?? "no server answers: try again");
  }
  // In an order that doesn't change with the leader.
  const answers = servers.all.map((server) => [server, pages.get(server)] as const);
  const all = answers.flatMap(([, page]) => (typeof page === "object" ? page : []));
  const machines = answers.flatMap(([{ status }, page]) => {
    if (typeof page === "object") return page.machines ?? [];
    // A member that keeps its data to itself still says its version.
    return page && status?.machine ? [{ id: status.id, ...status.machine, failures: [] }] : [];
  });
  return {
    ...newest,
    watcherCount: all.reduce((sum, { watcherCount }) => sum + watcherCount, 0),
    watchers: all.flatMap(({ watchers }) => watchers),
    machines: machines.sort((a, b) => a.id - b.id),
  };
}
