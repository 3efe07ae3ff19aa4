/** The latest events of a node or of a whole cluster, numbered, for any number of readers. */

import { type CallOptions, firesWithin, JoinedSignal } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import { oneLine } from "../basics/plain-text.ts";
import { systemClock } from "../system/clock.ts";

/** One thing that happened to a member or a client, as data and as a sentence for people. */
export interface ClusterEvent {
  /** Unix time in ms. */
  readonly at: number;
  /**
   * What happened. Later releases may add to these kinds:
   *
   * - Clients and members: `connected`, `disconnected`, `slow`, `trouble`, `certificate`, `task`
   * - Leadership: `became-leader`, `leader-known`, `became-follower`, `became-candidate`,
   *   `stepped-down`, `transfer-began`, `transfer-failed`, `priority`
   * - Membership: `members-changed`, `members`, `listening`, `other-cluster`
   * - The log and the disk: `truncated`, `snapshot-taken`, `snapshot-installed`, `recovered`,
   *   `progress`, `open-directory`, `build-output`, `data-lost`
   * - The network: `rejected`, `bad-frame`, `refused-message`, `dropped`
   * - Your machine: `command-failed`, `timer-refused`, `unstorable`, `first-state`, `old-client`,
   *   `upgraded`, `upgrade-failed`, `orphaned-timers`
   * - Comparing states: `differs`, `adopted`, `adopt-failed`, `set-aside`, `saved-state`
   * - Backups: `backup`, `backup-failed`, `restored`
   * - The process: `stalled`, `failed`, `quota`, `heap`, `history`
   * - Workers of `share`: `host`
   * - A reader that falls behind: `missed`
   */
  readonly kind: string;
  readonly text: string;
  readonly isTrouble?: boolean;
}

/** What happened to a member. */
export interface NodeEvent extends ClusterEvent {
  readonly node: NodeId;
  readonly term?: number;
  /** Id of the leader that this node follows from now on. */
  readonly leader?: NodeId;
}

/** Events kept for readers that come late or are slow. */
const KEPT_MAX = 1000;

/** An event and its place in the log. */
export interface NumberedEvent {
  /** `<start>-<number>`. `start` differs between starts of the process. */
  readonly id: string;
  readonly event: NodeEvent;
}

export class EventLog {
  readonly #node: number;
  readonly #start: number;
  readonly #keptMax: number;
  readonly #kept: NodeEvent[] = [];
  /** Number of the oldest event that is kept. The first one ever has the number 1. */
  #first = 1;
  /** Fires at the next event or at the end, and is then replaced. */
  #changed = new JoinedSignal();
  #hasEnded = false;

  /**
   * `node` is 0 for the events of a cluster or a client. `start` is the time of the start, in unix
   * ms.
   */
  constructor(node: number, start: number = Date.now(), keptMax: number = KEPT_MAX) {
    this.#node = node;
    this.#start = start;
    this.#keptMax = keptMax;
  }

  add(event: NodeEvent): void {
    const text = oneLine(event.text);
    this.#kept.push(text === event.text ? event : { ...event, text });
    if (this.#kept.length > this.#keptMax) {
      this.#kept.shift();
      this.#first++;
    }
    this.#notify();
  }

  /** No event will follow. */
  end(): void {
    this.#hasEnded = true;
    this.#notify();
  }

  /** Yields each event from now on, until `signal` is aborted or the log has ended. */
  follow(signal: AbortSignal | undefined): AsyncIterableIterator<NodeEvent> {
    return this.#follow(this.#first - 1 + this.#kept.length, signal);
  }

  /** Resolves with true after the next event or at the end, and with false if it gives up. */
  waitForChange(options: CallOptions): Promise<boolean> {
    return firesWithin(systemClock(), this.#changed, options);
  }

  /**
   * The place to start reading after the event with this id. Without an id, or with one from before
   * this start of the process, that is before the oldest event.
   */
  placeAfter(id: string | undefined): number {
    const [, start, number] = /^(\d{1,15})-(\d{1,15})$/.exec(id ?? "") ?? [];
    const isKnown =
      Number(start) === this.#start && Number(number) < this.#first + this.#kept.length;
    if (isKnown) return Number(number);
    // Only a reader that has seen earlier events can miss some.
    return id === undefined ? this.#first - 1 : 0;
  }

  /**
   * The event after `place`, which is the number of the last event that was read. If it is no
   * longer kept, an event of kind `missed` takes the place of all that are lost.
   */
  after(place: number): (NumberedEvent & { readonly place: number }) | undefined {
    const lost = this.#first - 1 - place;
    if (lost > 0) return this.#numbered(this.#first - 1, this.#missed(lost));
    const event = this.#kept[place + 1 - this.#first];
    return event === undefined ? undefined : this.#numbered(place + 1, event);
  }

  async *#follow(start: number, signal: AbortSignal | undefined): AsyncGenerator<NodeEvent, void> {
    let place = start;
    while (signal?.aborted !== true) {
      const next = this.after(place);
      if (next !== undefined) {
        place = next.place;
        yield next.event;
      } else if (this.#hasEnded) return;
      else await this.waitForChange({ signal });
    }
  }

  #notify(): void {
    this.#changed.fire();
    this.#changed = new JoinedSignal();
  }

  #numbered(place: number, event: NodeEvent): NumberedEvent & { readonly place: number } {
    return { id: `${this.#start}-${place}`, event, place };
  }

  #missed(lost: number): NodeEvent {
    const events = lost === 1 ? "1 earlier event" : `${lost} earlier events`;
    const of = this.#node === 0 ? "" : ` of member ${this.#node}`;
    const text = `${events}${of} can't be shown.`;
    return { at: Date.now(), node: this.#node, kind: "missed", text };
  }
}
