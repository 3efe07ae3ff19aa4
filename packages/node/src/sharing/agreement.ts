/** Any worker may run the member next, so all must describe the same member in their options. */

import { DRAWN_MIN } from "@holdfast/member";
import { shown } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import { type MemberNotice, secretsOf } from "../host/notices.ts";
import { lookUpReplicas } from "../network/look-up.ts";
import { hasAddress, type OpenOptions } from "../open.ts";
import { identityIn } from "../settings/directory-identity.ts";

type Settings = Pick<
  OpenOptions<never, never, never>,
  "dir" | "id" | "members" | "discover" | "listen" | "secret" | "tls"
>;
type Difference = readonly [field: string, here: string, there: string];

export interface OtherMembers {
  readonly clusterId: number;
  readonly addresses: readonly string[];
  /** With discovery, finds the address of each replica. */
  readonly lookUp: (() => Promise<readonly string[]>) | undefined;
}

/** The error if these options describe another member than the one in the process `pid`. */
export function disagreement(own: Settings, member: MemberNotice, pid: number): Error | undefined {
  const difference = inId(own, member) ?? inList(own, member) ?? inTls(own, member);
  if (difference === undefined) return otherSecret(own, member, pid);
  const [field, here, there] = difference;
  return new NodeConfigError(
    field,
    `is ${here} here, but ${there} in process ${pid}, which runs the member in ${shown(own.dir)}: ` +
      "give all workers the same settings, and stop them all before you change those",
  );
}

/**
 * With discovery, `fromEnv` draws a number in each worker while the directory is empty. The first
 * host writes its number to the directory, and later hosts must leave out theirs.
 */
export function idToOpenWith(own: Settings): number | undefined {
  return isDrawn(own) && identityIn(own.dir) !== undefined ? undefined : own.id;
}

/**
 * The cluster that the directory belongs to, and where the options say that its other members are.
 * Undefined if there are no others, or if nothing proves which cluster they must be of.
 */
export function othersOf(own: Settings): OtherMembers | undefined {
  const { id = 1, members = {}, discover } = own;
  const listed = Object.entries(members).flatMap(([one, at]) => (Number(one) === id ? [] : at));
  const lookUp = discover === undefined ? undefined : () => lookUpReplicas(discover);
  const addresses = discover === undefined ? listed : [discover];
  try {
    const clusterId = identityIn(own.dir)?.founding?.clusterId;
    return clusterId && addresses.length > 0 ? { addresses, clusterId, lookUp } : undefined;
  } catch {
    // Whoever opens the directory next reports what is wrong with its identity.
    return undefined;
  }
}

function isDrawn({ discover, id = DRAWN_MIN }: Settings): boolean {
  return discover !== undefined && id >= DRAWN_MIN;
}

function inId(own: Settings, member: MemberNotice): Difference | undefined {
  const { id = 1 } = own;
  return isDrawn(own) || id === member.id ? undefined : ["id", String(id), String(member.id)];
}

function inList(own: Settings, { id, list, namedAddress }: MemberNotice): Difference | undefined {
  const name = list === undefined ? namedAddress : undefined;
  if (own.discover !== name) return ["discover", own.discover ?? "not set", name ?? "not set"];
  if (list === undefined) return undefined;
  if (own.members === undefined && Object.keys(list).length === 1) return undefined;
  const here = own.members ? textOf({ [id]: own.listen, ...own.members }) : "not set";
  if (here === textOf(list)) return undefined;
  return ["members", here, namedAddress.endsWith(":0") ? "not set" : textOf(list)];
}

function inTls({ tls }: Settings, { hasTls }: MemberNotice): Difference | undefined {
  if ((tls !== undefined) === hasTls) return undefined;
  return hasTls ? ["tls", "not set", "set"] : ["tls", "set", "not set"];
}

/** Lists may differ, as in a rotation, if each accepts the entry with which the other dials. */
function otherSecret(own: Settings, member: MemberNotice, pid: number): Error | undefined {
  const [here, there] = [[own.secret ?? []].flat(), secretsOf(member)];
  const fits = here.includes(there[0] ?? "") && there.includes(here[0] ?? "");
  // A member without a fixed address draws its secret, and has no peers that must know it.
  const isAlone = !hasAddress(own) || member.namedAddress.endsWith(":0");
  if (fits || isAlone || member.hasTls) return undefined;
  const steps = "none,SECRET, then SECRET,none, then SECRET; or OLD,NEW, then NEW,OLD, then NEW";
  return new NodeConfigError(
    "HOLDFAST_SECRET",
    `doesn't fit the secret of process ${pid}, which runs the member in ${shown(own.dir)}: ` +
      `give all workers the same one, or change it in rounds (${steps})`,
  );
}

function textOf(list: object): string {
  return Object.entries(list)
    .map(([id, address]) => `${id}=${address}`)
    .join(",");
}
