/**
 * The application of the recipe `billing`. Its state records each effect of a command, so the
 * checks can count them. Even versions are bad releases, in which all that is *fragile* throws.
 */

import {
  type At,
  type Cluster,
  type Machine,
  machine,
  nextVersion,
  Refused,
} from "@holdfast/library";
import type { Program } from "../world/program.ts";

export interface Charge {
  /** The scope and the key of the call. */
  readonly request: string;
  readonly cents: number;
  readonly fate: "succeeds" | "refuses" | "fragile";
  /** The validator refuses the charge after this date. */
  readonly until: number;
}

export interface Subscription {
  readonly name: string;
  readonly hasDate: boolean;
  /** With a date, it may be negative. */
  readonly periodMs: number;
  readonly rounds: number;
  readonly fate: Charge["fate"] | "throws";
}

/** A timer that was set, and what has become of it. */
export interface Round {
  readonly subscription: Subscription;
  readonly nth: number;
  readonly setAt: number;
  /** A date or a log time. */
  readonly dueAt: number;
  isCanceled: boolean;
  readonly firings: { index: number; order: number; time: number; date: number }[];
}

export interface Bank {
  readonly lines: { request: string; id: string; time: number }[];
  readonly rounds: Round[];
  firings: number;
}

type Commands = {
  /** Returns the id of its line. */
  readonly charge: (bank: Bank, charge: Charge, at: At) => string;
  readonly subscribe: (bank: Bank, subscription: Subscription, at: At) => void;
  readonly renew: (bank: Bank, round: number, at: At) => void;
  readonly cancel: (bank: Bank, name: string, at: At) => void;
  readonly now: (bank: Bank, none: undefined, at: At) => number;
};
type Queries = { readonly all: (bank: Bank) => Bank };
type BankMachine = Machine<Bank, Commands, Queries>;

/** This version fixes the last bad release, and has no `charge`. */
export const LAST_VERSION = 5;

/** `date` is the wall clock of the process. `refused` gets the subscriptions that have refused. */
export function bankAt(version: number, date: () => number, refused: Set<string>): BankMachine {
  const validate = (value: unknown) =>
    (value as Charge).until > date()
      ? { value: { ...(value as Charge), seenAt: date() } }
      : { issues: [{ message: "is in the past" }] };
  const commands: Commands = {
    charge,
    subscribe: (bank, subscription, at) => setRound(bank, subscription, 1, at),
    renew: (bank, round, at) => renew(bank, bank.rounds[round] as Round, at, refused),
    cancel(bank, name, at) {
      const round = bank.rounds.findLast(({ subscription }) => subscription.name === name);
      if (at.cancel(name) && round !== undefined) round.isCanceled = true;
    },
    now: (_bank, _none, at) => at.time,
  };
  let bank = machine({
    state: (): Bank => ({ lines: [], rounds: [], firings: 0 }),
    // Without a type, the validator leaves the type of the command's input alone.
    inputs: { charge: { "~standard": { validate } } } as Record<never, never>,
    commands,
    queries: { all: (state: Bank) => state },
  }) as BankMachine;
  for (let number = 2; number <= version; number++) {
    bank = nextVersion(bank, {
      version: number,
      ...(number === 3 && { upgrade: (old: Bank): Bank => ({ ...old }) }),
      commands: Object.fromEntries(number === LAST_VERSION ? [["charge", null]] : []),
    }) as BankMachine;
  }
  return bank;
}

export function bankIn(program: Program): Cluster<BankMachine> {
  return program.cluster as unknown as Cluster<BankMachine>;
}

export function isBad(version: number): boolean {
  return version % 2 === 0;
}

/** The text of a refusal is unique, so a second run would show. */
function charge({ lines }: Bank, { request, fate }: Charge, at: At): string {
  const id = at.uuid();
  lines.push({ request, id, time: at.time });
  if (fate === "refuses") throw new Refused(`declined ${id}`, { code: "DECLINED" });
  if (fate === "fragile" && isBad(at.version)) throw new Error("a bug");
  return id;
}

function setRound({ rounds }: Bank, subscription: Subscription, nth: number, at: At): void {
  const { name, hasDate, periodMs } = subscription;
  const dueAt = (hasDate ? at.date : at.time) + periodMs;
  const when = hasDate ? { date: dueAt } : { afterMs: periodMs };
  at.schedule(name, { ...when, command: "renew", input: rounds.length });
  rounds.push({ subscription, nth, setAt: at.index, dueAt, isCanceled: false, firings: [] });
}

/** A bug strikes after the next round has been set, which must not replace this one. */
function renew(bank: Bank, round: Round, at: At, refused: Set<string>): void {
  const { subscription, nth } = round;
  const { name, fate, rounds } = subscription;
  round.firings.push({ index: at.index, order: bank.firings++, time: at.time, date: at.date });
  if (fate === "refuses") {
    refused.add(name);
    throw new Refused("declined");
  }
  if (nth < rounds) setRound(bank, subscription, nth + 1, at);
  if (fate === "throws" || (fate === "fragile" && isBad(at.version))) throw new Error("a bug");
}
