/** A server with little memory and the default quota outlasts a flood of each kind. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Operation } from "@holdfast/kv";
import { AUTH_COMMAND_RESPONSE, AUTH_COMMANDS } from "@holdfast/kv";
import { codeKib, installedUrl, LoadClient, nodeEval, Program, tmpDir } from "@holdfast/testkit";
import { GrpcClient, LEASE_GRANT, RANGE, TXN } from "../src/index.ts";
import { bytes } from "./text.ts";

const PROGRAM = `
  const [{ open }, { serve }] = await Promise.all(process.argv.slice(1, 3).map((url) => import(url)));
  const member = await open({ dir: process.argv[3] });
  console.log((await serve(member, { listen: "127.0.0.1:0" })).address);
`;
const LINUX = { skip: process.platform !== "linux" };
const LEASE = 1n;
const LONG = "x".repeat(1000);
const USER_ADD = [
  "etcdserverpb.Auth/UserAdd",
  AUTH_COMMANDS["user-add"],
  AUTH_COMMAND_RESPONSE,
] as const;

type Client = GrpcClient | LoadClient;
type Flood = (client: Client, nth: number) => Promise<unknown>;

const put = (key: string, valueBytes: number) =>
  ({ kind: "put", key: bytes(key), value: new Uint8Array(valueBytes), lease: LEASE }) as const;
const write = (client: Client, success: Operation[]) => client.call(TXN, { kind: "txn", success });

/** With the number of callers. */
const FLOODS: Record<string, readonly [number, Flood]> = {
  "keys of locks": [
    8,
    (client, nth) =>
      write(
        client,
        Array.from({ length: 100 }, (_, at) => put(`${nth}-${at}${LONG}/1`, 1000)),
      ),
  ],
  leases: [
    500,
    (client, nth) =>
      client.call(LEASE_GRANT, { kind: "lease-grant", id: BigInt(nth + 2), ttl: 600 }),
  ],
  users: [
    8,
    (client, nth) => {
      const user = { name: `${nth}${LONG.repeat(100)}`, options: { noPassword: true } };
      return client.call(USER_ADD, { kind: "user-add", ...user });
    },
  ],
};

/** Of 512 MB, which gives a quota of 64 MB. */
async function cappedServer(t: TestContext): Promise<{ client: Client; address: string }> {
  const dir = tmpDir(t);
  const urls = ["holdfast", "holdfast/server"].map(installedUrl);
  const capped = ["sh", "-c", `ulimit -d ${500_000 + codeKib()} && exec "$@"`, "sh"];
  const server = new Program([...capped, ...nodeEval(PROGRAM, ...urls, dir)], { t });
  const [, address = ""] = await server.prints(/^(\S+)\n/);
  const client = new GrpcClient(`http://${address}`);
  t.after(() => client.close());
  await client.call(LEASE_GRANT, { kind: "lease-grant", id: LEASE, ttl: 600 });
  return { client, address };
}

for (const [name, [callers, flood]] of Object.entries(FLOODS)) {
  test(`${name} are refused before the memory is full`, LINUX, async (t) => {
    const { client, address } = await cappedServer(t);
    // Only leases take so many calls that the cost of the client matters.
    const flooder = name === "leases" ? new LoadClient(address) : client;
    t.after(() => flooder.close());
    let nth = 0;
    const caller = async (): Promise<void> => {
      for (;;) await flood(flooder, nth++).catch(unlessLate);
    };

    const ends = Array.from({ length: callers }, () => assert.rejects(caller(), /space exceeded/));

    await Promise.all(ends);
    await write(client, [{ kind: "delete-range", key: bytes("1"), rangeEnd: bytes("2") }]);
    await write(client, [put("lock/1", 20)]);
  });
}

test("puts that keep a large value don't fill the memory with history", LINUX, async (t) => {
  const { client } = await cappedServer(t);
  await write(client, [put("large", 1e6)]);
  const touch = { ...put("large", 0), ignoreValue: true };

  await Promise.allSettled(Array.from({ length: 3000 }, () => write(client, [touch])));

  const { count } = await client.call(RANGE, { kind: "range", key: touch.key, countOnly: true });
  assert.equal(count, 1);
});

/** On a busy machine, a call may time out. */
function unlessLate(error: Error): void {
  if (!/timed out/.test(error.message)) throw error;
}
