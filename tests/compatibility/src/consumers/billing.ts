/**
 * `examples/billing` with four workers and a real PostgreSQL, through kills, an outage of the
 * database and a restore. The test records each line that the service has acknowledged. After each
 * fault, the table must have exactly these lines, and they must add up to the balances.
 */

import assert from "node:assert/strict";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { sleep } from "@holdfast/testkit";
import {
  type Answer,
  BillingService,
  type Request,
  spend,
  subscribe,
  topUp,
  WORKERS,
} from "./billing-service.ts";
import { installExample } from "./frameworks.ts";
import { Postgres } from "./postgres.ts";
import { npm } from "./project.ts";
import type { Scene } from "./scene.ts";

/** What the test knows of a ledger line. */
interface Line {
  readonly account: string;
  readonly reference: string;
  readonly credits: number;
}

interface Row extends Line {
  readonly id: string;
  readonly previous: string | null;
  readonly balance: number;
}

interface Setup {
  readonly scene: Scene;
  readonly postgres: Postgres;
  readonly service: BillingService;
  /** The lines that the balances must include. */
  readonly kept: Line[];
  /** The lines that only Postgres still has after the restore. */
  readonly lost: Line[];
}

const ACCOUNTS = ["ann", "bob", "cyd", "dan"];

export async function runBilling(scene: Scene): Promise<void> {
  await installExample(scene, "billing");
  await scene.check("it compiles", () => npm(scene, "run", "build"));
  const postgres = await Postgres.create(scene);
  const service = await BillingService.start(scene, postgres.url);
  const setup: Setup = { scene, postgres, service, kept: [], lost: [] };
  const checks = {
    "bad requests get their status, and write no line": refuseBadRequests,
    "repeated requests and a renewal take effect once through kill -9": killUnderLoad,
    "a crash between the insert and its command leaves no duplicate": killAfterInsert,
    "the export backs off while Postgres is down, and then catches up": crashPostgres,
    "a restore repeats no exported line, and hides no new one": restoreBackup,
  };
  for (const [what, check] of Object.entries(checks))
    await scene.check(what, () => check(setup).then(() => compareLedger(setup)));
  await scene.check("the workers end at SIGTERM", () => service.stopAll("SIGTERM"));
  // The scene would end it with SIGKILL, which leaves its shared memory allocated.
  await postgres.crash();
}

async function refuseBadRequests(setup: Setup): Promise<void> {
  for (const account of ACCOUNTS) await book(setup, account, 100, `first-${account}`);
  await book(setup, "ann", -1, "used");
  // Another account may use the same key.
  await book(setup, "bob", -2, "used");
  const cases: readonly (readonly [Request, string])[] = [
    [{ ...topUp("ann", 5, "forged"), headers: {} }, "401 WRONG_TOKEN"],
    [topUp("ann", 5, undefined), "400 INVALID_INPUT"],
    [topUp("ann", 5, 7), "400 INVALID_IDEMPOTENCY_KEY"],
    [topUp("a\0", 5, "nul"), "400 INVALID_INPUT"],
    [topUp("ann", 5, "first-ann"), "422 IDEMPOTENCY_KEY_REUSED"],
    [spend("ann", -5, "negative"), "400 INVALID_INPUT"],
    [spend("ann", 0.5, "fraction"), "400 INVALID_INPUT"],
    [spend("ann", "5", "text"), "400 INVALID_INPUT"],
    [spend("ann", 5, "k".repeat(256)), "400 INVALID_IDEMPOTENCY_KEY"],
    [spend("ann", 2, "used"), "422 IDEMPOTENCY_KEY_REUSED"],
    [spend("ann", 100, "much"), "402 LOW_BALANCE"],
    [subscribe("ann", 5, "2020-01-01T00:00:00Z"), "400 PAST_DATE"],
  ];
  for (const [request, expected] of cases) {
    const { status, body } = await setup.service.send(request);
    assert.equal(`${status} ${body.code}`, expected, JSON.stringify([request, body]));
  }
}

/** Kills each worker in turn, so the kills also hit the member and the exporter. */
async function killUnderLoad(setup: Setup): Promise<void> {
  const { scene, service, kept } = setup;
  const renewal = await startPlan(setup, "ann");
  let isKilling = true;
  const shop = async (account: string): Promise<void> => {
    for (let nth = 0; isKilling; nth++) {
      await book(setup, account, 10, `paid-${account}-${nth}`);
      await book(setup, account, -1 - (nth % 9), `item-${nth}`);
      await sleep(20);
    }
  };
  const kill = async (): Promise<void> => {
    for (const name of WORKERS) {
      const wanted = kept.length + 20;
      await scene.processes.until("there are more lines", () => kept.length >= wanted);
      await scene.processes.stop(name);
      await service.restart([name]);
    }
  };
  await Promise.all([...ACCOUNTS.map(shop), kill().finally(() => (isKilling = false))]);
  assert.ok(service.failures > 0, "No kill has hit a request");
  await untilRenewed(setup, renewal);
}

/** A lock holds the insert back until its sender is dead. Postgres then still commits it. */
async function killAfterInsert(setup: Setup): Promise<void> {
  const { scene, postgres, service } = setup;
  const hasRow = (query: string) => async () => (await postgres.sql(query)).length > 0;
  const unblock = await postgres.block("ledger");
  const { body } = await book(setup, "bob", 3, "inserted-twice");
  await scene.processes.until(
    "the insert waits",
    hasRow("select 1 from pg_locks where not granted"),
  );
  await service.stopAll("SIGKILL");
  await unblock();
  const line = `select 1 from ledger where id = '${body.line}'`;
  await scene.processes.until("the insert is committed", hasRow(line));
  await service.restart();
  assert.deepEqual((await service.send(topUp("bob", 3, "inserted-twice"))).body, body);
}

async function crashPostgres(setup: Setup): Promise<void> {
  const { scene, postgres, service } = setup;
  const countAttempts = (): number =>
    WORKERS.flatMap((name) => scene.processes.get(name).output.match(/.*ECONNREFUSED.*/g) ?? [])
      .length;
  const began = performance.now();
  await postgres.crash();
  // These lines are more than one batch.
  const fill = async (account: string, part: number): Promise<void> => {
    for (let nth = 0; nth < 16; nth++)
      await book(setup, account, 1, `down-${account}-${part}-${nth}`);
  };
  await Promise.all(ACCOUNTS.flatMap((one) => Array.from({ length: 8 }, (_, at) => fill(one, at))));
  await scene.processes.until("the export has failed", () => countAttempts() > 0);
  assert.deepEqual(await service.get("/backlog"), { lines: 512 });
  const [attempts, seconds] = [countAttempts(), (performance.now() - began) / 1000];
  assert.ok(attempts <= 2 * WORKERS.length * (1 + seconds), `${attempts} attempts in ${seconds} s`);
  await postgres.start();
}

async function restoreBackup(setup: Setup): Promise<void> {
  const { scene, postgres, service, kept, lost } = setup;
  // The backup has lines that wait for their export, and Postgres gets them before the restore.
  const unblock = await postgres.block("ledger");
  for (const account of ACCOUNTS) await book(setup, account, -4, "in-backup");
  await holdfast(scene, "snapshot", "save", "backup.snap", "--dir", "data");
  assert.deepEqual(await service.get("/backlog"), { lines: ACCOUNTS.length });
  await unblock();
  const keptCount = kept.length;
  for (const account of ACCOUNTS) await book(setup, account, 5, `lost-${account}`);
  await compareLedger(setup);

  await service.stopAll("SIGKILL");
  renameSync(join(scene.dir, "data"), join(scene.dir, "old"));
  await holdfast(scene, "snapshot", "restore", "backup.snap", "data");
  lost.push(...kept.splice(keptCount));
  await service.restart();

  // A counter would give these lines the numbers of the lost ones.
  for (const account of ACCOUNTS) await book(setup, account, -6, "after-restore");
  // The backup has the first of these keys, and lacks the second.
  assert.equal((await service.send(spend("ann", 4, "in-backup"))).status, 200);
  await book(setup, "ann", 5, "lost-ann");
}

/** Sends a top-up or a spend to two workers at once, and records the line that it must write. */
async function book(
  { service, kept }: Setup,
  account: string,
  credits: number,
  key: string,
): Promise<Answer> {
  const request = credits > 0 ? topUp(account, credits, key) : spend(account, -credits, key);
  const [first, second] = await Promise.all([service.send(request), service.send(request)]);
  assert.equal(first.status, 200, JSON.stringify(first));
  assert.deepEqual(second, first);
  kept.push({ account, reference: key, credits });
  return first;
}

/** Returns the line that the first renewal must write. */
async function startPlan({ service }: Setup, account: string): Promise<Line> {
  const startsAt = new Date(Date.now() + 3000).toISOString();
  assert.deepEqual((await service.send(subscribe(account, 7, startsAt))).body, {
    renewsAt: startsAt,
  });
  return { account, reference: startsAt, credits: -7 };
}

async function untilRenewed({ scene, service, kept }: Setup, renewal: Line): Promise<void> {
  const daysToNext = async (): Promise<number> => {
    const { renewsAt = "" } = await service.get(`/accounts/${renewal.account}`);
    return (Date.parse(renewsAt) - Date.parse(renewal.reference)) / 86_400_000;
  };
  await scene.processes.until("the plan has renewed", async () => (await daysToNext()) !== 0);
  assert.ok([28, 29, 30, 31].includes(await daysToNext()));
  kept.push(renewal);
}

/** Compares the table with the acknowledged lines, and with each account of the service. */
async function compareLedger(setup: Setup): Promise<void> {
  const { postgres, service, kept, lost } = setup;
  await service.untilExported();
  const texts = await postgres.sql("select row_to_json(ledger) from ledger");
  const rows = texts.map((text) => JSON.parse(text) as Row);
  assertSameLines(rows, [...kept, ...lost]);
  const byId = new Map(rows.map((row) => [row.id, row]));
  for (const account of ACCOUNTS) {
    const isOwn = (line: Line): boolean => line.account === account;
    const { balance, lastLine = "" } = await service.get(`/accounts/${account}`);
    const chain = chainFrom(byId, lastLine);
    assertSameLines(chain, kept.filter(isOwn));
    let sum = 0;
    for (const row of chain) {
      sum += row.credits;
      assert.equal(row.balance, sum);
    }
    assert.equal(balance, sum);
    const listed = await postgres.sql(lostLinesQuery(setup), { account, last_line: lastLine });
    assert.deepEqual(
      listed.map((row) => row.split("|")[4]),
      lost.filter(isOwn).map(({ reference }) => reference),
    );
  }
}

/** Returns the rows that lead to this line, from the account's first. Fails at a gap. */
function chainFrom(byId: ReadonlyMap<string, Row>, lastLine: string): Row[] {
  const chain: Row[] = [];
  for (let id: string | null = lastLine; id !== null; ) {
    const row: Row = byId.get(id) ?? assert.fail(`Postgres lacks the line ${id}`);
    chain.push(row);
    id = row.previous;
  }
  return chain.reverse();
}

/** Ignores the order, and names each line that Postgres has too often or lacks. */
function assertSameLines(rows: readonly Line[], expected: readonly Line[]): void {
  const surplus = new Map<string, number>();
  const count = ({ account, reference, credits }: Line, step: number): void => {
    const text = `${account} ${reference} ${credits}`;
    surplus.set(text, (surplus.get(text) ?? 0) + step);
  };
  for (const row of rows) count(row, 1);
  for (const line of expected) count(line, -1);
  const wrong = [...surplus].filter(([, times]) => times !== 0);
  const texts = wrong.map(([text, times]) => `${times > 0 ? "Extra" : "Missing"}: ${text}`);
  assert.ok(texts.length === 0, texts.join("\n"));
}

function lostLinesQuery({ scene }: Setup): string {
  const readme = readFileSync(join(scene.dir, "README.md"), "utf8");
  return /```sql\n(.*?)```/s.exec(readme)?.[1] ?? assert.fail("The README has no query");
}

async function holdfast(scene: Scene, ...args: readonly string[]): Promise<void> {
  const program = "node_modules/holdfast/bin/holdfast.js";
  const { isOk, output } = await scene.run(process.execPath, [program, ...args]);
  assert.ok(isOk, output);
}
