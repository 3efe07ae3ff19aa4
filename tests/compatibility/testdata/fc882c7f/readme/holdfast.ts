/** From README.md. */

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
const peers: Record<number, string> = {};
const servers = [1, 2, 3].map(() => createServer().listen(0, "127.0.0.1"));
await Promise.all(servers.map((server) => once(server, "listening")));
for (const [at, server] of servers.entries()) {
  peers[at + 1] = "127.0.0.1:" + (server.address() as AddressInfo).port;
  await once(server.close(), "close");
}
import { defineMachine, openNode } from "holdfast";

const counter = defineMachine({
  initial: () => 0,
  apply: (total: number, add: number) => ({ state: total + add, result: total + add }),
});

const others = await Promise.all([2, 3].map((id) =>
  openNode({ id, dir: "data/" + id, listen: peers[id] ?? "", peers, machine: counter })));
await using node = await openNode({
  id: 1,
  dir: "data/1",
  listen: peers[1] ?? "",
  peers: { 1: peers[1] ?? "", 2: peers[2] ?? "", 3: peers[3] ?? "" },
  machine: counter,
});

const { result } = await node.propose(5, { timeoutMs: 60_000 });
console.log(result, await node.read((total) => total));
for (const other of others) await other.close();
