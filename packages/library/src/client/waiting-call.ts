/** One call of a client while it waits, and how it ends without an answer. */

import { NotDone, type Refused, Unknown } from "../errors.ts";
import type { LateAnswer } from "./former-members.ts";
import { LOST } from "./packets.ts";

export type Call = readonly [word: string, ...args: unknown[]];

/**
 * What to send. Made each time, as some of it changes; `tries` is that of `CallEnded`. Undefined:
 * it can't be sent before `Calls.sendNew`.
 */
export type Request = (tries: number) => Call | undefined;

/** A call without an answer. */
export class CallEnded extends NotDone {
  /** How often it was sent and may have had an effect. */
  readonly tries: number;
  /** A member has refused it, and others would, too. Otherwise the caller has stopped waiting. */
  readonly isRefused: boolean;

  constructor(reason: string, message: string, tries: number, isRefused = false, detail?: string) {
    super(reason, message, { detail });
    this.tries = tries;
    this.isRefused = isRefused;
  }
}

/** The client's member lacks the result of a command, but a former member may still send it. */
export class ResultAwaited extends CallEnded {
  readonly #answer: LateAnswer;

  constructor(message: string, tries: number, answer: LateAnswer) {
    super(LOST, message, tries, true);
    this.#answer = answer;
  }

  /** Rejects with `Unknown` if the result doesn't arrive. */
  async result(): Promise<unknown> {
    const packet = await this.#answer;
    if (packet === undefined) throw new Unknown(this.message, { cause: this });
    return packet[2];
  }
}

/** A call, or with `item` a watch. */
export class Waiting {
  readonly request: Request;
  readonly deadline: number;
  /** The only answer, or the end of several. */
  readonly done: (value: unknown) => void;
  readonly failed: (error: NotDone | Refused) => void;
  /** One of several answers. */
  item: ((value: unknown) => void) | undefined;
  /** Called when it turns out to wait for an upgrade, which may take days. */
  onPutOff: (() => void) | undefined;
  /** Set for a command of a session. Called when it must start again in the next session. */
  onRestart: (() => void) | undefined;
  /** Stops listening to the caller's signal. */
  release: (() => void) | undefined;
  /** See `CallEnded`. */
  tries = 0;
  /** The member that is connected has it. */
  isSent = false;
  sentAt = 0;
  /** It is sent again at this time; 0 if that isn't necessary. */
  retryAt = 0;
  /** How often a member couldn't do it yet. */
  delays = 0;
  /** See `Calls.call`. */
  isNeeded = false;
  /** A lagging member has refused it, and it was sent again. `tries` includes the refused try. */
  wasRefused = false;
  /** It also goes to other members at this time; Infinity once it has, or if it never does. */
  hedgeAt: number = Number.POSITIVE_INFINITY;

  constructor(
    request: Request,
    deadline: number,
    done: Waiting["done"],
    failed: Waiting["failed"],
  ) {
    this.request = request;
    this.deadline = deadline;
    this.done = done;
    this.failed = failed;
  }
}
