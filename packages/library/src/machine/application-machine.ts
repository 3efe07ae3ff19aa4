/**
 * Runs a user's machine as one of the state machines on the log. Beside the state it keeps the
 * ledger: what all members have agreed on, the timers, and the records of idempotency keys.
 */

import type { EvolvingMachine } from "@holdfast/replica";
import { MachineVersionError, type Moment, type ResultCodec } from "@holdfast/replica";
import { isRefused, NotDone, Refused } from "../errors.ts";
import { shown } from "../known-options.ts";
import type { Holder } from "../port.ts";
import { atOnce, inTurns } from "../steps.ts";
import { decodeChunks } from "../values/value-codec.ts";
import { encodeAnswer, encodeNotDone, encodeRefusal, KEPT_BYTES_MAX } from "./answer-bytes.ts";
import type { ApplicationMachineOptions } from "./application-options.ts";
import { AtomicWarnings } from "./atomic/warnings.ts";
import { BuiltIns } from "./built-ins.ts";
import { type Call, decodeCall } from "./call-bytes.ts";
import {
  checkNotSkipped,
  checkUpgrades,
  lackedCommand,
  lackedVersion,
  notAgreed,
  removedCommand,
} from "./check-code.ts";
import { type AnyMachine, checkMachine } from "./check-machine.ts";
import { retrySoon } from "./failing-timers.ts";
import { type Firing, fireTimers } from "./fire-timers.ts";
import { type Beginning, beginningOf, firstOf } from "./first-state.ts";
import { GuardedState } from "./guarded-state.ts";
import { answerInstead, remember } from "./idempotency/answers.ts";
import { KeyHashes } from "./idempotency/keys.ts";
import { KeyRecords } from "./idempotency/records.ts";
import { isStillValid } from "./inputs.ts";
import { isPromise } from "./is-promise.ts";
import {
  type Agreed,
  encodeLedger,
  type LedgerNote,
  type Proposal,
  rulesAfter,
  type SavedLedger,
} from "./ledger.ts";
import { beginCheck, OutcomeReporter } from "./outcome-checks.ts";
import { weakHash } from "./random.ts";
import { type Release, undoAdvice } from "./release.ts";
import { type Outcome, runCommand } from "./run-command.ts";
import { Timers } from "./timers.ts";
import {
  needsCopy,
  raised,
  reportOrphans,
  trial,
  type Upgraded,
  upgradeFailure,
} from "./upgrade.ts";
import { OLD_STATE, releaseOf, START, STATE, type UpgradeEntry, Version } from "./version.ts";

const LEASE_ENDED = new Refused("The lease is not held any more, so nothing was changed");
const OVERTAKEN = new NotDone(
  "old-members",
  "The cluster was upgraded after the old version had checked the input: call again",
);

const ANSWERS: ResultCodec<Uint8Array> = {
  encode: (answer) => (answer.length > KEPT_BYTES_MAX ? undefined : answer),
  decode: (bytes) => bytes,
};

/** Its results are answers as bytes, for `readAnswer`. */
export class ApplicationMachine implements EvolvingMachine<Uint8Array> {
  readonly results: ResultCodec<Uint8Array> = ANSWERS;
  /** The declared machine, with those before it. */
  readonly newest: Version;
  /** What other members must know of this machine. */
  readonly release: Release;
  /** Undefined before the ledger begins, while members may run a release that has none. */
  agreed: Agreed | undefined;
  /** The version of the last command or snapshot; 0 while the log hasn't touched the state. */
  logVersion = 0;
  /** This process has converted the state as it loaded it: see `old-data/placeholder.ts`. */
  isConverted = false;
  timers: Timers = new Timers();
  records: KeyRecords = new KeyRecords();
  /** A timer has needed a command that this code lacks, so no entry is applied any more. */
  stoppedBy: MachineVersionError | undefined;
  /** What `at.index` is above the index in the log, since a restore (recovery-5). */
  indexOffset = 0;
  /** It is certain that no command has ever run in this cluster. A restore asks (restore-4). */
  isUnused = true;
  current: GuardedState;
  readonly #options: ApplicationMachineOptions;
  readonly #outcomes: OutcomeReporter;
  readonly #warnings: AtomicWarnings;
  #builtIns = new BuiltIns();
  /** What `running` was at the last look. */
  #lastRunning = 0;

  /** Throws `ConfigError`, or `ValueError` if the initial state can't be stored. */
  constructor(declared: AnyMachine, options: ApplicationMachineOptions = {}) {
    checkMachine(declared);
    this.#options = options;
    this.#outcomes = new OutcomeReporter(options);
    this.#warnings = new AtomicWarnings(options);
    this.newest = new Version(declared);
    this.release = releaseOf(this.newest);
    this.current = new GuardedState(this.newest, this.newest.firstState());
    const flaw = this.current.flaw();
    if (flaw !== undefined) throw flaw;
  }

  get version(): number {
    return this.newest.number;
  }

  /** The version that the cluster runs, as far as the log has been applied. */
  get running(): number {
    return this.agreed?.version ?? this.logVersion;
  }

  /** What to do if the data has a higher version than this member's code. */
  remedyFor(version: number): string {
    if (this.version === 0) return "pass the machine of this data, or use another directory";
    return `start this member with the newer code again. ${undoAdvice(version)}`;
  }

  /**
   * Version 0 has left nothing, so any member can restore it. A state that nothing has converted
   * keeps the version of the log, so that older members can restore it too.
   */
  get savedVersion(): number {
    const { logVersion, current } = this;
    if (logVersion === 0) return 0;
    const { version } = current;
    const isAsLogged = version.isPlain && !version.converts(logVersion);
    return isAsLogged ? Math.min(logVersion, version.number) : version.number;
  }

  /** The state itself, not a copy. Don't change it. */
  get state(): object {
    return this.current.value;
  }

  /** Whether a command that throws or refuses changes nothing, in the version that runs. */
  get isAtomic(): boolean {
    return this.agreed?.isAtomic === true && this.current.version.isPlain;
  }

  get deadline(): number {
    return this.#deadlineAt();
  }

  /** The date at log time 0: see `Timers`. */
  get dateOffset(): number | undefined {
    return this.#options.dateOffset?.();
  }

  /** Undefined before format 8, when the cluster has no seed and takes no idempotency keys. */
  get keyHashes(): KeyHashes | undefined {
    const seed = this.agreed?.seed;
    return seed === undefined ? seed : new KeyHashes(this.#options.keyedHash ?? weakHash, seed);
  }

  /**
   * Applies an entry of the ledger: all members have this version and these commands. The caller
   * may pass what `prepare` has returned for that entry and the present state.
   */
  agree(proposal: Proposal, at: Moment, prepared?: Upgraded): void {
    const { version, commands, failure } = proposal;
    const { agreed } = this;
    const { format, atomic } = rulesAfter(proposal, agreed, this.logVersion);
    const fields = proposal.fields && { fields: proposal.fields };
    const { observe = () => {} } = this.#options;
    if (agreed !== undefined && version === agreed.version) {
      const all = new Set([...agreed.commands, ...commands]);
      // The first record of the fields stays.
      this.agreed = { ...fields, ...agreed, commands: all, ...format };
    }
    if (!this.#isSwitch(proposal)) return;
    const { number, commands: known } = this.current.version;
    const entry = this.#entryOf(proposal, at);
    if (failure !== undefined) observe(upgradeFailure(number, version, failure));
    const isReached =
      failure === undefined && (version === 0 || this.#reach(version, entry, proposal, prepared));
    this.agreed = isReached
      ? { version, commands, ...format, ...atomic, ...fields }
      : { version: number, commands: new Set(known.keys()), ...agreed, failed: version, ...format };
    this.#reportSwitch();
    if (!isReached) return;
    retrySoon(this.timers, at.time);
    reportOrphans(this.timers, proposal, observe);
  }

  /** Runs the `upgrade` of such an entry on a copy of the state: see `trial`. */
  prepare(proposal: Proposal, at: Moment): Generator<void, Upgraded | undefined> {
    const entry = this.#entryOf(proposal, at);
    return trial(this, { target: this.newest.for(proposal.version), entry });
  }

  /** What such an entry must have if it is the first one. See `beginningOf`. */
  beginningFor(proposal: Proposal, bytesMax: number): Beginning {
    const version = this.newest.for(proposal.version);
    if (proposal.version === 0 || version.number !== proposal.version) return { first: undefined };
    return beginningOf(version, this.#entryOf(proposal, START.moment), bytesMax);
  }

  /** Whether such an entry would now run `upgrade` on a copy of the state, of any size. */
  needsCopy(proposal: Omit<Proposal, "commands">): boolean {
    const { version, format, failure } = proposal;
    if (this.logVersion === 0 || failure !== undefined || !this.#isSwitch(proposal)) return false;
    return needsCopy(this.current, this.newest.for(version), format);
  }

  /** `date` is as for `expire`. */
  apply(bytes: Uint8Array, at: Moment, date?: number): Uint8Array {
    if (at.time >= this.#deadlineAt(at, date)) this.expire(at, date, bytes);
    if (this.stoppedBy) return encodeNotDone(new NotDone("failed", this.stoppedBy.message));
    this.#builtIns.see(bytes);
    const call = decodeCall(bytes);
    // application-4
    if (call === undefined) return encodeRefusal(new Refused("The command can't be read"));
    const { keyed } = call;
    const ending =
      (keyed && answerInstead(this.records, keyed, at.time)) ?? this.#run(call, bytes, at, 0);
    if (!("kind" in ending)) return ending;
    // A bug has changed nothing in an atomic version, so the caller may try again after its fix.
    if (keyed && (ending.kind !== "failed" || !this.isAtomic))
      remember(this.records, keyed, at.time, ending);
    return ending.answer;
  }

  /** Runs the timers that are due. `date` is that of the entry, if the log has dates. */
  expire(at: Moment, date?: number, command?: Uint8Array): void {
    atOnce(this.runTimers(at, date, command));
  }

  /** Like `expire`, but yields after each timer. `command` is that of the entry, if it has one. */
  *runTimers(at: Moment, entryDate?: number, command?: Uint8Array): Generator<void, void> {
    // A leader that was paused may append a command before it has corrected the date.
    const calledAt = command && decodeCall(command)?.date;
    const date = entryDate && Math.max(entryDate, calledAt ?? entryDate);
    this.records.expire(at.time);
    const run: Firing["run"] = (call, timer, nth) => {
      this.#builtIns.see(timer.call);
      return this.#run(call, timer.call, at, nth, timer.key);
    };
    const offset = this.#offsetAt(at, entryDate);
    yield* fireTimers(this, { at, offset, date, run }, this.#options);
  }

  /**
   * The answer to a query; refused if there is a `holder` that doesn't hold its lease. Throws what
   * the query throws, except `Refused`; `ValueError` if the result can't be returned; `NotDone` if
   * there is no such query; and `Error` if the query is found to change the state.
   */
  ask(name: string, input: unknown, holder?: Holder): Uint8Array {
    if (!this.#isAllowed(holder)) return encodeRefusal(LEASE_ENDED);
    const { current } = this;
    const query = current.version.queries.get(name);
    if (query === undefined) throw this.missing("query", name);
    try {
      const result = current.query(name, query, input, this.#options);
      if (isPromise(result)) throw new TypeError(`Query ${shown(name)} returned a promise`);
      return encodeAnswer(result);
    } catch (error) {
      if (!isRefused(error)) throw error;
      return encodeRefusal(error);
    }
  }

  /** The error for a name that the version which runs doesn't have. */
  missing(kind: "command" | "query", name: string): NotDone {
    const { number } = this.current.version;
    const isHeld =
      this.release.manualVersions !== undefined && this.agreed?.failed !== this.version;
    const remedy = isHeld ? `: after the rollout, run \`holdfast activate ${this.version}\`` : "";
    return this.newest[kind === "query" ? "queries" : "commands"].has(name)
      ? new NotDone(
          "old-members",
          `The cluster still runs version ${number}, without ${shown(name)}${remedy}`,
        )
      : new NotDone("unknown-name", `The machine of this member has no ${kind} ${shown(name)}`);
  }

  snapshot(resume: () => void): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    if (this.stoppedBy !== undefined) throw this.stoppedBy;
    const { version, value } = this.current;
    const purpose = this.agreed === undefined ? OLD_STATE : STATE;
    const { pause, aheadBytes } = this.#options;
    return version.snapshot(value, resume, purpose, pause, aheadBytes?.());
  }

  async restore(chunks: AsyncIterable<Uint8Array>, _at: Moment, from: number): Promise<void> {
    if (from === 0) return;
    // The snapshot may have no ledger. If it has one, that decides, whichever part comes first.
    if (this.agreed === undefined) this.isUnused = false;
    checkNotSkipped(this.newest, from);
    const version = this.newest.for(from);
    const stored = await version.restore(this.#builtIns.seen(chunks), from);
    this.current = new GuardedState(version, version.upgraded(stored, from));
    this.logVersion = from;
    this.isConverted = version.converts(from);
  }

  /** The ledger as a machine of its own, whose entries `apply` gets. Older members have none. */
  ledger<T>(
    apply: EvolvingMachine<Uint8Array>["apply"],
    note?: LedgerNote<T>,
  ): EvolvingMachine<Uint8Array> {
    const savedVersion = (): number | undefined => (this.indexOffset > 0 ? 2 : this.agreed && 1);
    return {
      version: 2,
      isOptional: true,
      get savedVersion() {
        return savedVersion();
      },
      results: ANSWERS,
      apply,
      skip: (raise, { index }) => {
        this.indexOffset = raise(index + this.indexOffset) - index;
      },
      snapshot: (resume) => {
        const chunks = encodeLedger(this, note?.saved);
        resume();
        return chunks;
      },
      restore: async (chunks) => {
        const ledger = (await decodeChunks(chunks)) as SavedLedger<T>;
        const [agreed, timers, indexOffset = 0, saved, isUnused = false, records] = ledger;
        const pause = async (): Promise<boolean> => (await this.#options.pause?.()) === undefined;
        this.records = (await inTurns(KeyRecords.load(records), pause)) as KeyRecords;
        note?.restored(saved);
        this.indexOffset = indexOffset;
        this.isUnused = isUnused;
        this.agreed = agreed;
        this.timers = new Timers(timers);
        this.#reportSwitch();
      },
    };
  }

  /** Another machine of this declaration and host, in its first state. */
  sibling(options: ApplicationMachineOptions): ApplicationMachine {
    const { keyedHash, heap } = this.#options;
    return new ApplicationMachine(this.newest.declared, { keyedHash, heap, ...options });
  }

  /** Continues with what another machine of the same declaration has. */
  take(other: ApplicationMachine): void {
    const { current, agreed, timers, records, indexOffset, logVersion, isUnused } = other;
    this.#builtIns = other.#builtIns;
    this.isConverted = false;
    Object.assign(this, { current, agreed, timers, records, indexOffset, logVersion, isUnused });
  }

  /** Brings an older state to the version of another machine. Throws if `upgrade` fails. */
  follow({ agreed, indexOffset }: ApplicationMachine, at: Moment, date: number): void {
    const { version = 0 } = agreed ?? {};
    Object.assign(this, { agreed, indexOffset });
    if (version > 0 && !this.#reach(version, this.#entryAt(at, date, agreed)))
      throw new Error(`upgrade to version ${version} fails`);
  }

  #isSwitch({ version, isRetry = false }: Pick<Proposal, "version" | "isRetry">): boolean {
    const { version: running = -1, failed = -1 } = this.agreed ?? {};
    return version > Math.max(running, isRetry ? -1 : failed);
  }

  /** A member learns of a switch from its entry, or from a snapshot if it has missed that. */
  #reportSwitch(): void {
    const [before, { running }] = [this.#lastRunning, this];
    this.#lastRunning = running;
    if (before === 0 || running <= before) return;
    const text = `runs version ${running} of the machine, and can't go back to version ${before}`;
    this.#options.observe?.({ kind: "upgraded", subject: String(running), text });
  }

  #entryOf(proposal: Proposal, at: Moment): UpgradeEntry | undefined {
    const { format, atomic } = rulesAfter(proposal, this.agreed, this.logVersion);
    return this.#entryAt(at, proposal.date, { ...format, ...atomic });
  }

  #entryAt(moment: Moment, date?: number, rules?: Partial<Agreed>): UpgradeEntry | undefined {
    const { indexOffset } = this;
    const { keyedHash = weakHash } = this.#options;
    return date === undefined ? undefined : { ...rules, moment, indexOffset, date, keyedHash };
  }

  #offsetAt(at: Moment | undefined, date: number | undefined): number | undefined {
    return at === undefined || date === undefined ? this.dateOffset : date - at.time;
  }

  #deadlineAt(at?: Moment, date?: number): number {
    if (this.stoppedBy !== undefined) return Number.POSITIVE_INFINITY;
    if (this.timers.size === 0) return this.records.deadline;
    return Math.min(this.timers.deadline(this.#offsetAt(at, date)), this.records.deadline);
  }

  /** Brings the state to the version that the log asks for. False if `upgrade` has failed. */
  #reach(
    version: number,
    entry?: UpgradeEntry,
    { first, timers, upgrades = [] }: Partial<Proposal> = {},
    prepared?: Upgraded,
  ): boolean {
    const { newest, current } = this;
    const { observe = () => {} } = this.#options;
    if (version > newest.number) {
      const what = `The log has reached version ${version} of the machine`;
      const message = `${what}, but this member has version ${newest.number}`;
      throw new MachineVersionError(message, newest.number === 0, this.remedyFor(version));
    }
    if (this.#options.isProvisional?.() !== true) {
      checkNotSkipped(newest, version);
      if (this.logVersion > 0) checkUpgrades(newest, this.logVersion, upgrades);
    }
    if (this.logVersion === 0) {
      const own = newest.for(version);
      const beginning = { first, timers, number: version, entry };
      Object.assign(this, firstOf(own, own === newest ? current : undefined, beginning, observe));
      this.isConverted = this.current.version.converts(version);
    } else if (current.version.number < version) {
      const upgraded = raised(this, { target: newest.for(version), entry }, observe, prepared);
      this.current = upgraded.current;
      this.timers = upgraded.timers;
    }
    const isReached = this.current.version.number >= version;
    if (isReached) this.logVersion = version;
    return isReached;
  }

  /** Returns only an answer if the command must not run. */
  #run(
    call: Call,
    bytes: Uint8Array,
    moment: Moment,
    nth: number,
    timerKey?: string,
  ): Outcome | Uint8Array {
    const { agreed, timers, indexOffset } = this;
    const { name, date, holder } = call;
    if (agreed !== undefined && !agreed.commands.has(name)) return notAgreed(name);
    const version = agreed?.version ?? call.version;
    const command = this.#commandFor(name, version);
    if (agreed === undefined) this.#reportSwitch();
    const schema = nth === 0 && call.version < version && this.current.version.inputs.get(name);
    const { revalidate = (isValid) => isValid(), keyedHash = weakHash, heap } = this.#options;
    if (schema && !revalidate(() => isStillValid(schema, call.input)))
      return encodeNotDone(OVERTAKEN);
    // application-6
    if (!this.#isAllowed(holder)) return encodeRefusal(LEASE_ENDED);
    const { isChecked = false, onRunning, onInput, onOutcome } = this.#options;
    this.isUnused = false;
    const check = isChecked ? beginCheck(name, this.current, timers) : undefined;
    const at = {
      moment,
      indexOffset,
      date,
      version,
      nth,
      agreed,
      timers,
      timerKey,
      keyedHash,
      isRunning: true,
    };
    const { current, isAtomic } = this;
    onInput?.(call.input);
    onRunning?.(name, moment.index);
    this.#warnings.begin(current.version, isAtomic);
    const [{ input }, builtIns] = [call, this.#builtIns];
    const run = { name, command, input, bytes, state: current, at, builtIns, heap, journalSize: 0 };
    const outcome = runCommand(run);
    this.#warnings.end(name, run.journalSize);
    onRunning?.(undefined, moment.index);
    if (check !== undefined) check(outcome);
    else this.#outcomes.report(run, outcome);
    onOutcome?.(name, outcome, run.input, moment.index);
    return outcome;
  }

  /** Throws `MachineVersionError`: a member must not skip what the others run (application-2). */
  #commandFor(name: string, version: number): (...all: unknown[]) => unknown {
    const isKnown =
      version <= this.version && (version === this.logVersion || this.#reach(version));
    const { version: own } = this.current;
    // An atomic version began after 0.10, so no later one was written to replay its commands.
    const isAhead = this.agreed?.isAtomic === true && own.converts(version);
    const command = isAhead ? undefined : own.commands.get(name);
    if (isKnown && command !== undefined) return command;
    if (isKnown && this.#options.isProvisional?.() === true) return removedCommand;
    if (isKnown) throw lackedCommand(name, version, isAhead);
    throw lackedVersion(name, version, own.number, this.remedyFor(version));
  }

  #isAllowed(holder: Holder | undefined): boolean {
    return holder === undefined || this.#options.isHeld?.(holder) === true;
  }
}
