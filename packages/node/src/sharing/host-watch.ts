/**
 * Follows the host of a directory, which is the process that runs its member, through each change
 * of host. While there is a host, this waits on a connection to it. It polls only between two
 * hosts, and never keeps the process alive.
 */

import type { Socket } from "node:net";
import { JoinedSignal, pause, type RunOffer } from "@holdfast/library";
import type { Clock, Timer } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica";
import { RELEASE } from "../basics/release.ts";
import { userOf } from "../disk/directory-lock.ts";
import { dialHost } from "../host/host-socket.ts";
import { type Hello, type Notice, readMessages, writeMessage } from "../host/notices.ts";
import { backgroundClock } from "../system/clock.ts";

export interface HostEvents {
  readonly hello: () => Hello;
  /** The notice is undefined when the host has ended. */
  readonly onNotice: (notice: Notice | undefined) => void;
  /** No process has had the directory for this time. Resolves with true if this one has tried. */
  readonly onFree?: (forMs: number) => Promise<boolean>;
  /** `isSilent` has become true. */
  readonly onSilent?: () => void;
  readonly onOffer?: (offer: RunOffer) => void;
  /** This user may not read the directory. */
  readonly onDenied?: (error: Error) => void;
}

const POLL_MS = 2;
const POLL_MS_MAX = 200;
/** A host sends a notice every second. */
const SILENT_MS = 5000;

export class HostWatch {
  /** Describes the process that has the directory. Undefined if none has, and during `onFree`. */
  holder: string | undefined;
  readonly #dir: string;
  readonly #events: HostEvents;
  readonly #clock: Clock = backgroundClock();
  readonly #stopped = new JoinedSignal();
  readonly #ended: Promise<void>;
  #socket: Socket | undefined;
  #silence: Timer | undefined;
  #isOverdue = false;
  #freeSince: number | undefined;

  /** Calls `events` later, never at once. */
  constructor(dir: string, events: HostEvents) {
    this.#dir = dir;
    this.#events = events;
    this.#heard();
    this.#ended = this.#run();
  }

  /** The holder is frozen, or doesn't announce a member. */
  get isSilent(): boolean {
    return this.holder !== undefined && this.#isOverdue;
  }

  /** Sends the current `hello` to the host. */
  greet(more?: Hello): void {
    if (this.#socket !== undefined)
      writeMessage(this.#socket, { release: RELEASE, ...this.#events.hello(), ...more });
  }

  /** Waits for a pending `onFree`, and rejects if that does. */
  close(): Promise<void> {
    this.#stopped.fire();
    this.#silence?.cancel();
    this.#socket?.destroy();
    return this.#ended;
  }

  /** If this process was blocked, the second timer lets it read the notices that have arrived. */
  #heard(): void {
    this.#isOverdue = false;
    this.#silence?.cancel();
    if (this.#stopped.aborted) return;
    this.#silence = this.#clock.setTimer(SILENT_MS, () => {
      this.#silence = this.#clock.setTimer(POLL_MS_MAX, () => {
        this.#isOverdue = true;
        if (this.isSilent) this.#events.onSilent?.();
      });
    });
  }

  async #run(): Promise<void> {
    for (let polls = 0; !this.#stopped.aborted; ) {
      // The directory may not exist yet.
      this.holder = await userOf(this.#dir).catch(() => undefined);
      if (this.#stopped.aborted) return;
      if (await (this.holder === undefined ? this.#offer() : this.#follow())) polls = 0;
      else {
        const pauseMs = backoffMs(this.#clock, POLL_MS, POLL_MS_MAX, ++polls);
        await pause(this.#clock, pauseMs, this.#stopped);
      }
    }
  }

  async #offer(): Promise<boolean> {
    this.#freeSince ??= this.#clock.now();
    const hasTried = (await this.#events.onFree?.(this.#clock.now() - this.#freeSince)) === true;
    if (hasTried) this.#freeSince = undefined;
    this.#heard();
    return hasTried;
  }

  /** Resolves when the connection has ended, with whether the host has answered. */
  async #follow(): Promise<boolean> {
    this.#freeSince = undefined;
    const socket = await dialHost(this.#dir).catch((error) => void this.#events.onDenied?.(error));
    if (socket === undefined) return false;
    let isHeard = false;
    readMessages<Notice>(socket, (notice) => {
      if (notice.offer) return this.#events.onOffer?.(notice.offer);
      isHeard = true;
      this.#heard();
      this.#events.onNotice(notice);
    });
    this.#socket = socket.unref();
    if (this.#stopped.aborted) socket.destroy();
    else this.greet();
    await new Promise((resolve) => socket.once("close", resolve));
    this.#socket = undefined;
    if (isHeard) this.#events.onNotice(undefined);
    return isHeard;
  }
}
