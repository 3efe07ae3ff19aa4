/**
 * Says which leases will certainly be alive once the store has applied some further commands,
 * without applying them (overload-7). Leases end by the time of the log, so a renewal counts from
 * its entry, however late that entry is applied.
 *
 * The forecast errs only on one side. It assumes that every command which could harm a lease or a
 * key does so, before all renewals. It counts a renewal only if the store can't refuse it. So it
 * doesn't matter if the store has already applied some of the commands, or a part of one.
 */

import type { Caller } from "../auth/auth-request.ts";
import { compareBytes, isSingleKey, isWithoutEnd } from "../key-range.ts";
import { keyText } from "../key-text.ts";
import type { Command, KeyRange, Operation } from "../request.ts";
import type { CommandResponse, KeyValue } from "../response.ts";
import type { Commands } from "./commands.ts";
import { type Leases, RENEWED_MAX } from "./leases.ts";

/** A command in the leader's log. */
export interface ComingCommand {
  readonly command: Command;
  readonly caller: Caller | undefined;
  readonly timeMs: number;
  /** False if it may never reach the store, for example because its session has ended. */
  readonly isCertain: boolean;
  /** The command isn't committed, so the next leader's log may end before it. Default false. */
  readonly mayBeLost?: boolean;
}

/**
 * The early answer to a batch of renewals that isn't certain in full. It travels as a refusal, so
 * that a holder of an earlier release ignores the further fields, and renews each lease alone.
 */
export interface PartialRenewal {
  readonly kind: "refused";
  readonly error: "lease-not-found";
  readonly revision: number;
  /** The batch is committed, and these leases have their whole time to live. */
  readonly renewed?: readonly bigint[];
  /** The batch may be lost, and each of these leases has its time to live less its gap. */
  readonly gapsMs?: readonly (readonly [id: bigint, gapMs: number])[];
}

const NOT_FOUND = { kind: "refused", error: "lease-not-found" } as const;

/** After this many operations, renewals and comparisons it gives up, to free the event loop. */
const STEPS_MAX = 200_000;

/** Valid only until the store changes. */
export class LeaseForecast {
  readonly #leases: Leases;
  readonly #commands: Commands;
  readonly #writtenKeys = new Set<string>();
  readonly #deletedRanges: KeyRange[] = [];
  readonly #revoked = new Set<bigint | undefined>();
  /** The leases that may get more keys, which changes who may renew them. */
  readonly #growing = new Set<bigint>();
  readonly #keepsKeys = new Map<bigint, boolean>();
  /** The log times before which the renewed leases don't end. */
  readonly #deadlines = new Map<bigint, number>();
  /**
   * By lease: the most time that one of its uncommitted renewals adds, in ms. Log time continues
   * from the last entry that the next leader has. So wherever that leader's log ends, the lease has
   * its time to live left there, less this gap (links-6).
   */
  readonly #gapsMs = new Map<bigint, number>();
  #stepsLeft = STEPS_MAX;

  /** `coming` has all commands that the store has yet to complete, in the order of the log. */
  constructor(leases: Leases, commands: Commands, coming: readonly ComingCommand[]) {
    this.#leases = leases;
    this.#commands = commands;
    for (const { command } of coming) this.#assumeHarm(command);
    for (const one of coming) if (one.isCertain) this.#renew(one);
  }

  /** Whether this key of the store will be unchanged at a log time, and attached to a lease. */
  keeps({ key, lease }: KeyValue, timeMs: number): boolean {
    return this.#isUntouched(key) && this.#deadlineOf(lease) > timeMs;
  }

  /**
   * The response to a renewal whose entry has this log time, if it certainly succeeds. A single
   * renewal that may be lost gets none, because its holder may rely on the whole time to live.
   */
  responseTo(renewal: Omit<ComingCommand, "isCertain">): CommandResponse | undefined {
    const { command, timeMs } = renewal;
    const revision = this.#commands.writer.revision - 1;
    const ids = this.#permitted(renewal);
    const isRenewed = (id: bigint): boolean =>
      this.#isRenewable(id, renewal) && this.#deadlineOf(id) >= timeMs + 1000 * this.#ttlOf(id);
    const renewed = ids.filter(isRenewed);
    if (renewed.length === 0 || this.#stepsLeft < 0) return undefined;
    if (renewed.some((id) => this.#gapsMs.has(id))) {
      const gapsMs = renewed.map((id) => [id, this.#gapsMs.get(id) ?? 0] as const);
      const shortened: PartialRenewal = { ...NOT_FOUND, gapsMs, revision };
      return command.kind === "lease-renew" ? shortened : undefined;
    }
    if (command.kind === "lease-keep-alive") {
      return { kind: command.kind, id: command.id, ttl: this.#ttlOf(command.id), revision };
    }
    const partial: PartialRenewal = { ...NOT_FOUND, renewed, revision };
    return renewed.length < ids.length ? partial : { kind: "lease-renew", ended: [], revision };
  }

  #assumeHarm(request: Command | Operation): void {
    if (--this.#stepsLeft < 0) return;
    switch (request.kind) {
      case "put":
        this.#writtenKeys.add(keyText(request.key));
        this.#growing.add(request.lease ?? 0n);
        break;
      case "delete-range":
        if (isSingleKey(request)) this.#writtenKeys.add(keyText(request.key));
        else this.#deletedRanges.push(request);
        break;
      case "txn":
        if ("revoke" in request) this.#revoked.add(request.revoke);
        for (const one of request.success ?? []) this.#assumeHarm(one);
        for (const one of request.failure ?? []) this.#assumeHarm(one);
        break;
      case "lease-revoke":
        this.#revoked.add(request.id);
        break;
      default:
        if (!isHarmless(request)) this.#stepsLeft = -1;
    }
  }

  #renew(renewal: ComingCommand): void {
    for (const id of this.#permitted(renewal)) {
      if (!this.#isRenewable(id, renewal)) continue;
      const deadlineMs = renewal.timeMs + 1000 * this.#ttlOf(id);
      if (renewal.mayBeLost) {
        const gapMs = deadlineMs - this.#deadlineOf(id);
        this.#gapsMs.set(id, Math.max(gapMs, this.#gapsMs.get(id) ?? 0));
      }
      this.#deadlines.set(id, Math.max(deadlineMs, this.#deadlineOf(id)));
    }
  }

  /** The leases that a renewal names. None if the store may refuse it, or for another command. */
  #permitted({ command, caller }: Pick<ComingCommand, "command" | "caller">): readonly bigint[] {
    if (command.kind !== "lease-keep-alive" && command.kind !== "lease-renew") return [];
    if (this.#stepsLeft < 0 || this.#commands.whyRefused(command, caller) !== undefined) return [];
    if (command.kind === "lease-keep-alive") {
      const isRoot = this.#commands.auth.whyNotRoot(caller) === undefined;
      return isRoot || !this.#growing.has(command.id) ? [command.id] : [];
    }
    const total = command.runs.reduce((sum, { count }) => sum + count, 0);
    if (total > RENEWED_MAX) return [];
    this.#stepsLeft -= total;
    return command.runs.flatMap(({ id, count }) =>
      Array.from({ length: count }, (_, nth) => id + BigInt(nth)),
    );
  }

  /** A batch renews only the leases that have a key. */
  #isRenewable(id: bigint, renewal: Pick<ComingCommand, "command" | "timeMs">): boolean {
    if (this.#deadlineOf(id) <= renewal.timeMs) return false;
    if (renewal.command.kind === "lease-keep-alive") return true;
    const keepsKey =
      this.#keepsKeys.get(id) ??
      this.#commands.writer.keysOnLease(id).some((key) => this.#isUntouched(key));
    this.#keepsKeys.set(id, keepsKey);
    return keepsKey;
  }

  #isUntouched(key: Uint8Array): boolean {
    this.#stepsLeft -= this.#deletedRanges.length;
    if (this.#stepsLeft < 0 || this.#writtenKeys.has(keyText(key))) return false;
    return this.#deletedRanges.every((range) => !isInRange(key, range));
  }

  /** The lease doesn't end before this log time. 0 if it may end at any time. */
  #deadlineOf(id: bigint): number {
    if (this.#revoked.has(id)) return 0;
    return this.#deadlines.get(id) ?? this.#leases.find(id)?.deadlineMs ?? 0;
  }

  #ttlOf(id: bigint): number {
    return this.#leases.find(id)?.ttlS ?? 0;
  }
}

const HARMLESS: readonly (Command | Operation)["kind"][] = [
  "range",
  "empty",
  "compact",
  "lease-grant",
  "lease-keep-alive",
  "lease-renew",
];

/** After a change of auth, or an alarm about corruption, the store may refuse any renewal. */
function isHarmless(request: Command | Operation): boolean {
  return request.kind === "alarm" ? request.type !== "corrupt" : HARMLESS.includes(request.kind);
}

function isInRange(key: Uint8Array, range: KeyRange): boolean {
  if (compareBytes(key, range.key) < 0) return false;
  return isWithoutEnd(range) || compareBytes(key, range.rangeEnd ?? key) < 0;
}
