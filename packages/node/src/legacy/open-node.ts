/** `openNode` of release fc882c7, on top of today's. */

import type { Index } from "@holdfast/raft";
import {
  type Applied,
  type CallOptions,
  type Machine,
  OutcomeUnknownError,
  ResultLostError,
} from "@holdfast/replica";
import { standardErrorLog, writeLog } from "../basics/logger.ts";
import { NodeConfigError } from "../errors.ts";
import { openNode as openByteNode } from "../member/open-node.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import { checkOptions } from "../settings/check-options.ts";
import type * as current from "../settings/node-options.ts";
import { type BoundMachine, bindMachine, type TypedMachine } from "./define-machine.ts";
import { type NetworkReport, reportingTo } from "./network.ts";
import { checkOldCluster } from "./old-directory.ts";

/** @deprecated Use `OpenOptions`, or `NodeOptions` of `holdfast/replica`. */
export interface NodeOptions<M> extends Omit<current.NodeOptions<M>, "report" | "release"> {
  /** Only checked when a directory is converted. A new cluster gets a random id. */
  readonly clusterId?: number;
  readonly report?: (report: NetworkReport) => void;
}

/** @deprecated A node with commands `C`, results `R` and state `S`. Use `Member`. */
export interface HoldfastNode<C, R, S> extends AsyncDisposable {
  /**
   * Resolves when this node has applied the command. Rejects with `NotCommittedError`,
   * `OutcomeUnknownError` or `CommandEncodingError`.
   */
  propose(command: C, options?: CallOptions): Promise<Applied<R>>;
  /** Calls `look` with the local state, which may be old. It must not change or keep it. */
  read<T>(look: (state: S) => T): Promise<T>;
  /** Takes a snapshot, and resolves with its index once it is on disk. */
  snapshot(): Promise<Index>;
  status(): NodeStatus;
  close(): Promise<void>;
}

/** The release ignored other options, so programs may pass a whole configuration. */
const PASSED_ON =
  "id dir listen peers tls timing limits snapshot log observe onFailure trace signal";

/** @deprecated Opens a node with a machine of `defineMachine`. Use `open`. */
export function openNode<C, R, S>(
  options: NodeOptions<TypedMachine<C, R, S>>,
): Promise<HoldfastNode<C, R, S>>;
/** @deprecated Opens a node with a machine over bytes. Import it from `holdfast/replica`. */
export function openNode<R>(
  options: NodeOptions<Machine<R>>,
): Promise<HoldfastNode<Uint8Array, R, Machine<R>>>;
export async function openNode<R>(
  options: NodeOptions<TypedMachine<unknown, R, unknown> | Machine<R>>,
): Promise<HoldfastNode<never, R, unknown>> {
  const bound = bind(options.machine);
  const given = Object.entries(options).filter(([name]) => PASSED_ON.split(" ").includes(name));
  const settings = {
    ...Object.fromEntries(given),
    machine: bound.machine,
    report: reportingTo(options.report),
  } as current.NodeOptions<Machine<R>>;
  await checkClusterId(settings, options.clusterId);
  const node = await openByteNode<R>(settings);
  return {
    propose: async (command, limits) =>
      node.propose(bound.encode(command), limits).catch(inOldTerms),
    read: async (look) => look(bound.state()),
    snapshot: () => node.snapshot(),
    status: () => node.status(),
    close: () => node.close(),
    [Symbol.asyncDispose]: () => node.close(),
  };
}

function bind<R>(
  machine: TypedMachine<unknown, R, unknown> | Machine<R>,
): BoundMachine<never, R, unknown> {
  need(typeof machine?.apply === "function", "must have apply()");
  const parts = [machine.snapshot, machine.restore].filter((part) => typeof part === "function");
  if ("initial" in machine) {
    need(typeof machine.initial === "function", "initial must be a function");
    need(parts.length !== 1, "must have both snapshot() and restore(), or neither");
    return bindMachine(machine);
  }
  need(parts.length === 2, "must have snapshot() and restore()");
  return {
    // Its other members may have names that mean something today, such as `position`.
    machine: {
      apply: (command, at) => machine.apply(command, at),
      snapshot: () => machine.snapshot(() => {}),
      restore: (chunks, at) => machine.restore(chunks, at),
    },
    encode: (command) => command,
    state: () => machine,
  };
}

async function checkClusterId(
  settings: current.NodeOptions<Machine<unknown>>,
  clusterId: number | undefined,
): Promise<void> {
  if (clusterId === undefined) return;
  checkOptions(settings);
  if (!Number.isSafeInteger(clusterId) || clusterId < 0) {
    throw new NodeConfigError("clusterId", `must be a whole number, 0 or more, got ${clusterId}`);
  }
  await checkOldCluster(settings.dir, clusterId);
  const { id, log = standardErrorLog() } = settings;
  const text = "no longer needs the option clusterId: a directory knows its cluster";
  writeLog(log, "warn", { node: id, event: "deprecated" }, text);
}

/** A command whose result is lost was one of unknown outcome then. */
function inOldTerms(error: unknown): never {
  if (!(error instanceof ResultLostError)) throw error;
  throw new OutcomeUnknownError("forgotten", error.message, error);
}

function need(condition: boolean, rule: string): void {
  if (!condition) throw new NodeConfigError("machine", rule);
}
