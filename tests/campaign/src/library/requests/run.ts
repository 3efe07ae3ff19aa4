/**
 * A run of the recipe `requests`. One client sends the requests of the comparison with etcd, valid
 * and invalid ones, in protobuf and JSON. Each response must be the model's. Members lose power or
 * are cut off between rounds of requests, so that every outcome is known. In the end, each member
 * must have the model's keys and history.
 */

import { WATCH_REQUEST, type WatchResponse, type WithHeader } from "@holdfast/kv";
import { WATCH } from "@holdfast/server";
import { NaiveStore } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { RequestDraw } from "../../etcd/draw-request.ts";
import { bytes, type UnaryRequest, watchOf } from "../../etcd/request.ts";
import { REMOTES } from "../../etcd/unary-calls.ts";
import type { Setting } from "../checks/checker.ts";
import type { Judge } from "../checks/judge.ts";
import { Endpoint } from "../server/endpoint.ts";
import { type Host, World } from "../world/world.ts";
import { answerOf, contentOf, UNREADABLE } from "./expected.ts";
import { drawBody, exchange, type Signature } from "./wire-client.ts";

const ROUNDS = 4;
const DRAWS_PER_ROUND = 40;
const RECOVERY_MS = 60_000;
const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
/** Characters of each length in UTF-8, and a name that is decoded in several parts. */
const ROLES = ["", "plain", "größe", "読む", "🔑", "é".repeat(5000)];
/** The end of a lease sorts and deletes 1,024 keys at a time. */
const LEASED_KEYS = 1100;
const PUTS_PER_TXN = 100;

export class RequestsRun {
  readonly #world: World;
  readonly #judge: Judge<string>;
  readonly #model = new NaiveStore();
  readonly #draw: RequestDraw;
  readonly #operations = { ok: 0, failed: 0, unknown: 0 };

  constructor({ plan, scheduler, judge, figures }: Setting) {
    figures.operations = this.#operations;
    this.#judge = judge;
    // The model raises an alarm of the type `none`, as an old etcd does.
    this.#draw = new RequestDraw(new Random(plan.seed).fork("requests"), true);
    this.#world = new World(plan, scheduler, {
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    });
  }

  async play(): Promise<void> {
    const { hosts, dice } = this.#world;
    await this.#heal();
    for (let round = 1; round <= ROUNDS; round++) {
      const victim = hosts.length > 2 ? this.#strike() : undefined;
      const on = await this.#connect(dice.pick(hosts.filter((host) => host !== victim)));
      await this.#sendRound(on);
      if (round === ROUNDS && dice.chance(20)) await this.#endLargeLease(on);
      if (dice.chance(30)) for (const host of hosts) this.#world.kill(host, "some");
      await this.#heal();
    }
    for (const host of hosts) await this.#checkHistory(await this.#connect(host));
  }

  #strike(): Host {
    const { hosts, dice, network } = this.#world;
    const victim = dice.pick(hosts);
    if (dice.chance(50)) network.isolate(victim.node);
    else this.#world.kill(victim, "some");
    this.#judge.say(undefined, `${victim.name} is ${victim.program ? "cut off" : "down"}`);
    return victim;
  }

  async #heal(): Promise<void> {
    const { hosts, network } = this.#world;
    network.heal();
    for (const host of hosts) this.#world.start(host);
    for (const host of hosts) await this.#connect(host);
  }

  /** Waits until the member is up to date, so that its serializable reads match the model too. */
  async #connect(host: Host): Promise<Endpoint> {
    while (host.program?.handle === undefined) await this.#world.clock.sleep(100);
    await host.program.cluster.kv.get("none", { timeoutMs: RECOVERY_MS });
    return new Endpoint(host.program);
  }

  async #sendRound(on: Endpoint): Promise<void> {
    const { dice } = this.#world;
    for (const [kind, body, expected] of dice.some(UNREADABLE, 2)) {
      const text = JSON.stringify(await exchange(on, REMOTES[kind] as Signature, body));
      const check = "requests: an unreadable body is refused";
      this.#judge.expect(check, text.includes(expected), on.program, () => `${expected}: ${text}`);
    }
    await this.#send(on, { kind: "role-add", name: dice.pick(ROLES) });
    for (let nth = 0; nth < DRAWS_PER_ROUND; nth++) {
      for (const request of this.#draw.next(this.#model.revision)) await this.#send(on, request);
    }
  }

  /** The history shows whether the keys were deleted in their order. */
  async #endLargeLease(on: Endpoint): Promise<void> {
    const lease = 99n;
    const keys = Array.from({ length: LEASED_KEYS }, (_, nth) => bytes(`leased/${nth}`));
    const puts = this.#world.dice.shuffled(
      keys.map((key) => ({ kind: "put", key, lease }) as const),
    );
    await this.#send(on, { kind: "lease-grant", id: lease, ttl: 5000 });
    while (puts.length > 0) {
      await this.#send(on, { kind: "txn", success: puts.splice(0, PUTS_PER_TXN) });
    }
    await this.#send(on, { kind: "lease-revoke", id: lease });
  }

  async #send(on: Endpoint, request: UnaryRequest): Promise<void> {
    const signature = REMOTES[request.kind] as Signature;
    const body = drawBody(this.#world.dice, signature[1], request);
    const text = typeof body === "string" ? body : Buffer.from(body).toString("hex");
    this.#judge.say(on.program, `is called: ${request.kind} ${text}`);
    const response: WithHeader = await exchange(on, signature, body);
    this.#compare(
      "requests: a response is the model's",
      on,
      response,
      answerOf(this.#model, request),
    );
    this.#operations["error" in response && response.error ? "failed" : "ok"]++;
    if (response.header === undefined) return;
    this.#compare(
      "requests: a header has the revision",
      on,
      response.header.revision,
      this.#model.revision,
    );
  }

  async #checkHistory(on: Endpoint): Promise<void> {
    await this.#send(on, { kind: "role-list" });
    await this.#send(on, { kind: "range", ...ALL });
    const { revision, compactedRevision } = this.#model;
    const create = watchOf({ ...ALL, startRevision: Math.max(1, compactedRevision), prevKv: true });
    const expected = this.#model.events(create, create.startRevision, revision, compactedRevision);
    const events: unknown[] = [];
    const isLast = (response: WatchResponse): boolean =>
      events.push(...(response.events ?? [])) >= expected.length || response.canceled === true;
    const watched = exchange(on, WATCH as Signature, WATCH_REQUEST.encode({ create }), isLast);
    await Promise.race([watched, this.#world.clock.sleep(RECOVERY_MS)]);
    this.#compare("requests: the history is the model's", on, events, expected);
  }

  #compare(check: string, { program }: Endpoint, actual: unknown, expected: unknown): void {
    const [got, wanted] = [actual, expected].map((one) => JSON.stringify(contentOf(one)));
    this.#judge.expect(check, got === wanted, program, () => `${got} instead of ${wanted}`);
  }
}
