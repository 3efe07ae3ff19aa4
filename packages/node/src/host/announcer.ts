/**
 * Tells the other processes that use a member's directory where the member listens, how it is
 * doing, and in which order they should take over. It does nothing while no process listens.
 */

import type { Socket } from "node:net";
import { latch, RunOffers, settles } from "@holdfast/library";
import type { Clock, Timer } from "@holdfast/replica";
import { isBefore, isServed, RELEASE } from "../basics/release.ts";
import { backgroundClock } from "../system/clock.ts";
import { sleep } from "../system/timers.ts";
import type { FailureReport } from "./failures.ts";
import { type LockedDirectory, listenAsHost } from "./host-socket.ts";
import {
  type Candidate,
  type Hello,
  type MemberNotice,
  type Notice,
  readMessages,
  writeMessage,
} from "./notices.ts";
import { COMMAND } from "./side-program.ts";

export interface Announced {
  readonly notice: () => MemberNotice;
  readonly metrics: () => string;
  readonly count?: (failures: FailureReport) => void;
  /** Gets the failures of other processes, after `count`. */
  readonly explain?: (failures: FailureReport) => void;
  /** Takes over a connection, as if that had come to the member's port. */
  readonly accept?: (socket: Socket) => void;
}

interface Listener {
  hello?: Hello;
  /** The last metrics that it was sent. */
  metrics?: string;
}

const NOTICE_MS = 1000;
/** Health checks and first calls wait for the end of a member's trouble. */
const NOTICE_IN_TROUBLE_MS = 200;
/** With thousands of schedules, metrics are renewed less often, to stay at this share of a core. */
const METRICS_SHARE = 0.01;
const METRICS_MS_MAX = 10_000;
/** Running workers find a new host within this time. They look for one at least every 200 ms. */
const ARRIVAL_MS = 1000;
const LOOK_MS = 20;
/** An old worker that has left may only be restarting, or all workers may be about to stop. */
const RETURN_MS = 10_000;
const HELLO_LENGTH_MAX = 256 * 1024;

export class Announcer {
  readonly #clock: Clock = backgroundClock();
  readonly offers: RunOffers = new RunOffers(this.#clock, COMMAND);
  readonly #listeners = new Map<Socket, Listener>();
  #ownWorker: ((notice: Notice) => void) | undefined;
  #member: Announced | undefined;
  #metrics = { text: "", renewAt: 0 };
  #removeSocket: (() => void) | undefined;
  #timer: Timer | undefined;
  #onNoneClosing: (() => void) | undefined;
  /** Until then, an old worker may come although none is connected. */
  #expectsUntil = 0;
  #hasSeenOldWorker = false;
  #isClosed = false;

  /** Call it as soon as the directory is locked, so that workers needn't poll during the start. */
  async listen(directory: LockedDirectory, isWorker: boolean): Promise<void> {
    this.#removeSocket = await listenAsHost(directory, (socket) => this.#add(socket), isWorker);
  }

  /** The other workers. */
  get candidates(): readonly Candidate[] {
    return [...this.#listeners.values()].flatMap(({ hello }) => hello?.candidate ?? []);
  }

  /** Call it if this process has taken a directory that other workers may be using. */
  expectWorkers(): void {
    this.#expectFor(ARRIVAL_MS);
  }

  /** Resolves once the hold of `expectWorkers` has ended, or an old worker has come after all. */
  async untilHoldEnds(isHeld: () => boolean): Promise<void> {
    while (isHeld() && this.mayHaveOldWorker() && !this.#hasSeenOldWorker && !this.#isClosed)
      await sleep(LOOK_MS);
  }

  /** Call it when the worker in this process begins to close. The others may be stopping too. */
  ownWorkerCloses(): void {
    if (this.mayHaveOldWorker()) this.#expectFor(Number.POSITIVE_INFINITY);
  }

  /**
   * Whether a worker of the previous release may take over. It couldn't open the directory once the
   * newest cluster format has begun, so that format waits for it (formats-4).
   */
  readonly mayHaveOldWorker = (): boolean =>
    this.#clock.now() < this.#expectsUntil || [...this.#listeners.values()].some(isOldWorker);

  /** How many workers and clients follow the member through its directory. */
  get listenerCount(): number {
    return this.#listeners.size;
  }

  /** The member has started. */
  announce(member: Announced): void {
    this.#member = member;
    this.#send();
  }

  /** The worker in this process needs no socket, so it works even if `listen` has failed. */
  follow(onNotice: (notice: Notice) => void): void {
    this.#ownWorker = onNotice;
    this.#send();
  }

  /** Adds the failures of a worker to the member's metrics. */
  count(failures: FailureReport): void {
    this.#member?.count?.(failures);
  }

  /** Resolves when no other worker is closing, or after `timeoutMs`. */
  async untilNoneIsClosing(timeoutMs: number): Promise<void> {
    const { opened, open } = latch();
    this.#onNoneClosing = open;
    this.#send();
    await settles(this.#clock, opened, { timeoutMs });
  }

  /** Call it after the directory was released, as the workers then try to take it. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#removeSocket?.();
    for (const socket of this.#listeners.keys()) socket.destroy();
  }

  #expectFor(forMs: number): void {
    this.#expectsUntil = Math.max(this.#expectsUntil, this.#clock.now() + forMs);
  }

  #add(socket: Socket): void {
    const listener: Listener = {};
    const { pid } = process;
    const offers = this.offers.connect((offer) => writeMessage(socket, { pid, rank: 0, offer }));
    socket.once("close", offers.close);
    const onHello = (hello: Hello): void => {
      if (hello.dial !== undefined && this.#passOn(socket, hello.dial, stopReading)) return;
      // A worker that is too old still gets notices, so that it dials the member and is told why.
      if (!isServed(hello.release)) {
        if (listener.hello === undefined) this.#sendIn(0);
        listener.hello = {};
        return;
      }
      listener.hello = hello;
      this.#hasSeenOldWorker ||= isOldWorker(listener);
      if (hello.schedules) offers.hear(hello.schedules);
      // Workers report failures in reply to a notice, so a notice in return could start a loop.
      else if (hello.failures === undefined) this.#sendIn(0);
      else {
        this.count(hello.failures);
        this.#member?.explain?.(hello.failures);
      }
    };
    this.#listeners.set(socket, listener);
    const stopReading = readMessages(socket, onHello, HELLO_LENGTH_MAX);
    socket.once("close", () => {
      if (isOldWorker(listener)) this.#expectFor(RETURN_MS);
      if (this.#listeners.delete(socket)) this.#sendIn(0);
    });
    if (this.#isClosed) socket.destroy();
  }

  /** Returns false if the member has another address, or hasn't started yet. */
  #passOn(socket: Socket, address: string, stopReading: () => void): boolean {
    const member = this.#member;
    if (member?.accept === undefined || member.notice().address !== address) return false;
    stopReading();
    this.#listeners.delete(socket);
    writeMessage(socket, { pid: process.pid, rank: 0, isPassedOn: true });
    member.accept(socket);
    return true;
  }

  #sendIn(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isClosed) this.#timer = this.#clock.setTimer(delayMs, () => this.#send());
  }

  #send(): void {
    const { candidates } = this;
    if (!candidates.some(({ isClosing }) => isClosing)) this.#onNoneClosing?.();
    if (this.#listeners.size === 0 && this.#ownWorker === undefined) return;
    const { pid } = process;
    const member = this.#member?.notice();
    const order = inOrderOfSuccession(candidates, member?.version ?? 0);
    const latest = candidates.length > 0 ? this.#latestMetrics() : "";
    for (const [socket, listener] of this.#listeners) {
      // Notices must not pile up for a frozen worker.
      if (listener.hello === undefined || socket.writableLength > 0) continue;
      const { candidate } = listener.hello;
      const metrics = candidate && listener.metrics !== latest ? latest : undefined;
      listener.metrics = latest;
      writeMessage(socket, {
        pid,
        rank: candidate ? order.indexOf(candidate) : 0,
        member,
        metrics,
      });
    }
    this.#sendIn(member?.trouble === undefined ? NOTICE_MS : NOTICE_IN_TROUBLE_MS);
    this.#ownWorker?.({ pid, rank: order.length, member });
  }

  #latestMetrics(): string {
    const began = this.#clock.now();
    if (this.#member !== undefined && began >= this.#metrics.renewAt) {
      const text = this.#member.metrics();
      const pauseMs = Math.min((this.#clock.now() - began) / METRICS_SHARE, METRICS_MS_MAX);
      this.#metrics = { text, renewAt: began + pauseMs };
    }
    return this.#metrics.text;
  }
}

function isOldWorker({ hello }: Listener): boolean {
  return hello?.candidate !== undefined && isBefore(hello.release ?? RELEASE, RELEASE);
}

/**
 * Ranks the workers. Each of these rules decides only if the ones before it don't:
 *
 * 1. Workers that probably can't run the machine come last.
 * 2. Workers that are closing come after those that stay.
 * 3. Workers without a machine come after those with one.
 * 4. Root comes after the owner of the data, as it may be unable to give its files away.
 * 5. Workers that make backups come before those that don't.
 * 6. The newest worker comes first, because a reload replaces all older ones.
 */
export function inOrderOfSuccession(
  candidates: readonly Candidate[],
  runningVersion: number,
): readonly Candidate[] {
  const isUnfit = (one: Candidate): boolean => one.hasFailed || one.version < runningVersion;
  return candidates.toSorted(
    (one, other) =>
      Number(isUnfit(one)) - Number(isUnfit(other)) ||
      Number(one.isClosing) - Number(other.isClosing) ||
      Number(one.version === 0) - Number(other.version === 0) ||
      Number(one.isRoot === true) - Number(other.isRoot === true) ||
      Number(other.hasBackup === true) - Number(one.hasBackup === true) ||
      other.since - one.since,
  );
}
