/**
 * Measures what the undo journal costs. A command is compared with the same command under
 * `atomic: false`, and a query with the same query in a machine that has no check for queries.
 */

import {
  type AnyMachine,
  ApplicationMachine,
  decodeChunks,
  encodeCall,
  encodeChunks,
  OWNING_FORMAT,
  Refused,
} from "@holdfast/library";
import { processorMs } from "../harness/processor-time.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { median } from "../harness/statistics.ts";

const ROUNDS = 9;
/** A round has enough calls of a scanning query to include its share of checks. */
const ROUND_MS = scaled(200);
const AT = { index: 1, term: 1, time: 0 };

interface Account {
  readonly id: number;
  euros: number;
}

interface State {
  total: number;
  readonly list: Account[];
  readonly byId: Map<number, Account>;
}

interface Work {
  readonly what: string;
  readonly accounts: number;
  /** It reads all accounts, so the time for each is shown too. */
  readonly isScan?: true;
  readonly isQuery?: true;
  readonly run: (state: State) => unknown;
}

const WORKS: readonly Work[] = [
  { what: "counter", accounts: 0, run: (state) => ++state.total },
  { what: "transfer among 100,000", accounts: 100_000, run: transfer },
  { what: "new record of ten fields", accounts: 1000, run: store },
  { what: "scan of 5,000", accounts: 5000, isScan: true, run: debtors },
  { what: "scan of 100,000", accounts: 100_000, isScan: true, run: debtors },
  { what: "refusal after a delete among 100,000", accounts: 100_000, run: deleteAndRefuse },
  { what: "query by key", accounts: 5000, isQuery: true, run: ({ byId }) => byId.get(7) },
  { what: "query that filters 5,000", accounts: 5000, isQuery: true, isScan: true, run: debtors },
];

function transfer(state: State): void {
  const from = state.byId.get(++state.total % state.byId.size) as Account;
  const to = state.byId.get((7 * state.total) % state.byId.size) as Account;
  from.euros--;
  to.euros++;
}

function store(state: State): void {
  const id = ++state.total % state.byId.size;
  const person = { name: "Ann", email: "ann@example.com", city: "Oslo", zip: "0150" };
  const account = { id, euros: 100, plan: "basic", isActive: true, since: 2027, note: null };
  state.byId.set(id, Object.assign(account, person));
}

function debtors({ list }: State): number {
  return list.filter(({ euros }) => euros < 0).length;
}

function deleteAndRefuse({ byId }: State): never {
  byId.delete(0);
  throw new Refused("No");
}

function stateOf(length: number): State {
  const list = Array.from({ length }, (_, id) => ({ id, euros: 100 }));
  return { total: 0, list, byId: new Map(list.map((account) => [account.id, account])) };
}

/** Returns a function that makes one call. A machine with its own snapshot has no journal. */
function callerOf({ accounts, run, isQuery }: Work, hasJournal: boolean): () => unknown {
  const own = { snapshot: (state: object) => encodeChunks(state), restore: decodeChunks };
  const without = isQuery ? own : { atomic: false };
  const declared = { state: () => stateOf(accounts), commands: { run }, queries: { run } };
  const machine = { ...declared, ...(!hasJournal && without) } as AnyMachine;
  const application = new ApplicationMachine(machine, { now: () => performance.now() });
  const atomic = hasJournal ? { isAtomic: true as const } : {};
  application.agree({ ...application.release, format: OWNING_FORMAT, ...atomic }, AT);
  const call = encodeCall({ name: "run", input: undefined, date: 0, version: 1 });
  return isQuery ? () => application.ask("run", undefined) : () => application.apply(call, AT);
}

function usPerCall(call: () => unknown): number {
  const [until, before] = [performance.now() + ROUND_MS, processorMs()];
  let calls = 0;
  do {
    call();
    calls++;
  } while (performance.now() < until);
  return (1000 * (processorMs() - before)) / calls;
}

/** Both take turns, so that disturbances affect them equally. */
function compare(work: Work): Row {
  const callers = [callerOf(work, true), callerOf(work, false)];
  const rounds = Array.from({ length: ROUNDS }, () => callers.map(usPerCall) as [number, number]);
  const [withUs, withoutUs] = [
    median(rounds.map(([us]) => us)),
    median(rounds.map(([, us]) => us)),
  ];
  const ratio = median(rounds.map(([one, other]) => one / other));
  const perRecord = work.isScan && { recordUs: withUs / work.accounts };
  return { what: work.what, withUs, withoutUs, ratio, ...perRecord };
}

const rows = WORKS.map(compare);
const cell = (figure: unknown): string => {
  if (typeof figure !== "number") return "";
  return figure < 100 ? figure.toPrecision(2) : grouped(figure);
};
console.log("atomic: processor time of a call, in µs");
printTable(
  ["call", "with the journal", "without", "ratio", "per record"],
  rows.map(({ what, withUs, withoutUs, ratio, recordUs }) => [
    String(what),
    ...[withUs, withoutUs, ratio, recordUs].map(cell),
  ]),
);
handOver(rows);
