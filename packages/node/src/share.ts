/** `share`: several processes on one machine use one data directory. */

import { resolve } from "node:path";
import type { CloseOptions, NoCalls } from "@holdfast/library";
import { Deadline, graceOf, type QueriesOf } from "@holdfast/library";
import { addressFlaw } from "./basics/address.ts";
import { type AnyLogger, standardErrorLog } from "./basics/logger.ts";
import { ClientLog } from "./clients/client-log.ts";
import {
  type Client,
  type ClientParts,
  type ClientStatus,
  ConnectedClient,
  openClientParts,
} from "./connect.ts";
import { checkDiscover } from "./member/open-discovering.ts";
import { WorkerNote } from "./member/worker-notes.ts";
import { NO_MEMBER_METRICS } from "./metrics/metrics-text.ts";
import type { NodeStatus } from "./observing/node-status.ts";
import { checkAhead, hasAddress, type OpenOptions } from "./open.ts";
import { type Access, accessIn, certifiedFor, withAccess } from "./settings/access.ts";
import { checkBackup } from "./settings/backup-settings.ts";
import { checkOptionsOf } from "./settings/check-options.ts";
import { checkFirstStart } from "./settings/deployed-folder.ts";
import { readOptions } from "./settings/written-options.ts";
import { DirectoryDialer } from "./sharing/directory-dialer.ts";
import { openDirectoryStandIn } from "./sharing/route.ts";
import { keepsNotes, Worker, type WorkerSettings } from "./sharing/worker.ts";
import { contexts } from "./system/contexts.ts";
import { scheduleNotes } from "./system/declared-schedules.ts";

type Settings = OpenOptions<object, object, object>;

// These two are aliases, so that a user's declaration files can spell them out without an import.
type WorkerStatus = ClientStatus & {
  /** The member in the directory, and the process that runs it. Undefined while none answers. */
  readonly host:
    | {
        readonly pid: number;
        readonly id: number;
        readonly role: NodeStatus["role"];
        readonly conditions: NonNullable<NodeStatus["conditions"]>;
      }
    | undefined;
};

type WorkerCalls = {
  /** `trouble` is that of the member in the directory, or says why this worker can't reach it. */
  status(): WorkerStatus;
  /** The member's measurements in the text format of Prometheus. They may be a second old. */
  metrics(): string;
};

/**
 * What `share` returns: a client that also has the status and the metrics of the member in its
 * directory. `ClusterWorker<typeof shop>` is a worker with that machine.
 */
export type ClusterWorker<C = NoCalls, Q = QueriesOf<C>> = WorkerCalls & Client<C, Q>;

/**
 * All workers wait while the next host replays the log since the last snapshot. With the default of
 * `open`, that takes seconds even for a small state. This doesn't make a member save a large state
 * more often, because it waits until the log is as large as the state.
 */
const SNAPSHOT_ENTRIES = 1000;

/**
 * Shares a data directory among the workers of pm2, `node:cluster` or any other process manager. It
 * takes the options of `open`, and has the calls of a client.
 *
 * Every process is a client. The one that gets the directory also runs the member, and another
 * takes over when it ends. Calls wait meanwhile. Rejects like `open` if no process can open the
 * directory, and with `HOLDFAST_CONFIG` if the running member has another ID, list, secret or TLS
 * setting. If that happens later, or the member stops in this process, `onFailure` gets the error.
 *
 * @example
 * ```ts
 * const cluster = await share({ dir: "data" });
 * cluster.schedule("report", { everyMs: 3_600_000 }, sendReport);
 * ```
 */
export async function share<
  S extends object,
  C extends object = NoCalls,
  Q extends object = NoCalls,
>(options: OpenOptions<S, C, Q, AnyLogger>): Promise<ClusterWorker<C, Q>> {
  return await contexts.detach(() => openWorker(options));
}

async function openWorker<S extends object, C extends object, Q extends object>(
  options: OpenOptions<S, C, Q, AnyLogger>,
): Promise<WorkerClient<S, C, Q>> {
  // Only `writeLog` calls the logger, and only `open` runs the machine.
  const settings = checked(readOptions(options as unknown as Settings));
  const { machine, log = standardErrorLog() } = options;
  const access = clientAccessOf(settings);
  const clientLog = new ClientLog(log);
  const shareTasks = scheduleNotes(settings.dir);
  const dialer = new DirectoryDialer(settings.dir);
  const parts = await openClientParts(
    {
      machine,
      access,
      log,
      clientLog,
      openStandIn: () => openDirectoryStandIn(worker.route.way(access)),
      findWay: () => {
        if (worker.runsOnlyMember) return undefined;
        return { ...worker.route.way(access), notePath: note?.path };
      },
      dialerOn: (transport) => dialer.on(transport),
    },
    {
      members: [],
      observe: (event) => worker.onLink(event),
      whereabouts: () => worker.whereabouts,
      awaitsNames: () => worker.hasCurrentMachine,
    },
  );
  const worker: Worker = new Worker(settings, parts.port, dialer, clientLog);
  const platform = { ...parts.platform, shareTasks };
  const note: WorkerNote | undefined = keepsNotes(settings)
    ? new WorkerNote(settings.dir, platform)
    : undefined;
  const client = new WorkerClient({ ...parts, platform }, worker, note);
  await worker.started().catch(async (error: unknown) => {
    await client.close().catch(() => {});
    throw error;
  });
  return client;
}

/** A worker may call `open` only after days, so a mistake in its options has to show before. */
function checked(settings: Settings): WorkerSettings {
  checkOptionsOf("open", settings);
  checkAhead(settings);
  checkFirstStart(settings.dir);
  if (settings.backup !== undefined) checkBackup(settings.backup, settings.dir);
  const discover = settings.discover === undefined ? undefined : checkDiscover(settings);
  const { everyEntries = SNAPSHOT_ENTRIES, ...snapshot } = settings.snapshot ?? {};
  // Without an address, `open` must still see which secret is an option and which a variable.
  const access = accessIn(settings);
  const isOwn = access.tls !== undefined || hasAddress(settings);
  return {
    ...withAbsolutePaths(isOwn ? withAccess(settings, access) : settings),
    discover,
    snapshot: { everyEntries, ...snapshot },
  };
}

/** The program may change its working directory before it takes over. */
function withAbsolutePaths(settings: Settings): Settings {
  const { dir, backup, tls, trace } = settings;
  const files = Object.entries(tls ?? {}).flatMap(([name, path]) =>
    name.endsWith("File") && typeof path === "string" ? [[name, resolve(path)]] : [],
  );
  return {
    ...settings,
    dir: resolve(dir),
    backup: backup && { ...backup, dir: resolve(backup.dir) },
    ...(tls && { tls: { ...tls, ...Object.fromEntries(files) } }),
    trace: trace && resolve(trace),
  };
}

/** A worker may dial its member on loopback, but the certificate is for the member's own name. */
function clientAccessOf(settings: WorkerSettings): Access {
  const access = accessIn(settings);
  const { discover, members, id = 1, listen } = settings;
  const name = discover ?? members?.[id] ?? listen;
  return name !== undefined && !addressFlaw(name) ? certifiedFor(name, access) : access;
}

class WorkerClient<S, C extends object, Q extends object> extends ConnectedClient<S, C, Q> {
  readonly #worker: Worker;

  constructor(parts: ClientParts<S, C, Q>, worker: Worker, note: WorkerNote | undefined) {
    const platform = {
      ...parts.platform,
      coworker: worker.coworker,
      ...(note && { onLeasesKept: note.touch }),
    };
    const onLeaseLost = (id: bigint, name: string): void =>
      worker.failures.leaseLost(id, name, platform.holder);
    const close = (waitMs: number): Promise<void> => {
      note?.close();
      const deadline = new Deadline(platform.clock, { timeoutMs: waitMs });
      return parts.close(waitMs).finally(() => worker.close(deadline.timeoutMs));
    };
    super({ ...parts, platform: { ...platform, onLeaseLost }, close });
    this.#worker = worker;
    worker.onReplaced = (error) => this.fail(error);
  }

  override status(): WorkerStatus {
    const { notice, trouble } = this.#worker;
    if (notice?.member === undefined) return { ...super.status(), trouble, host: undefined };
    const { id, role, conditions } = notice.member;
    return { ...super.status(), trouble, host: { pid: notice.pid, id, role, conditions } };
  }

  metrics(): string {
    return this.#worker.metrics ?? NO_MEMBER_METRICS;
  }

  override async close(options?: CloseOptions): Promise<void> {
    const graceMs = graceOf(options);
    this.#worker.beginClosing(graceMs === undefined ? undefined : { graceMs });
    await super.close(options);
  }
}
