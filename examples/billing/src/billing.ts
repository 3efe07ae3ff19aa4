/**
 * Prepaid credits. Each change of a balance also writes a ledger line, in the same command. The
 * state keeps a line only until Postgres has it, so the state doesn't grow with the history.
 */

import { type At, machine, Refused } from "holdfast";
import { z } from "zod";

export interface Line {
  /** A random id. A restore would turn a counter back, and new lines would look like old ones. */
  readonly id: string;
  /** The id of the account's line before this one. It gives the order, and reveals a gap. */
  readonly previous: string | null;
  readonly account: string;
  readonly kind: "top-up" | "spend" | "renewal";
  /** The id of the payment's event, the item that was bought, or the date of the renewal. */
  readonly reference: string;
  /** The change of the balance, which is negative for a charge. */
  readonly credits: number;
  readonly balance: number;
  readonly date: Date;
}

type Change = Pick<Line, "account" | "kind" | "reference" | "credits">;
/** A monthly charge. `months` counts the charges so far. */
type Plan = { account: string; credits: number; startsAt: number; months: number };

const BATCH_LINES_MAX = 500;
const NEW_ACCOUNT = { balance: 0, lastLine: null };

// Postgres rejects some text, such as a NUL character, and one such line would block the export.
const name = z.string().regex(/^[\w.:@-]{1,100}$/);
const credits = z.int().min(1).max(1_000_000);
const date = z.iso.datetime({ offset: true }).transform((text) => Date.parse(text));

const state = () => ({
  accounts: new Map<string, { balance: number; lastLine: string | null }>(),
  plans: new Map<string, Plan>(),
  /** The lines that Postgres may not have yet, by id. The oldest comes first. */
  unexported: new Map<string, Line>(),
});
type State = ReturnType<typeof state>;

export const billing = machine({
  state,
  inputs: {
    topUp: z.object({ account: name, credits, event: name }),
    spend: z.object({ account: name, credits, item: name }),
    subscribe: z.object({ account: name, credits, startsAt: date }),
  },
  commands: {
    topUp: (books, { account, credits, event }, at) =>
      addLine(books, { account, kind: "top-up", reference: event, credits }, at),
    spend: (books, { account, credits, item }, at) =>
      addLine(books, { account, kind: "spend", reference: item, credits: -credits }, at),
    subscribe({ plans }, { account, credits, startsAt }, at) {
      if (startsAt < at.date)
        throw new Refused("startsAt must be in the future", { code: "PAST_DATE", statusCode: 400 });
      plans.set(account, { account, credits, startsAt, months: 0 });
      at.schedule(account, { date: startsAt, command: "renew", input: account });
      return { renewsAt: new Date(startsAt) };
    },
    unsubscribe({ plans }, account: string, at) {
      at.cancel(account);
      return { wasSubscribed: plans.delete(account) };
    },
    /** Charges for one month, or ends the plan if the balance is too low. Only timers call it. */
    renew(books, account: string, at) {
      const plan = books.plans.get(account);
      if (plan === undefined || balanceOf(books, account) < plan.credits) {
        books.plans.delete(account);
        return;
      }
      const reference = nextRenewal(plan).toISOString();
      addLine(books, { account, kind: "renewal", reference, credits: -plan.credits }, at);
      plan.months++;
      at.schedule(account, { date: nextRenewal(plan), command: "renew", input: account });
    },
    markExported({ unexported }, ids: string[]) {
      for (const id of ids) unexported.delete(id);
    },
  },
  queries: {
    account({ accounts, plans }, account: string) {
      const plan = plans.get(account);
      return { ...(accounts.get(account) ?? NEW_ACCOUNT), renewsAt: plan && nextRenewal(plan) };
    },
    backlog: ({ unexported }) => ({ lines: unexported.size }),
    oldestUnexported: ({ unexported }) => unexported.keys().next().value,
    batch({ unexported }) {
      const lines: Line[] = [];
      for (const line of unexported.values()) if (lines.push(line) === BATCH_LINES_MAX) break;
      return lines;
    },
  },
});

/** Changes a balance, and writes its ledger line. Refuses to take the balance below zero. */
function addLine(books: State, change: Change, at: Pick<At, "uuid" | "date">) {
  const { account, credits } = change;
  const balance = balanceOf(books, account) + credits;
  if (balance < 0)
    throw new Refused(`${account} lacks ${-balance} credits`, {
      code: "LOW_BALANCE",
      statusCode: 402,
    });
  const id = at.uuid();
  const previous = books.accounts.get(account)?.lastLine ?? null;
  books.accounts.set(account, { balance, lastLine: id });
  books.unexported.set(id, { id, previous, balance, date: new Date(at.date), ...change });
  return { line: id, balance };
}

function balanceOf({ accounts }: State, account: string): number {
  return accounts.get(account)?.balance ?? 0;
}

/** Counts months from the start, in UTC. After January 31 come February 28 and March 31. */
function nextRenewal({ startsAt, months }: Plan): Date {
  const next = new Date(startsAt);
  const day = next.getUTCDate();
  next.setUTCMonth(next.getUTCMonth() + months);
  // If the month is too short, the date has run into the next month. Day 0 is the day before that.
  if (next.getUTCDate() !== day) next.setUTCDate(0);
  return next;
}
