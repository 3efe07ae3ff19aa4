/**
 * The seat-booking example on three processes: guests compete for seats among arbitrary bodies,
 * while the members are upgraded and killed. `BODIES=10000` runs the long form, `SEED` another one.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, httpCall, sleep } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { arbitraryJson, pick } from "./arbitrary-json.ts";
import { ThreeProcesses } from "./three-processes.ts";

const BODIES = Number(process.env["BODIES"] ?? 600);
const SEED = Number(process.env["SEED"] ?? 1);
const PROGRAM = "seat-booking/service";
const IDS = [1, 2, 3];
const CALLERS = 12;
const PRICE = 40;
const WAITING_PAUSE_MS = 200;
/** Each member is upgraded, one of them in order. Then each is killed once more. */
const RESTARTS: readonly (readonly [id: number, signal: NodeJS.Signals])[] = [
  [1, "SIGKILL"],
  [2, "SIGTERM"],
  [3, "SIGKILL"],
  ...IDS.slice(0, BODIES < 1000 ? 1 : 3).map((id) => [id, "SIGKILL"] as const),
];

interface Hall {
  readonly seats: readonly { readonly seat: number; readonly ticket?: string }[];
  readonly takings: number;
}

class Guests {
  /** Arbitrary bodies that a member has answered. */
  bodies = 0;
  /** How many of them may be sent for now. Guests go on meanwhile. */
  bodiesMax = 0;
  isOver = false;
  readonly statuses = new Map<number, number>();
  readonly tickets = new Map<number, Set<string>>();
  readonly #members: ThreeProcesses;

  constructor(members: ThreeProcesses) {
    this.#members = members;
  }

  /** The status is 0 if the member is down. */
  async request(id: number, path: string, body?: string): Promise<[status: number, text: string]> {
    const url = this.#members.lines.findLast((line) => line.id === id)?.text;
    try {
      const { status, text } = await httpCall(`${url}${path}`, body);
      return [status, text];
    } catch {
      await sleep(20);
      return [0, ""];
    }
  }

  async call(random: Random): Promise<void> {
    while (!this.isOver) {
      // A few seats are in demand at a time.
      const seat = 1 + (Math.floor(this.bodies / 8) % 4000) + random.below(6);
      if (this.bodies < this.bodiesMax && random.chance(3, 4)) await this.#abuse(random, seat);
      else await this.#book(random, seat);
      // The test waits for a member to start, which needs the CPU.
      if (this.bodies >= this.bodiesMax) await sleep(WAITING_PAUSE_MS);
    }
  }

  async #abuse(random: Random, seat: number): Promise<void> {
    const value = arbitraryJson(random);
    const [path, body] = pick(random, [
      ["/hold", value],
      ["/buy", value],
      ["/wish", value],
      ["/hold", `{"seat":${seat},"guest":${value},"forMs":50}`],
      ["/wish", `{"seat":${seat},"wish":${value}}`],
    ] as const);
    const [status, text] = await this.request(pick(random, IDS), path, body);
    if (status === 0) return;
    this.bodies++;
    this.statuses.set(status, (this.statuses.get(status) ?? 0) + 1);
    if (status === 500) assert.match(`${path} ${text}`, /^\/wish .*"COMMAND_FAILED"/, body);
  }

  async #book(random: Random, seat: number): Promise<void> {
    const post = (path: string, body: object): Promise<[number, string]> =>
      this.request(pick(random, IDS), path, JSON.stringify(body));
    const forMs = pick(random, [5, 30, 200, 2000]);
    const [status, held] = await post("/hold", { seat, guest: "Ann", forMs });
    if (status === 409) assert.match(held, /"SEAT_TAKEN"/);
    else assert.ok([0, 200, 503, 504].includes(status), held);
    if (status !== 200) return await sleep(10);
    if (random.chance(1, 3)) return;
    await sleep(random.below(50));
    // This command waits until all members know it, but the guest doesn't.
    if (random.chance(1, 4)) void post("/release", JSON.parse(held));
    const [bought, text] = await post("/buy", JSON.parse(held));
    assert.ok([0, 200, 409, 503, 504].includes(bought), text);
    if (bought !== 200) return;
    this.tickets.set(
      seat,
      (this.tickets.get(seat) ?? new Set<string>()).add(JSON.parse(text).ticket),
    );
  }
}

test(`seat booking: no body, upgrade or crash stops it or sells twice (seed ${SEED})`, async (t) => {
  await using members = await ThreeProcesses.start(PROGRAM, { PORT: "0", VERSION: "1" });
  const guests = new Guests(members);
  const getAll = (path: string) => Promise.all(IDS.map((id) => guests.request(id, path)));
  const ready = async (): Promise<void> => {
    let answers: readonly [number, string][] = [];
    await eventually("all are ready", async () => {
      answers = await getAll("/ready");
      return answers.every(([status]) => status === 200);
    }).catch((error: Error) => assert.fail(`${error.message}: ${JSON.stringify(answers)}`));
  };
  const assertNoneDiffered = async (): Promise<void> => {
    for (const [, metrics] of await getAll("/metrics")) {
      assert.match(metrics, /^holdfast_differs 0$/m);
      assert.match(metrics, /^holdfast_adoptions_total 0$/m);
    }
  };
  const sendUpTo = async (count: number): Promise<void> => {
    while (guests.bodies < count) {
      const before = guests.bodies;
      await eventually("bodies are answered", () => guests.bodies > before);
    }
  };
  const operate = async (): Promise<void> => {
    const share = BODIES / (RESTARTS.length + 1);
    guests.bodiesMax = share;
    for (const [nth, [id, signal]] of RESTARTS.entries()) {
      await sendUpTo((nth + 0.8) * share);
      await assertNoneDiffered();
      guests.bodiesMax += share;
      await members.kill(id, signal);
      members.startOne(id, PROGRAM, { VERSION: "2" });
      await ready();
    }
    await sendUpTo(BODIES);
  };

  await ready();
  const calls = Array.from({ length: CALLERS }, (_, n) => guests.call(new Random(`${SEED} ${n}`)));
  await Promise.race([operate(), ...calls]).finally(() => {
    guests.isOver = true;
  });
  await Promise.all(calls);

  let halls: readonly Hall[] = [];
  await eventually("all holds have expired", async () => {
    const answers = await getAll("/hall");
    for (const [status, text] of answers) assert.ok(status === 200 || status === 503, text);
    halls = answers.map(([, text]) => JSON.parse(text));
    return halls.every(({ seats }) => seats?.every(({ ticket }) => ticket !== undefined));
  });
  const [hall, ...others] = halls as [Hall, ...Hall[]];
  for (const other of others) assert.equal(JSON.stringify(other), JSON.stringify(hall));
  await assertNoneDiffered();
  const sold = new Map(hall.seats.map(({ seat, ticket }) => [seat, ticket]));
  for (const [seat, tickets] of guests.tickets) assert.deepEqual([...tickets], [sold.get(seat)]);
  assert.equal(hall.takings, PRICE * sold.size);
  assert.ok(guests.tickets.size > 10, `only ${guests.tickets.size} seats were sold`);
  for (const status of [200, 400, 409]) assert.ok(guests.statuses.has(status), `no ${status}`);
  // Only one arbitrary body in 250 makes a command throw, so a run may have had none.
  await eventually("a command throws", async () => {
    const [status, text] = await guests.request(1, "/wish", "null");
    return status === 500 && text.includes('"COMMAND_FAILED"');
  });
  await ready();
  const statuses = JSON.stringify(Object.fromEntries(guests.statuses));
  t.diagnostic(`${guests.bodies} arbitrary bodies, by status ${statuses}; ${sold.size} seats sold`);
});
