/**
 * A member, a worker or a client that writes on request, and reports how that went. It runs with
 * the packages of 0.10 too, so it uses only what that release has.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, connect, machine, open, share } from "holdfast";

/** `write` stores its name as a key and by a command. `read` lists the names of both kinds. */
export type CallerRequest =
  | { readonly kind: "write"; readonly name: string; readonly timeoutMs: number }
  | { readonly kind: "read"; readonly timeoutMs: number };

const [way = "", given = ""] = process.argv.slice(2);
const names = machine({
  state: () => new Set<string>(),
  commands: { add: (all, name: string) => void all.add(name) },
  queries: { all: (all) => [...all] },
});
const options = { ...JSON.parse(given), machine: names };
const opening = start();
opening.then(
  () => console.log(`${way} has resolved`),
  (error) => console.log(`${way} has rejected with ${describe(error)}`),
);

process.on("message", async (request: CallerRequest) => {
  // A refused process may never open, and then its calls have no time limit of their own.
  const giveUp = sleep(2 * request.timeoutMs, [`${way} is still waiting`]);
  process.send?.(await Promise.race([answer(request).catch((error) => [describe(error)]), giveUp]));
});
process.on("disconnect", () => process.exit(1));
console.log("started");

function start(): Promise<Cluster<typeof names.commands, { all(all: Set<string>): string[] }>> {
  if (way === "open") return open(options);
  return way === "share" ? share(options) : connect(options);
}

async function answer(request: CallerRequest): Promise<readonly string[]> {
  const cluster = await opening;
  const limit = { timeoutMs: request.timeoutMs };
  const { do: commands, ask } = cluster.with(limit);
  if (request.kind === "read") {
    const items = await cluster.kv.list({ prefix: "names/" }, limit);
    return [...items.map(({ value }) => value), ...(await ask.all())].sort();
  }
  const { name } = request;
  const writes = [cluster.kv.put(`names/${name}`, name, limit), commands.add(name)];
  return await Promise.all(writes.map((write) => write.then(() => "done", describe)));
}

/** From 0.11 on, an error has the addresses of members and their answers in its `detail`. */
function describe(error: Error & { readonly detail?: string }): string {
  return error.detail === undefined ? `${error}` : `${error} (detail: ${error.detail})`;
}
