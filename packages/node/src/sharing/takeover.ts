/**
 * Decides when a worker opens the member of a shared directory, and runs that member.
 *
 * Only the directory's lock keeps two members apart. The rank that the last host has given to each
 * worker is just a head start, so a dead or frozen successor delays the others only briefly.
 */

import type { CloseOptions } from "@holdfast/library";
import { latch } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import { backoffMs, isError } from "@holdfast/replica";
import { isOutOfReach } from "../disk/directory-lock.ts";
import { isDenied } from "../disk/permissions.ts";
import type { Notice } from "../host/notices.ts";
import { type Member, type MemberParts, RunningMember } from "../member/running-member.ts";
import { systemClock } from "../system/clock.ts";
import { codeOf } from "../system/error-code.ts";

type Hosted = Pick<Member, "close" | "metrics">;

export interface TakeoverParts {
  readonly open: (onFailure: (error: Error) => void) => Promise<Hosted>;
  /** The notices of the member in this process, and undefined when it has ended. */
  readonly onNotice: (notice: Notice | undefined) => void;
  /** The member in this process has stopped, or no process can open it. This may be repeated. */
  readonly onFailure: (error: Error) => void;
}

/** The head start of the first worker in line, and that of each later one. */
const FIRST_MS = 400;
const NEXT_MS = 50;
const TURN_MS_MAX = 1000;
/** If the directory stays free for this long, every worker has had its turn. */
const DESERTED_MS = 2 * TURN_MS_MAX;
/** A closing host serves other closing workers for this long. pm2 kills it after 1.6 s. */
const LINGER_MS = 500;
/** These causes can pass without a change to the program or its data. So can a refused access. */
const TRANSIENT = ["no-space", "no-descriptors", "ADDRESS_IN_USE", "ADDRESS_UNUSABLE"];
const RETRY_MS = 1000;
const RETRY_MS_MAX = 30_000;

export class Takeover {
  /** Set while this process is the host. */
  member: Hosted | undefined;
  isOpening = false;
  /** Why this process couldn't run the member at its last try. */
  error: Error | undefined;
  /** When it last ran the member, that member could serve no command. */
  isUnfit = false;
  readonly #parts: TakeoverParts;
  readonly #clock: Clock = systemClock();
  /** Opens at `close`, or when the member stops. */
  #end: ReturnType<typeof latch> = latch();
  #isClosed = false;
  /** The member has stopped. This process runs none again, unless an access was refused. */
  #hasStopped = false;
  /** How often a refused access has stopped the member. Such restarts must back off, too. */
  #deniedStops = 0;
  #closeOptions: CloseOptions | undefined;
  /** This worker tries once the directory has been free for this time. */
  #turnMs = 0;
  #failures = 0;
  /** The workers to which this one has left the member, by the times of their starts. */
  readonly #offered = new Set<number>();

  constructor(parts: TakeoverParts) {
    this.#parts = parts;
  }

  /** A worker that has failed gets another turn only after another process has succeeded. */
  noteHost({ rank, member }: Notice): void {
    if (member !== undefined) this.#failures = 0;
    // This worker could connect, so the files probably belong to its user again.
    if (member !== undefined && !this.#hasStopped && isDenied(this.error)) this.error = undefined;
    if (this.#failures > 0) return;
    this.#turnMs = rank === 0 ? 0 : Math.min(FIRST_MS + (rank - 1) * NEXT_MS, TURN_MS_MAX);
  }

  /** Resolves with false if this worker doesn't get the directory, or else once it has left it. */
  async onFree(forMs: number): Promise<boolean> {
    if (forMs >= this.#turnMs && !this.#hasStopped) return await this.#try();
    if (forMs >= DESERTED_MS && this.error !== undefined) this.#parts.onFailure(this.error);
    return false;
  }

  /** Makes a pending `onFree` close the member. */
  close(options: CloseOptions | undefined): void {
    this.#closeOptions = options;
    this.#isClosed = true;
    this.#end.open();
  }

  async #try(): Promise<boolean> {
    this.isOpening = true;
    try {
      this.member = await this.#parts.open((error) => this.#onStopped(error));
    } catch (error) {
      if (isOutOfReach(error)) this.#parts.onFailure(error);
      if (codeOf(error) === "DIR_IN_USE") return false;
      this.#onRefused(isError(error) ? error : new Error(String(error)));
      return true;
    } finally {
      this.isOpening = false;
    }
    await this.#host(this.member);
    if (this.error !== undefined && isDenied(this.error) && this.#hasStopped && !this.#isClosed) {
      this.#hasStopped = false;
      this.#end = latch();
      this.#failures = this.#deniedStops++;
      this.#onRefused(this.error);
    }
    return true;
  }

  async #host(member: Hosted): Promise<void> {
    const parts = RunningMember.partsOf(member);
    const announcer = parts?.announcer;
    const yielded = latch();
    announcer?.follow((notice) => {
      this.#parts.onNotice(notice);
      if (parts && this.#findsBetterHost(parts)) yielded.open();
    });
    await Promise.race([this.#end.opened, yielded.opened]);
    try {
      // When all workers stop, each would otherwise start the member just for its last calls.
      if (!this.#hasStopped) await announcer?.untilNoneIsClosing(LINGER_MS);
      await member.close(this.#closeOptions);
    } catch (error) {
      // A member that has stopped has reported its error already.
      if (!this.#hasStopped) throw error;
    } finally {
      this.member = undefined;
      this.#parts.onNotice(undefined);
    }
  }

  /**
   * A member can open and still serve no command: its code has no machine, or has replayed the log
   * differently. Each other worker with a machine then gets one chance, so this can't go round.
   */
  #findsBetterHost({ port: { machine }, announcer }: MemberParts): boolean {
    const { version, agreed } = machine.application;
    this.isUnfit = version === 0 || machine.agreement.verdicts.loneRefusal !== undefined;
    if (!this.isUnfit) return false;
    const untried = announcer.candidates.filter(
      (one) =>
        one.version >= Math.max(1, agreed?.version ?? 0) &&
        !one.hasFailed &&
        !one.isClosing &&
        !this.#offered.has(one.since),
    );
    for (const { since } of untried) this.#offered.add(since);
    return untried.length > 0;
  }

  #onRefused(error: Error): void {
    this.error = error;
    const retryMs = backoffMs(this.#clock, RETRY_MS, RETRY_MS_MAX, ++this.#failures);
    const mayPass = isTransient(error) || isDenied(error);
    this.#turnMs = mayPass ? DESERTED_MS + retryMs : Number.POSITIVE_INFINITY;
    // The options are wrong whether or not another process can open the directory.
    if (codeOf(error) === "HOLDFAST_CONFIG") this.#parts.onFailure(error);
  }

  #onStopped(error: Error): void {
    this.error = error;
    this.#hasStopped = true;
    this.#end.open();
    this.#parts.onFailure(error);
  }
}

function isTransient(error: unknown): boolean {
  return isError(error) && (TRANSIENT.includes(codeOf(error)) || isTransient(error.cause));
}
