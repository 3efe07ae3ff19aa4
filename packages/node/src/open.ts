/** `open`: a member of a cluster, with the application's state machine and the store. */

import { resolve } from "node:path";
import type { Machine, NoCalls } from "@holdfast/library";
import type { BackupOptions, MemberSettings } from "@holdfast/member";
import { onAllInterfaces } from "./basics/address.ts";
import { type AnyLogger, type Logger, standardErrorLog, writeLog } from "./basics/logger.ts";
import { shown } from "./basics/written.ts";
import { NodeConfigError, nodeConfigError } from "./errors.ts";
import { announce, rejectNamingWorkers } from "./member/announce.ts";
import type { ClusterMembers } from "./member/members.ts";
import { openDiscovering } from "./member/open-discovering.ts";
import { openMember } from "./member/open-member.ts";
import type { Member } from "./member/running-member.ts";
import { accessOrDrawn, requireAccess, withAccess } from "./settings/access.ts";
import { checkOptionsOf, checkSettings, optionsFor } from "./settings/check-options.ts";
import { hasData, identityIn } from "./settings/directory-identity.ts";
import { DEFAULT_DIR } from "./settings/from-env.ts";
import type { NodeOptions } from "./settings/node-options.ts";
import { readOptions } from "./settings/written-options.ts";
import { setTimeout } from "./system/timers.ts";

/** The options of {@link open}. Only `dir` is needed. */
export interface OpenOptions<S, C, Q, Log = Logger>
  extends Pick<
      NodeOptions<unknown>,
      "dir" | "secret" | "tls" | "timing" | "limits" | "snapshot" | "onFailure" | "trace"
    >,
    MemberSettings {
  /**
   * The number of this member, from 1 to 4095. Default 1, if it is the only one in `members`. With
   * `discover`, the default is the number in its directory, and an empty one draws a number.
   */
  readonly id?: number | undefined;
  /**
   * The address of each member as `host:port`, by its number. Later the cluster knows its members,
   * and this only helps to find them. Default: this is the only member.
   */
  readonly members?: Readonly<Record<number, string>> | undefined;
  /**
   * `name:port`, in place of `members`: a DNS name that has an address for each replica. The
   * replicas with the numbers 1 to 3 found a cluster by themselves; others need `holdfast init`.
   */
  readonly discover?: string | undefined;
  /**
   * `host:port` to listen on. Default: the address of this member; if that has a name instead of an
   * IP address, and with `discover`, its port on all interfaces.
   */
  readonly listen?: string | undefined;
  /** The state machine, from `machine`. Default: none, for a program that needs only the rest. */
  readonly machine?: Machine<S, C, Q> | undefined;
  /** This member writes backups by itself, verifies them and removes old ones. Default: none. */
  readonly backup?: BackupOptions | undefined;
  /** Default: warnings and errors go to standard error. */
  readonly log?: Log | undefined;
}

/** What `open` can't see in its options. */
export interface Opener {
  readonly isWorker: boolean;
}

const ALONE = "127.0.0.1:0";

/**
 * Opens a member of a cluster. With `dir` alone, it is a cluster of one, and ready at once.
 *
 * Members with addresses need a secret or `tls`. Without an address, only processes that can use
 * the directory get in.
 *
 * Start all members with empty directories, in any order. `open` resolves when this one is running;
 * calls wait for the others. The first start of one or two members with addresses takes up to 5 s,
 * in case they are members of a cluster and have lost their disks. Rejects like `openNode`, and
 * leaves nothing open then.
 *
 * @example
 * ```ts
 * const cluster = await open({ ...fromEnv(), machine: counter });
 * console.log(await cluster.do.add(1));
 * ```
 */
export async function open<
  S extends object,
  C extends object = NoCalls,
  Q extends object = NoCalls,
>(options: OpenOptions<S, C, Q, AnyLogger>): Promise<Member<C, Q>> {
  // Only `writeLog` calls the logger, and that takes every kind.
  const settings = readOptions(options as OpenOptions<S, C, Q>);
  checkOptionsOf("open", settings);
  return await openAs({ isWorker: false }, settings).catch(rejectNamingWorkers);
}

/** Like `open`, for options that have passed `readOptions` and `checkOptionsOf`. */
export async function openAs<S extends object, C extends object, Q extends object>(
  { isWorker }: Opener,
  settings: OpenOptions<S, C, Q>,
): Promise<Member<C, Q>> {
  const { discover } = settings;
  const wasEmpty = !hasData(String(settings.dir));
  const all = { ...settings, isWorker };
  const member = await (discover === undefined
    ? openListed(all, wasEmpty)
    : openDiscovering({ ...all, discover }));
  return announce(member);
}

/** Opens a member that has a list of the others, or is alone. */
async function openListed<S extends object, C extends object, Q extends object>(
  settings: OpenOptions<S, C, Q> & Pick<Opener, "isWorker">,
  wasEmpty: boolean,
): Promise<Member<C, Q>> {
  const { id = 1, members, discover: _, listen, ...others } = settings;
  checkMembers(settings);
  const address = members?.[id] ?? listen ?? ALONE;
  const peers = { ...members, [id]: address };
  const isFounding = members === undefined && wasEmpty;
  const member = await openMember({
    ...(hasAddress(settings) ? others : withAccess(others, accessOrDrawn(others))),
    id,
    peers,
    listen: listen ?? listenAt(address),
  }).catch((error: unknown) => {
    throw inOpenTerms(error, listen === undefined ? `members.${id}` : "listen");
  });
  const { founding } = identityIn(member.status().dir) ?? {};
  const isRestored = founding?.origin !== undefined;
  if (isFounding && founding !== undefined && !isRestored) reportFounding(settings);
  whenListIsCurrent(member, id, () => {
    // A restored member adds the others in its list when they start. One that began empty, and is
    // now alone despite its list, has restored a backup meanwhile.
    if ((isRestored || wasEmpty) && member.members.list().length <= 1) return;
    warnAboutOthers(member.members, id, settings);
  });
  return member;
}

/** Throws the `NodeConfigError` that `open` would throw for these values, and opens nothing. */
export function checkAhead(settings: OpenOptions<object, object, object>): void {
  // With discovery, the number and the address are known only once the directory is open.
  const own: Partial<typeof settings> = settings.discover === undefined ? settings : {};
  checkMembers(own);
  const { id = 1, members, listen } = own;
  const peers = { ...members, [id]: members?.[id] ?? listen ?? ALONE };
  try {
    checkSettings(
      optionsFor("openNode", {
        ...settings,
        id,
        peers,
        listen: listen ?? ALONE,
        machine: undefined,
      }),
    );
  } catch (error) {
    throw inOpenTerms(error, "listen");
  }
  if (hasAddress(settings)) requireAccess(settings);
}

/** A member without an address is found through its directory, which also tells its secret. */
export function hasAddress(
  options: Pick<OpenOptions<never, never, never>, "members" | "discover" | "listen">,
): boolean {
  return [options.members, options.discover, options.listen].some((one) => one !== undefined);
}

/** Throws `NodeConfigError` unless the options say which member this is, and where. */
function checkMembers(
  options: Pick<OpenOptions<never, never, never>, "id" | "members" | "listen">,
): void {
  const { id = 1, members, listen } = options;
  if (members === undefined) {
    if (Number(id) === 1) return;
    throw new NodeConfigError("members", `is missing: member ${id} needs the address of another`);
  }
  if (typeof members !== "object" || members === null || Array.isArray(members)) {
    const rule = 'must have an address for each number, like { 1: "10.0.0.1:7101" }';
    throw new NodeConfigError("members", rule);
  }
  const ids = Object.keys(members);
  if (options.id === undefined && ids.length > 1) {
    // Without it, each of them would take itself for the first one.
    throw new NodeConfigError("id", `is missing: say which of ${ids.join(", ")} this member is`);
  }
  if (members[id] === undefined && listen === undefined) {
    throw new NodeConfigError(`members.${id}`, "is missing: it is where this member is reached");
  }
}

/**
 * A name may resolve to an address that others can't reach, or to none yet, as in containers that
 * are just starting.
 */
function listenAt(address: string): string {
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(address) ?? [];
  const isName = /[a-z]/i.test(host) && !host.startsWith("[") && host !== "localhost";
  return isName ? onAllInterfaces(port) : address;
}

/** Names the option of `open` that the error is about. `listened` is where `listen` comes from. */
function inOpenTerms(error: unknown, listened: string): unknown {
  return nodeConfigError(error, (field) =>
    field === "listen" ? listened : field.replace(/^peers/, "members"),
  );
}

/**
 * `dir` alone asks for a cluster of one. An `id` without a list is what `fromEnv` returns when the
 * variables are missing, which may be a mistake, so that gets a warning.
 */
function reportFounding({
  id,
  dir,
  log = standardErrorLog(),
}: Pick<OpenOptions<never, never, never>, "id" | "dir" | "log">): void {
  const founded = `has founded a cluster of one in ${shown(resolve(dir))}`;
  const fields = { node: 1, event: "founded-alone" };
  if (id === undefined) {
    writeLog(log, "info", fields, `${founded}, as it has no list of members`);
    return;
  }
  const isMoved = resolve(dir) !== resolve(DEFAULT_DIR) && hasData(DEFAULT_DIR);
  const other = isMoved ? `; it doesn't use the data in ./${DEFAULT_DIR}` : "";
  const why = "as no list of members is set (HOLDFAST_MEMBERS)";
  writeLog(log, "warn", fields, `${founded}, ${why}${other}`);
}

/** A member that is still joining, or was down during a change, has an old list of members. */
function whenListIsCurrent(
  member: Pick<Member, "members" | "status">,
  id: number,
  then: () => void,
): void {
  const { state, trouble } = member.status();
  const ids = member.members.list().map((one) => one.id);
  if (state !== "running") return;
  if (trouble === undefined || (ids.length === 1 && ids[0] === id)) then();
  else setTimeout(() => whenListIsCurrent(member, id, then), 1000).unref();
}

/** The cluster knows its members. Who edits the option may think that this changes them. */
function warnAboutOthers(
  cluster: ClusterMembers,
  id: number,
  {
    members = {},
    log = standardErrorLog(),
  }: Pick<OpenOptions<never, never, never>, "members" | "log">,
): void {
  const known = cluster.list().map((one) => one.id);
  for (const [other, address] of Object.entries(members)) {
    if (known.includes(Number(other))) continue;
    const remedy = `to add it, run \`holdfast member add ${other} ${address}\`, or call members.add(${other}, "${address}") on a running member`;
    const text = `ignores ${other} in its list of members, as the cluster has no such member: ${remedy}`;
    writeLog(log, "warn", { node: id, event: "not-a-member" }, text);
  }
}
