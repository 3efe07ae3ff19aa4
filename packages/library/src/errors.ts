/**
 * The ways in which a call to the cluster fails. Each says what its caller can do next, and
 * carries the status with which a web framework should answer its client.
 */

import { shareClasses } from "@holdfast/raft";
import {
  NotCommittedError,
  OutcomeUnknownError,
  ResultLostError,
  type Signal,
} from "@holdfast/replica";
import { type DetailOptions, keepDetail } from "./error-detail.ts";
import { shown } from "./known-options.ts";

/** The reasons that programs meet in a `NotDone`, whose comment explains them. */
export const REASONS = [
  "no-leader",
  "no-answer",
  "overloaded",
  "busy",
  "aborted",
  "closed",
  "failed",
  "superseded",
  "old-members",
  "unknown-name",
  "unknown-call",
  "no-machine",
  "malformed",
  "too-large",
  "no-space",
  "unreadable",
  "compacted",
  "lease-ended",
  "differs",
  "lost",
  "forbidden",
  "bad-file",
  "refused",
  "failed-call",
] as const;

/** The message for a member that has stopped. The error that has stopped it is the detail. */
const HAS_STOPPED = "The member has stopped because of an error";

/**
 * The messages for the reasons whose text is that of another error, which may say anything. That
 * text becomes the detail, whether this process has written it or a member has sent it.
 */
const FIXED_MESSAGES: ReadonlyMap<string, string> = new Map([
  ["failed", HAS_STOPPED],
  ["failed-call", "The member has failed at this call"],
  ["bad-file", "The file can't be used"],
]);

/** What the caller of a refused command can tell it by. */
export interface RefusedOptions {
  /** Default `REFUSED`. */
  readonly code?: string | undefined;
  /** For web frameworks. Default 409. */
  readonly statusCode?: number | undefined;
}

/**
 * Your machine has refused the command, for the reason in the message. Every member gives the same
 * answer, so correct the request instead of sending it again.
 *
 * A command that throws it changes nothing, unless its machine has `atomic: false` or a `snapshot`
 * of its own. A query or a validator may throw it, too. If you throw a subclass, the caller gets a
 * `Refused` with the same `name`, `code`, `statusCode` and plain fields.
 *
 * @example
 * ```ts
 * const account = machine({
 *   state: () => ({ euros: 10 }),
 *   commands: {
 *     pay(state, euros: number) {
 *       if (euros > state.euros) throw new Refused(`There are only ${state.euros} euros`);
 *       state.euros -= euros;
 *     },
 *   },
 * });
 * ```
 */
export class Refused extends Error {
  readonly code: string = "REFUSED";
  readonly statusCode: number = 409;

  constructor(message: string, options?: RefusedOptions) {
    super(message);
    this.name = "Refused";
    this.code = options?.code ?? this.code;
    this.statusCode = options?.statusCode ?? this.statusCode;
  }
}

/**
 * The command threw an error other than `Refused`, which is a bug in your machine. The logs of the
 * members have the stack trace. The command has changed nothing, unless its machine has
 * `atomic: false` or a `snapshot` of its own. Then its changes stay, alike on all members.
 *
 * You also get this error if the validator of a command or query has thrown. Then the call hasn't
 * run, and only the log of the process that ran the validator shows what was thrown.
 *
 * @example
 * ```ts
 * if (error instanceof CommandFailed) console.error(`A bug in ${error.command}: ${error.message}`);
 * ```
 */
export class CommandFailed extends Error {
  readonly code = "COMMAND_FAILED";
  readonly statusCode = 500;
  /** The name of the command. */
  readonly command: string;

  constructor(command: string, message: string) {
    super(`Command ${shown(command)} failed: ${message}`);
    this.name = "CommandFailed";
    this.command = command;
  }
}

/** The `CommandFailed` of a validator. Its message is fit for an HTTP client. */
export class ValidatorFailed extends CommandFailed {
  constructor(name: string) {
    super(name, "");
    this.message = `The validator of ${shown(name)} has failed, so nothing was done: see the log`;
  }
}

/**
 * The call had no effect and never will have one, so it is safe to try again. Its `reason` says
 * whether that can help.
 *
 * @example
 * ```ts
 * if (error instanceof NotDone) console.warn(`Again in a second: ${error.message}`);
 * ```
 */
export class NotDone extends Error {
  readonly code = "NOT_DONE";
  readonly statusCode = 503;
  /**
   * Why the call was not done, for programs. The message says the same in a sentence.
   * - `no-leader`: No leader accepted the call in time. An election is running, or a majority of
   *   the voters can't be reached. Try again.
   * - `no-answer`: The cluster, or a validator of yours, didn't answer in time. Try again.
   * - `overloaded`: Too many calls are waiting already. Slow down, and then try again.
   * - `busy`: Another process holds the lock, or changes the members. Try later.
   * - `aborted`: Your signal fired before the call was done.
   * - `closed`: The member or the client was closed. Open it again, or use another member.
   * - `failed`: The member has stopped because of an error, which its log shows. Use another
   *   member.
   * - `superseded`: A change of the leader or of the permissions overtook the call. Try again.
   * - `old-members`: Some members run an older version of your machine or of Holdfast, or haven't
   *   said which one they run. Finish the deployment, and then try again.
   * - `unknown-name`: The machine has no command or query with this name. Deploy the version that
   *   has.
   * - `unknown-call`: A member runs a release of Holdfast that doesn't know this call. Update it.
   * - `no-machine`: The member that was called doesn't serve this kind of call. Use another member.
   * - `malformed`: The member can't read the call. Use the same version of Holdfast everywhere.
   * - `too-large`: The request or its answer exceeds a size limit. Send less, or ask for less.
   * - `no-space`: The store or the idempotency keys have reached their quota. Delete keys, or raise
   *   the quota.
   * - `unreadable`: The call needs a value that the disk hasn't delivered, nor has another member.
   *   Try again or use another member, and read the status of this one.
   * - `compacted`: The store no longer has the revision that the call needs. Read the current
   *   state, and go on from there.
   * - `lease-ended`: The lease for which the call was made has ended. Stop the work that needed it.
   * - `differs`: The members have different states, or have stopped their machine. The message
   *   says whether another member serves, or what an operator has to do.
   * - `lost`: The members disagree about the result, or no longer have it. Read the state to find
   *   out.
   * - `forbidden`: Authentication is on, and the caller may not do this. Use a certificate that
   *   may.
   * - `bad-file`: The file that was given for a repair can't be used. The detail says why.
   * - `outside`, `expired`, `settled`: These pass between a client and its member, about the
   *   client's session. The client handles them itself.
   * - `refused`, `failed-call`: A member has refused a client's call, or has failed at it, for a
   *   cause that only the message or the detail names.
   */
  readonly reason: string;
  /**
   * What an operator needs to know besides the message, which never has a path, an address or a
   * process id. Log it, but don't send it to a client. `JSON.stringify` leaves it out.
   */
  declare readonly detail?: string;

  constructor(reason: string, message: string, options?: DetailOptions) {
    const fixed = FIXED_MESSAGES.get(reason);
    super(fixed ?? message, options);
    this.name = "NotDone";
    this.reason = reason;
    keepDetail(this, options, fixed && message);
  }
}

/**
 * It is not known whether the call was carried out, or with which result. If you call again, it may
 * happen twice, unless it has an idempotency key. Without one, wait for `error.outcome()`.
 *
 * @example
 * ```ts
 * if (error instanceof Unknown) console.log(await error.outcome());
 * ```
 */
export class Unknown extends Error {
  readonly code = "UNKNOWN";
  readonly statusCode = 504;
  /**
   * What an operator needs to know besides the message, which never has a path, an address or a
   * process id. Log it, but don't send it to a client. `JSON.stringify` leaves it out.
   */
  declare readonly detail?: string;
  readonly #find: (() => Promise<unknown>) | undefined;

  /** `outcome` ends like the call. Without it, the outcome can't be found out. */
  constructor(
    message: string,
    options: DetailOptions & {
      readonly outcome?: (() => Promise<unknown>) | undefined;
    } = {},
  ) {
    super(message, "cause" in options ? { cause: options.cause } : undefined);
    this.name = "Unknown";
    this.#find = options.outcome;
    keepDetail(this, options);
  }

  /**
   * Waits until it is known what became of the call, then ends like the call. Rejects with
   * `Unknown` if that can't be found out, or when the signal fires.
   */
  outcome(signal?: Signal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(this);
      if (this.#find === undefined || signal?.aborted === true) {
        giveUp();
        return;
      }
      signal?.addEventListener("abort", giveUp);
      const end = (): void => signal?.removeEventListener("abort", giveUp);
      this.#find().then(resolve, reject).finally(end);
    });
  }
}

shareClasses({ Refused, CommandFailed, NotDone, Unknown });

/**
 * The error for the caller of a command that the replica has rejected with `error`. `find` is for
 * an outcome that isn't known yet, and ends like the call. Errors that aren't about a single
 * command stay as they are.
 */
export function callError(
  error: unknown,
  find: (unknown: OutcomeUnknownError) => Promise<unknown>,
): unknown {
  if (error instanceof NotCommittedError) {
    return new NotDone(error.reason, error.message, { cause: error });
  }
  if (error instanceof OutcomeUnknownError) {
    const options = { cause: error, outcome: () => find(error) };
    if (error.reason !== "failed") return new Unknown(error.message, options);
    return new Unknown(HAS_STOPPED, { detail: error.message, ...options });
  }
  if (error instanceof ResultLostError) return new Unknown(error.message, { cause: error });
  return error;
}

/** Reads the answer to a call, now or when the outcome of `Unknown` brings it. */
export async function readFrom<T, R>(
  call: Promise<T>,
  read: (answer: T) => R | Promise<R>,
): Promise<R> {
  let answer: T;
  try {
    answer = await call;
  } catch (error) {
    if (!(error instanceof Unknown)) throw error;
    // `read` may take another step, for which the call has no time left.
    const readToEnd = async (late: T): Promise<unknown> => {
      try {
        return await read(late);
      } catch (next) {
        if (next instanceof Unknown) return next.outcome();
        throw next;
      }
    };
    const outcome = (): Promise<unknown> => readFrom(error.outcome() as Promise<T>, readToEnd);
    // biome-ignore lint/style/useErrorCause: As a cause, the error would repeat its message.
    throw new Unknown(error.message, { cause: error.cause, detail: error.detail, outcome });
  }
  return read(answer);
}

/** Whether a command refuses: with `Refused`, a subclass, or any error that has its code. */
export function isRefused(error: unknown): error is Error {
  if (error instanceof Refused) return true;
  return error instanceof Error && "code" in error && error.code === "REFUSED";
}

/** The error for a member that has stopped. The cause may name paths, so it is only the detail. */
export function stoppedBy(cause: Error): NotDone {
  return new NotDone("failed", cause.message, { cause });
}
