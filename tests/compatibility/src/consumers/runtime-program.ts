/**
 * The application that `runtimes.ts` runs on each runtime, in a folder with certificates. It is a
 * member if it has `HOLDFAST_ID`, and otherwise a client that prints what the members have done.
 */

import assert from "node:assert/strict";
import { pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { connect, fromEnv, machine, open } from "holdfast";
import { serve } from "holdfast/server";

const PATIENT = { timeoutMs: 100_000 };
const visits = machine({
  state: () => ({
    total: 0,
    days: new Map([
      ["monday", [1]],
      ["friday", [2]],
    ]),
  }),
  commands: {
    add: (state) => ++state.total,
    look: ({ days }, _input, at) => [JSON.stringify([...days]), Date.now() - at.date],
    fail(state) {
      state.total++;
      for (const counts of state.days.values()) counts.push(3);
      state.days.delete("monday");
      return crypto.randomUUID();
    },
  },
});

await (process.env["HOLDFAST_ID"] === undefined ? runClient() : runMember());

async function runMember(): Promise<void> {
  const options = {
    ...fromEnv(),
    machine: visits,
    onFailure: () => process.exit(1),
  };
  // Deno and Bun have TLS libraries of their own, which must not be more lenient.
  const misnamed = { dir: `${options.dir}-misnamed`, members: { 1: "localhost:1" } };
  await assert.rejects(open({ ...misnamed, tls: filesOf("localhost") }), /not for localhost/);
  const member = await open({ ...options, tls: { ...filesOf("member"), crlFile: "revoked.crl" } });
  const clientTls = filesOf("client");
  await assert.rejects(serve(member, { listen: "https://127.0.0.1:0", clientTls }), /allow server/);
  const api = await serve(member, { listen: "127.0.0.1:0" });
  process.once("SIGTERM", async () => {
    await api.close();
    await member.close();
  });

  const write = () => member.kv.put("large", new Uint8Array(100_000), PATIENT);
  const calls = member.with(PATIENT).do;
  await calls.add();
  await assert.rejects(calls.fail(), /use at.uuid/);
  assert.deepEqual(await calls.look(), ['[["monday",[1]],["friday",[2]]]', 0]);
  if (process.argv.includes("busy")) await whilePoolIsFull(write);
  console.log(`serves ${api.address}`);
}

async function runClient(): Promise<void> {
  const client = await connect({ machine: visits, tls: filesOf("client") });
  console.log(await client.with(PATIENT).do.add());
  await connect({ tls: filesOf("revoked") });
}

async function whilePoolIsFull(write: () => Promise<unknown>): Promise<void> {
  let left = 48;
  for (let nth = 0; nth < left; nth++) {
    void promisify(pbkdf2)("secret", "salt", 50_000, 32, "sha256").then(() => left--);
  }
  while (left > 0) await write();
}

function filesOf(name: string) {
  return { certificateFile: `${name}.crt`, keyFile: `${name}.key`, caFile: "ca.crt" };
}
