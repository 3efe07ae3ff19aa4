/**
 * Everything is proposed twice, through two nodes, and arrives in any order: each command is
 * applied once, and every client gets one answer. Compared with a twin that remembers everything.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import type { CommandId } from "../src/wire/service-command.ts";
import { bytes } from "./journal.ts";
import { type Content, SessionLog, TTL_MS } from "./session-log.ts";

/** Sessions as simple as they can be: no floor, no order, nothing is forgotten. */
class Twin {
  readonly given: string[] = [];
  readonly #lastUse = new Map<number, number>();
  readonly #answers = new Map<string, string>();

  open(session: number, time: number): void {
    this.#lastUse.set(session, time);
  }

  /** Undefined as `line` settles the command. */
  add({ session, seq }: CommandId, line: string | undefined, index: number, time: number): string {
    const id = `${session}.${seq}`;
    if (time - (this.#lastUse.get(session) ?? 0) >= TTL_MS) return `${id} expired`;
    this.#lastUse.set(session, time);
    const known = this.#answers.get(id);
    if (known !== undefined) return known;
    if (line !== undefined) this.given.push(line);
    const answer =
      line === undefined ? `${id} void` : `${id} ${line} is ${this.given.length} at ${index}^1`;
    this.#answers.set(id, answer);
    return answer;
  }
}

/** A client with commands in flight. It stops at the first sign that its session has ended. */
class Client {
  readonly session: number;
  /** The numbers without an answer. */
  readonly open = new Set<number>();
  isEnded = false;
  #next = 1;

  constructor(session: number) {
    this.session = session;
  }

  get floor(): number {
    return Math.min(this.#next, ...this.open);
  }

  send(isSettled: boolean): Content[] {
    const seq = isSettled ? (this.open.values().next().value ?? 0) : this.#next++;
    if (!isSettled) this.open.add(seq);
    const id = { session: this.session, seq, floor: this.floor };
    const line = `${this.session}-${seq}`;
    return isSettled
      ? [{ kind: "settle", ...id }]
      : [
          { kind: "apply", ...id, command: bytes(line) },
          { kind: "apply", ...id, command: bytes(line) },
        ];
  }
}

async function run(seed: number): Promise<{ expired: number; settled: number; lines: number }> {
  const random = new Random(seed);
  const twin = new Twin();
  /** Applies every entry. `restored` has its state from a snapshot, again and again. */
  const whole = new SessionLog();
  let restored = new SessionLog();
  const clients = Array.from({ length: 4 }, () => {
    const client = new Client(whole.open());
    twin.open(client.session, 0);
    return client;
  });
  for (const entry of whole.entries) restored.apply(entry);
  const network: Content[] = [];
  const seen = { expired: 0, settled: 0, lines: 0 };

  for (let step = 0; step < 300; step++) {
    whole.time += random.below(random.chance(1, 150) ? 2 * TTL_MS : TTL_MS / 25);
    const client = clients[random.below(clients.length)];
    if (client !== undefined && !client.isEnded && random.chance(1, 2)) {
      network.push(...client.send(random.chance(1, 8)));
    }
    const [content] = network.splice(random.below(Math.max(1, network.length)), 1);
    if (typeof content !== "object" || !("session" in content)) continue;

    const answer = whole.add(content);
    const line = content.kind === "apply" ? `${content.session}-${content.seq}` : undefined;
    const expected = twin.add(content, line, whole.entries.length, whole.time);
    const entry = whole.entries.at(-1);
    if (entry !== undefined) restored.apply(entry);
    const sender = clients.find(({ session }) => session === content.session);
    if (sender?.open.delete(content.seq) === true) assert.equal(answer, expected);
    if (answer.endsWith("expired") && sender !== undefined) sender.isEnded = true;
    seen.expired += Number(answer.endsWith("expired"));
    seen.settled += Number(answer.endsWith("void"));

    const index = whole.entries.length;
    assert.deepEqual(restored.sessions.save(index), whole.sessions.save(index), "full replay");
    if (random.chance(1, 10)) restored = await whole.restored();
  }

  assert.deepEqual(whole.given, twin.given);
  assert.deepEqual(restored.given, twin.given);
  assert.equal(new Set(whole.given).size, whole.given.length, "applied twice");
  return { ...seen, lines: whole.given.length };
}

test("I9 sessions-3 thesis §6.3 property: proposed twice and in any order, each command is applied once", async () => {
  const sum = { expired: 0, settled: 0, lines: 0 };
  for (let seed = 1; seed <= 100; seed++) {
    let seen: typeof sum;
    try {
      seen = await run(seed);
    } catch (error) {
      console.error(`seed ${seed}`);
      throw error;
    }
    for (const key of ["expired", "settled", "lines"] as const) sum[key] += seen[key];
  }
  assert.ok(sum.expired > 100 && sum.settled > 50 && sum.lines > 5000, JSON.stringify(sum));
});
