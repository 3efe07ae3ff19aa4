/** Workers and clients with a new machine, while the host of their directory has the old one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { tmpDir, WAIT_MAX_MS } from "@holdfast/testkit";
import { connect, machine, nextVersion, share } from "../src/index.ts";

const needsCents = (value: unknown) =>
  Number.isInteger(Object(value).cents) ? { value } : { issues: [{ message: "needs cents" }] };
const inEuros = machine({
  state: () => ({ euros: 20 }),
  commands: { pay: (state, { euros }: { euros: number }) => (state.euros -= euros) },
});
const inCents = nextVersion(inEuros, {
  upgrade: ({ euros }) => ({ cents: euros * 100 }),
  inputs: { pay: { "~standard": { validate: needsCents } } },
  commands: { pay: (state, input) => (state.cents -= Object(input).cents) },
});

test("application-30 a new input waits until a worker with the new code takes over", async (t) => {
  const dir = tmpDir(t);
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const host = await share({ dir, machine: inEuros, log });
  t.after(() => host.close());
  await host.do.pay({ euros: 1 });
  const worker = await share({ dir, machine: inCents, log });
  t.after(() => worker.close());
  const client = await connect({ dir, machine: inCents, log });
  t.after(() => client.close());

  const patient = { timeoutMs: WAIT_MAX_MS };
  const payments = [worker, client].map((one) => one.with(patient).do.pay({ cents: 500 }));
  assert.equal(await worker.do.pay({ euros: 1 }), 18);
  assert.equal(await client.do.pay({ euros: 1 }), 17);
  await host.close();

  assert.deepEqual(new Set(await Promise.all(payments)), new Set([1200, 700]));
});
