/**
 * Holds back a command whose input only the caller's version of the machine can take, until the
 * cluster runs that version (application-30). The gate is in the handle, because the member that
 * serves a client may have only the old code.
 *
 * A command passes at once if the cluster is known to run the caller's version, or if all versions
 * give it the same validator. Any other command queues up, and so do all that are called after it.
 * In each round, the gate asks for the running version, and then sends or holds the commands that
 * were called before it asked. So a held command is overtaken only until the upgrade
 * (application-3). A write of keys queues up too, but only behind commands that aren't judged yet.
 */

import { backoffMs, Chain, Link, TIMEOUT_MS } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { shown } from "../known-options.ts";
import { copyInput } from "../machine/call-bytes.ts";
import { misfitOf, revalidatedNames } from "../machine/input-fit.ts";
import { reporting } from "../machine/inputs.ts";
import type { Version } from "../machine/version.ts";
import type { Platform } from "../platform.ts";
import type { ClusterPort, PortCallOptions } from "../port.ts";
import { type CallOptions, Deadline, gaveUp } from "../waiting/deadline.ts";
import { OLD_MEMBERS } from "../waiting/retry.ts";
import { JoinedSignal, pause, settles } from "../waiting/signals.ts";

const POLL_MS = 25;
const POLL_MS_MAX = 200;
/** How many commands are judged in one turn of the event loop. */
const CALLS_PER_TURN = 500;
/** How long closing waits for the commands that were called just before it. */
const CLOSE_MS = 1000;
const NO_VERSION = "The cluster hasn't said in time which version of the machine it runs";

/** A command in the gate. */
class Queued {
  readonly link: Link<Queued> = new Link(this);
  readonly name: string;
  readonly input: unknown;
  readonly options: PortCallOptions;
  readonly deadline: Deadline;
  /** Fires when the command leaves the gate. */
  readonly left = new JoinedSignal();
  /** Set for a write of keys, which has no name and is never held. */
  write: (() => Promise<unknown>) | undefined;
  number = 0;
  resolve: (answer: Promise<unknown>) => void = () => {};
  reject: (error: unknown) => void = () => {};
  /** The running version for which it was last judged. Undefined until then. */
  judgedFor: number | undefined;
  /** Why it is held. Undefined while a validator has yet to answer. */
  misfit: string | undefined;

  constructor(name: string, input: unknown, options: PortCallOptions, deadline: Deadline) {
    this.name = name;
    this.input = input;
    this.options = options;
    this.deadline = deadline;
  }
}

export class UpgradeGate {
  readonly #port: ClusterPort;
  readonly #platform: Pick<Platform, "clock" | "observe">;
  readonly #newest: Version;
  readonly #names: ReadonlySet<string>;
  /** Both are in the order of the calls. A command moves to `#held` when it is first judged. */
  readonly #arrived = new Chain<Queued>();
  readonly #held = new Chain<Queued>();
  /** The running version for which the held commands were judged. */
  #running = 0;
  #count = 0;
  /** The command that has just arrived, and within whose time limit the port is being asked. */
  #asker: Queued | undefined;
  #rounds: Promise<void> | undefined;
  /** Ends the pause between two rounds. */
  #wake: JoinedSignal | undefined;
  /** Set once the handle has ended. Then no command is held any more. */
  #ending: (() => Error) | undefined;

  constructor(port: ClusterPort, platform: Pick<Platform, "clock" | "observe">, newest: Version) {
    this.#port = port;
    this.#platform = platform;
    this.#newest = newest;
    this.#names = revalidatedNames(newest);
  }

  /** Like `run` of the port. */
  run(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    const { application, store } = this.#port;
    const mayWait = this.#names.has(name) && application.runningVersion < this.#newest.number;
    if (!mayWait && this.#isEmpty) return application.run(name, input, options);
    const { clock } = this.#platform;
    const deadline = new Deadline(clock, options, store.timeoutMs ?? TIMEOUT_MS);
    return this.#enter(new Queued(name, copyInput(input, options.share), options, deadline));
  }

  /** Calls `send` once the earlier commands have been sent, or are held. */
  after<T>(options: CallOptions, send: () => Promise<T>): Promise<T> {
    if (this.#arrived.size === 0) return send();
    const call = new Queued("", undefined, options, new Deadline(this.#platform.clock, options));
    call.write = send;
    return this.#enter(call);
  }

  #enter<T>(call: Queued): Promise<T> {
    return new Promise((resolve, reject) => {
      Object.assign(call, { number: ++this.#count, resolve, reject });
      this.#arrived.add(call.link);
      this.#limit(call);
      this.#wake?.fire();
      this.#rounds ??= this.#runRounds();
    });
  }

  /** Fails the commands that are held, now or later, with this error. */
  end(error: () => Error): void {
    this.#ending ??= error;
    for (const call of this.#held) if (call.misfit !== undefined) this.#fail(call, error());
  }

  /** Gives the commands that needn't wait some time to pass. Undefined if there are none. */
  close(): Promise<void> | undefined {
    const closed = (): Error => new NotDone("closed", "Closed while the command was waiting");
    this.end(closed);
    if (this.#isEmpty) return undefined;
    return settles(this.#platform.clock, this.#rounds, { timeoutMs: CLOSE_MS }).then(() => {
      for (const call of [...this.#held, ...this.#arrived]) this.#fail(call, closed());
    });
  }

  get #isEmpty(): boolean {
    return this.#arrived.size === 0 && this.#held.size === 0;
  }

  /** Fails the command at its deadline, or when its signal fires. */
  #limit(call: Queued): void {
    const { signal, timeoutMs } = call.deadline;
    const giveUp = (): void => this.#fail(call, this.#whyLate(call));
    const expire = (): void => {
      // The port knows best why its answer is late, and its time limit is the same.
      if (call !== this.#asker) giveUp();
    };
    const { clock } = this.#platform;
    const timer = Number.isFinite(timeoutMs) ? clock.setTimer(timeoutMs, expire) : undefined;
    signal?.addEventListener("abort", giveUp);
    call.left.addEventListener("abort", () => {
      timer?.cancel();
      signal?.removeEventListener("abort", giveUp);
    });
    if (signal?.aborted === true) giveUp();
  }

  /** Never rejects. */
  async #runRounds(): Promise<void> {
    const { clock } = this.#platform;
    // The commands that are called together share the first round.
    await Promise.resolve();
    for (let polls = 1; !this.#isEmpty; polls++) {
      await this.#runRound();
      if (this.#arrived.size > 0 || this.#held.size === 0) continue;
      this.#wake = new JoinedSignal();
      await pause(clock, backoffMs(clock, POLL_MS, POLL_MS_MAX, polls), this.#wake);
    }
    this.#rounds = undefined;
  }

  async #runRound(): Promise<void> {
    // A write has no need to ask for the version.
    while (this.#arrived.first?.write !== undefined) this.#send(this.#arrived.first);
    const lastDue = this.#count;
    if (!(await this.#ask())) return;
    const { runningVersion } = this.#port.application;
    const held = runningVersion === this.#running ? [] : [...this.#held];
    this.#running = runningVersion;
    const due = held.concat(this.#arrived.filter(({ number }) => number <= lastDue));
    for (const [nth, call] of due.entries()) {
      if (nth % CALLS_PER_TURN === CALLS_PER_TURN - 1)
        await new Promise<void>((next) => this.#platform.clock.soon(next));
      if (call.left.aborted) continue;
      if (call.write === undefined) this.#judge(call, runningVersion);
      else this.#send(call);
    }
  }

  /** Asks for the running version on behalf of one command, which fails if the question does. */
  async #ask(): Promise<boolean> {
    const { application } = this.#port;
    const call = this.#arrived.first ?? this.#held.first;
    if (call === undefined || application.runningVersion >= this.#newest.number) return true;
    this.#asker = this.#arrived.first;
    const timeoutMs = this.#asker?.deadline.timeoutMs ?? Number.POSITIVE_INFINITY;
    try {
      await application.askVersion({ signal: call.left, timeoutMs });
      if (call.deadline.timeoutMs < 1) this.#fail(call, this.#whyLate(call));
      return true;
    } catch (error) {
      this.#fail(call, error);
      return false;
    } finally {
      this.#asker = undefined;
    }
  }

  #judge(call: Queued, running: number): void {
    const isAfterHeld = (this.#held.first ?? call) !== call;
    if (call.judgedFor === undefined) {
      this.#arrived.delete(call.link);
      this.#held.add(call.link);
    }
    call.judgedFor = running;
    call.misfit = undefined;
    const decide = (misfit: string | undefined): void => {
      if (call.left.aborted || call.judgedFor !== running) return;
      call.misfit = misfit;
      if (misfit === undefined) this.#send(call);
      else if (this.#ending !== undefined) this.#fail(call, this.#ending());
    };
    const fail = (error: unknown): void => {
      if (call.judgedFor === running) this.#fail(call, error);
    };
    try {
      const misfit = this.#misfitOf(call, running, isAfterHeld);
      if (misfit instanceof Promise) misfit.then(decide, fail);
      else decide(misfit);
    } catch (error) {
      fail(error);
    }
  }

  #misfitOf(call: Queued, running: number, isAfterHeld: boolean): ReturnType<typeof misfitOf> {
    const newest = this.#newest;
    const { name, input, options } = call;
    if (running >= newest.number) return undefined;
    // A new command could also wait at the member, but would then overtake the held ones.
    if (isAfterHeld && !newest.for(running).commands.has(name)) return "doesn't exist";
    const rethrow = reporting(name, this.#platform.observe);
    const { inContext = (run) => run() } = options;
    return inContext(() => misfitOf(newest, running, { name, input, rethrow }));
  }

  #send(call: Queued): void {
    const { name, input, options, deadline } = call;
    try {
      const rest = { ...options, timeoutMs: deadline.timeoutMs };
      call.resolve(call.write?.() ?? this.#port.application.run(name, input, rest));
      this.#leave(call);
    } catch (error) {
      this.#fail(call, error);
    }
  }

  #fail(call: Queued, error: unknown): void {
    call.reject(error);
    this.#leave(call);
  }

  #leave(call: Queued): void {
    (call.judgedFor === undefined ? this.#arrived : this.#held).delete(call.link);
    call.left.fire();
    if (this.#isEmpty) this.#wake?.fire();
  }

  #whyLate({ name, deadline, judgedFor, misfit }: Queued): NotDone {
    if (judgedFor === undefined) return gaveUp(deadline, NO_VERSION);
    if (misfit === undefined || deadline.signal?.aborted === true)
      return gaveUp(deadline, `The validator of ${shown(name)} hasn't answered in time`);
    const { number, declared } = this.#newest;
    const what = `The call has waited for version ${number} of the machine`;
    if (judgedFor === 0)
      return new NotDone(OLD_MEMBERS, `${what}, and none runs yet: start all members with it`);
    const why = `in version ${judgedFor}, which still runs, ${shown(name)} ${misfit}`;
    const step =
      declared.activation === "manual" ? `, and run \`holdfast activate ${number}\`` : "";
    const remedy = `finish the rollout${step}, or see \`holdfast status\``;
    return new NotDone(OLD_MEMBERS, `${what}, because ${why}: ${remedy}`);
  }
}
