/**
 * One of the processes that share a directory. It keeps its client pointed at the host, which is
 * the process that runs the member, and it reports what is wrong if there is no usable host.
 */

import type { CloseOptions } from "@holdfast/library";
import { type ClientPort, Coworker, type LinkEvent, latch, settles } from "@holdfast/library";
import type { Clock, Timer } from "@holdfast/replica";
import { shown } from "../basics/written.ts";
import type { ClientLog } from "../clients/client-log.ts";
import { otherOwnerOf } from "../disk/data-owner.ts";
import { NodeConfigError } from "../errors.ts";
import { BLOCKED_REMEDY } from "../host/blocked-host.ts";
import { WorkerFailures } from "../host/failures.ts";
import { type Hello, type MemberNotice, type Notice, secretsOf } from "../host/notices.ts";
import { COMMAND } from "../host/side-program.ts";
import { RunningMember } from "../member/running-member.ts";
import { type OpenOptions, openAs } from "../open.ts";
import { NO_SECRET } from "../settings/access.ts";
import { systemClock } from "../system/clock.ts";
import { performance } from "../system/performance.ts";
import { nextTick } from "../system/timers.ts";
import { disagreement, idToOpenWith, othersOf } from "./agreement.ts";
import type { DirectoryDialer } from "./directory-dialer.ts";
import { HostWatch } from "./host-watch.ts";
import { Route } from "./route.ts";
import { Takeover } from "./takeover.ts";
import { WorkerWarnings } from "./worker-warnings.ts";

/** `dir` is absolute. */
export type WorkerSettings = OpenOptions<object, object, object>;

const START_CHECK_MS = 500;
/** Each change of host interrupts the connection, so only a longer outage is worth a warning. */
const WARN_AFTER_MS = 5000;
const NEEDS_PROOF =
  "is or begins with none, but the cluster has auth enabled, and so serves only workers with a " +
  "secret or a certificate: turn on one of the two, or call open in a single process";

/**
 * Only a cluster of one reads the notes of workers. In a larger one, other members would answer
 * while this file system is frozen, and the write of a note would then block this process.
 */
export function keepsNotes({ discover, members = {} }: WorkerSettings): boolean {
  return discover === undefined && Object.keys(members).length <= 1;
}

export class Worker {
  readonly route: Route;
  readonly failures: WorkerFailures = new WorkerFailures();
  readonly coworker: Coworker;
  /** Ends the calls, maps and watches of this worker's client. */
  onReplaced: (error: Error) => void = () => {};
  readonly #settings: WorkerSettings;
  readonly #port: ClientPort;
  readonly #log: ClientLog;
  readonly #warnings: WorkerWarnings;
  readonly #takeover: Takeover;
  readonly #watch: HostWatch;
  readonly #clock: Clock = systemClock();
  readonly #since: number = performance.timeOrigin + performance.now();
  readonly #version: number;
  /** Undefined once `share` has returned. */
  #start: ReturnType<typeof latch> | undefined = latch();
  #startError: Error | undefined;
  #notice: Notice | undefined;
  #metrics = "";
  #runningVersion = 0;
  /** Why this worker has no member. It is reported once, until there is a member again. */
  #failure: Error | undefined;
  #warning: Timer | undefined;
  #closing: { readonly options: CloseOptions | undefined } | undefined;
  #hasConnected = false;
  #isClosed = false;

  constructor(settings: WorkerSettings, port: ClientPort, dialer: DirectoryDialer, log: ClientLog) {
    this.#settings = settings;
    this.#port = port;
    port.failedCalls = this.failures.calls;
    this.#log = log;
    this.#version = settings.machine === undefined ? 0 : (settings.machine.version ?? 1);
    this.route = new Route(port, dialer);
    this.coworker = new Coworker({
      clock: this.#clock,
      command: COMMAND,
      send: (schedules) => this.#watch.greet({ schedules }),
      offers: () => RunningMember.partsOf(this.#takeover.member)?.announcer.offers,
    });
    this.#warnings = new WorkerWarnings(log, this.#version);
    this.#takeover = new Takeover({
      open: (onFailure) =>
        openAs({ isWorker: true }, { ...settings, id: idToOpenWith(settings), onFailure }),
      onNotice: (notice) => this.#onNotice(notice),
      onFailure: (error) => this.#fail(error),
    });
    this.#watch = new HostWatch(settings.dir, {
      hello: () => this.#hello(),
      onNotice: (notice) => this.#onNotice(notice),
      onFree: (forMs) => this.#takeover.onFree(forMs),
      onSilent: () => this.#useOthers(),
      // A task that ran as root could leave files that the service can't use.
      onOffer: (offer) => this.coworker.hear(offer, otherOwnerOf(settings.dir) === undefined),
      onDenied: (error) => this.#fail(error),
    });
  }

  /** Resolves when a member runs, or its host is silent. Rejects if this worker can't use one. */
  async started(): Promise<void> {
    const limit = { timeoutMs: START_CHECK_MS };
    while (this.#start !== undefined && !this.#watch.isSilent) {
      if (await settles(this.#clock, this.#start.opened, limit)) break;
    }
    // A script that is alone on its directory must make its first call in the newest format. Only
    // this start waits for that, while the member serves the other workers (formats-4).
    const own = RunningMember.partsOf(this.#takeover.member);
    await own?.announcer.untilHoldEnds(
      () => this.runsOnlyMember && own.port.replica.formatAwaits.length > 0,
    );
    if (this.#startError !== undefined) throw this.#startError;
    this.#start = undefined;
  }

  /** The last notice of a host that still answers. */
  get notice(): Notice | undefined {
    return this.#watch.isSilent ? undefined : this.#notice;
  }

  /** Whether the cluster stops with this process. */
  get runsOnlyMember(): boolean {
    return RunningMember.partsOf(this.#takeover.member)?.node.members.list().length === 1;
  }

  /** Undefined while no member answers. */
  get metrics(): string | undefined {
    return this.#takeover.member?.metrics() ?? (this.notice?.member && this.#metrics);
  }

  /** Why this worker can't be relied on; undefined if it can. */
  get trouble(): string | undefined {
    const member = this.notice?.member;
    if (member === undefined || this.#failure !== undefined) return this.whereabouts;
    return member.trouble ?? this.#port.trouble;
  }

  /** Which process has the member, or why none has. */
  get whereabouts(): string {
    if (this.#isClosed) return "this worker is closed";
    const dir = shown(this.#settings.dir);
    const { pid, member } = this.#notice ?? {};
    const holder = pid === undefined ? this.#watch.holder : `process ${pid}`;
    const more = pid === undefined ? ", or update its Holdfast" : `; ${BLOCKED_REMEDY}`;
    if (this.#watch.isSilent)
      return `${holder} has ${dir}, but doesn't answer: resume or stop it${more}`;
    if (this.#failure) return `the member in ${dir} can't be used: ${this.#failure.message}`;
    if (member === undefined) return `${holder ?? "a worker"} is starting the member in ${dir}`;
    const trouble = member.trouble === undefined ? "" : `, and ${member.trouble}`;
    return `the member in ${dir} runs in ${holder}${trouble}`;
  }

  /** A worker with older code mustn't wait for a missing command, as a later version removed it. */
  get hasCurrentMachine(): boolean {
    return this.#version >= this.#runningVersion;
  }

  onLink(event: LinkEvent): void {
    if (event.kind !== "trouble") {
      if (event.kind === "connected") {
        this.#hasConnected = true;
        this.#warning?.cancel();
        this.#start?.open();
      }
      this.#log.link(event);
      return;
    }
    this.#warnLater();
    if (this.#start === undefined || this.route.address === undefined) return;
    if (event.why.includes("its certificate")) {
      const remedy = `give this worker the same files as process ${this.#notice?.pid}`;
      this.#fail(new NodeConfigError("tls", `doesn't fit the member at ${event.why}; ${remedy}`));
    }
    this.#start.open();
  }

  /** Lets other workers take over first. This one still may, as its last calls need a member. */
  beginClosing(options: CloseOptions | undefined): void {
    this.#closing ??= { options };
    RunningMember.partsOf(this.#takeover.member)?.announcer.ownWorkerCloses();
    this.#watch.greet();
  }

  /** Closes the member if it runs in this process. Call it after the client has closed. */
  close(waitMs: number): Promise<void> {
    const node = RunningMember.partsOf(this.#takeover.member)?.node;
    if (node !== undefined) node.closeWaitMs = waitMs;
    this.#isClosed = true;
    this.#warning?.cancel();
    this.#takeover.close(this.#closing?.options);
    return this.#watch.close();
  }

  #hello(): Hello {
    const isClosing = this.#closing !== undefined;
    const hasFailed = this.#takeover.error !== undefined || this.#takeover.isUnfit;
    const { dir, backup } = this.#settings;
    const kind = { isRoot: otherOwnerOf(dir) !== undefined, hasBackup: backup !== undefined };
    const [since, version] = [this.#since, this.#version];
    return { candidate: { since, version, isClosing, hasFailed, ...kind } };
  }

  #onNotice(notice: Notice | undefined): void {
    const isNew = this.#notice?.member === undefined;
    if (this.#notice === undefined) this.coworker.greet();
    this.#notice = notice;
    this.#metrics = notice?.metrics ?? this.#metrics;
    if (notice !== undefined) this.#takeover.noteHost(notice);
    const replaced = this.route.replacementBy(notice?.member);
    if (replaced !== undefined) this.onReplaced(replaced);
    const misfit = replaced ?? (notice?.member && this.#misfit(notice.member, notice.pid));
    const own = RunningMember.partsOf(this.#takeover.member);
    // A worker may take over after it has begun to close.
    if (this.#closing !== undefined) own?.announcer.ownWorkerCloses();
    this.route.leadTo(misfit ? undefined : notice?.member, own?.network);
    if (misfit !== undefined) this.#fail(misfit);
    if (misfit !== undefined || notice?.member === undefined) return;
    this.#runningVersion = notice.member.version;
    this.#warnings.checkVersion(notice.member);
    if (this.#settings.backup !== undefined && this.#closing === undefined)
      this.#warnings.checkBackups(notice, isNew);
    this.#reportFailures(notice);
    // Like `open`, `share` doesn't wait for the other founders of a new cluster.
    if (this.route.address === undefined) this.#start?.open();
    if (isNew) this.#onNewHost(notice);
  }

  #onNewHost({ pid }: Notice): void {
    // This worker greets again, because `isRoot` and `hasFailed` may have changed.
    this.#watch.greet();
    // The outage ends with this member. If it can't be reached either, the link says so again.
    if (this.route.address !== undefined) this.#warning?.cancel();
    this.#failure = undefined;
    this.#log.worker("host", `uses the member in process ${pid}`);
  }

  /** A worker that has been connected knows the other members already. */
  #useOthers(): void {
    const others = this.#hasConnected ? undefined : othersOf(this.#settings);
    if (others !== undefined && this.#failure === undefined) this.route.addOthers(others);
  }

  #reportFailures(notice: Notice): void {
    const failures = this.failures.takeReport();
    if (failures === undefined) return;
    const own = RunningMember.partsOf(this.#takeover.member);
    if (own === undefined) {
      this.#watch.greet({ failures });
      this.#warnings.checkFailures(failures, notice);
    } else own.announcer.count(failures);
  }

  #misfit(member: MemberNotice, pid: number): Error | undefined {
    // Only a starting worker fails. If running ones exited too, nobody could disable auth again.
    const isPlain = !member.hasTls && secretsOf(member)[0] === NO_SECRET;
    if (this.#start !== undefined && member.hasAuth && isPlain) {
      return new NodeConfigError("HOLDFAST_SECRET", NEEDS_PROOF);
    }
    return disagreement(this.#settings, member, pid);
  }

  #fail(error: Error): void {
    if (this.#start !== undefined) {
      this.#startError ??= error;
      this.#start.open();
    } else if (this.#failure === undefined) {
      this.#failure = error;
      this.#log.worker("failed", `has no member: ${error.message}`);
      // An exception in the callback must not end the search for a host.
      nextTick(() => this.#settings.onFailure?.(error));
    }
  }

  #warnLater(): void {
    this.#warning?.cancel();
    this.#warning = this.#clock.setTimer(WARN_AFTER_MS, () => {
      const isStarting = this.#takeover.isOpening || (this.notice && !this.notice.member);
      if (isStarting || this.#start !== undefined) this.#warnLater();
      else if (this.#failure === undefined) {
        this.#log.link({ kind: "trouble", why: `${this.#port.trouble}; ${this.whereabouts}` });
      }
    });
  }
}
