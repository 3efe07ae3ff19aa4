/** More calls, uploads, locks and schedules than fit, in a process with a cap on its memory. */

import assert from "node:assert/strict";
import { connect as dial } from "node:net";
import { type TestContext, test } from "node:test";
import { writeFrame } from "@holdfast/replica";
import { codeKib, freeAddresses, installedUrl, nodeEval, Program, tmpDir } from "@holdfast/testkit";
import { connect } from "holdfast";
import { parseAddress } from "../src/basics/address.ts";
import { encodeHandshake } from "../src/network/handshake.ts";

const skip = process.platform !== "linux" && "needs Linux";
const log = { debug() {}, info() {}, warn() {}, error() {} };
const PATIENT = { timeoutMs: 120_000 };

/** Runs `code` beside a cluster of one, with 640 MB of memory. A quarter beyond 256 MB is 96 MB. */
function capped(t: TestContext, way: string, code: string, options: object = {}): Program {
  const program = `const holdfast = await import(${JSON.stringify(installedUrl("holdfast"))});
    const machine = holdfast.machine({ state: () => ({}), commands: { take() {} }, queries: { see() {} } });
    const options = ${JSON.stringify({ dir: tmpDir(t), ...options })};
    const cluster = await holdfast.${way}({ ...options, machine });
    const patient = ${JSON.stringify(PATIENT)};
    await cluster.kv.put("first", "", patient);
    async function flood(count, call) {
      const all = await Promise.allSettled(Array.from({ length: count }, (_, nth) => call(nth)));
      const other = all.find(({ reason }) => reason && reason.reason !== "overloaded");
      if (other) throw other.reason;
      console.log(all.filter(({ reason }) => !reason).length);
    }
    ${code}`;
  // Node's default heap follows the machine, and may be below the cap.
  const heap = "export NODE_OPTIONS=--max-old-space-size=2048";
  const cap = `${heap}; ulimit -c 0; ulimit -d ${625_000 + codeKib()} && exec "$@"`;
  return new Program(["sh", "-c", cap, "sh", ...nodeEval(program)], { t });
}

async function countsOf(program: Program): Promise<readonly number[]> {
  const { code, stdout, stderr } = await program.ended(PATIENT.timeoutMs);
  assert.equal(code, 0, stderr);
  return stdout.trim().split("\n").map(Number);
}

for (const [way, call] of [
  ["open", 'cluster.kv.put("key", text(), patient)'],
  ["open", "cluster.with(patient).ask.see({ text: text() })"],
  ["share", "cluster.with(patient).do.take(text())"],
] as const) {
  test(`overload-9 ${way} refuses what doesn't fit of 700 times ${call}`, { skip }, async (t) => {
    const code = `const text = () => Buffer.alloc(1e6, "x").toString();
      const small = () => cluster.kv.put("small", "x".repeat(30_000), patient);
      await flood(701, (nth) => (nth < 700 ? ${call} : small()));
      await flood(3, () => ${call});
      process.exit();`;

    assert.deepEqual(await countsOf(capped(t, way, code)), [95 + 1, 3]);
  });
}

test("overload-11 locks and schedules that don't fit are refused", { skip }, async (t) => {
  const code = `const stop = new AbortController();
    const { signal } = stop;
    const add = async (nth) => cluster.schedule("s" + nth, { everyMs: 864e5 }, () => {}, { signal });
    await flood(25_000, add);
    const lock = (nth) => cluster.lock("l" + nth, { signal }).catch((error) => {
      if (error.reason === "overloaded") throw error;
    });
    const locked = flood(10_000, lock);
    stop.abort();
    await locked;
    await flood(3, (nth) => cluster.lock("l" + nth, { waitMs: patient.timeoutMs }));
    process.exit();`;

  const [schedules = 0, locks = 0, later] = await countsOf(capped(t, "open", code));

  // They may fill 3/4 and 7/8 of 384 MB.
  assert.ok(schedules > 23_000 && schedules <= 24_000, `${schedules} schedules`);
  assert.ok(locks > 1100 && locks < 1300, `${locks} locks`);
  assert.equal(later, 3);
});

test("overload-10 a member serves small calls beside 100 stalled uploads", { skip }, async (t) => {
  const [listen = ""] = await freeAddresses(1);
  const member = capped(t, "open", 'console.log("ready")', { listen, secret: "none" });
  await member.prints(/ready/);
  const frame = new Uint8Array(7e6 + 12);
  writeFrame(frame, 0, new Uint8Array(7e6));

  const sockets = Array.from({ length: 100 }, () => dial(parseAddress(listen)));
  const answered = sockets.map((socket) => {
    t.after(() => socket.destroy());
    socket.on("error", () => {}).write(encodeHandshake({ lane: "client", body: new Uint8Array() }));
    socket.write(frame.subarray(0, -1));
    // An upload either is read to its end, or gets signs of life while it waits.
    return new Promise((resolve) => {
      socket.on("drain", resolve).on("close", resolve);
      socket.on("data", () => socket.bytesRead > 60 && resolve(undefined));
    });
  });
  await Promise.all(answered);

  await using client = await connect({ members: [listen], secret: "none", log });
  await client.kv.put("small", "x".repeat(100_000), { timeoutMs: 20_000 });
  for (const socket of sockets) socket.destroy();
  await client.kv.put("large", new Uint8Array(7e6), PATIENT);
});
