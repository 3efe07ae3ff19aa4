/** Finds Holdfast's variables, and tells them from misspelled ones and from those of a platform. */

import { hiddenFlaw, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";

export type Env = Readonly<Record<string, string | undefined>>;

/** A variable that looks like one for Holdfast, but isn't. */
export interface UnknownVariable {
  readonly name: string;
  readonly text: string;
  /** The variable that was probably meant. */
  readonly meant: string | undefined;
}

/** Each variable, with other words that people try for it. The first match is suggested. */
const VARIABLES: ReadonlyMap<string, RegExp> = new Map([
  ["HOLDFAST_BACKUP_RESTORE", /RESTORE/],
  ["HOLDFAST_BACKUP_KEEP", /BACKUP.*(KEEP|RET|COUNT)/],
  ["HOLDFAST_BACKUP_EVERY_MS", /BACKUP.*(EVERY|INTERVAL|PERIOD)/],
  ["HOLDFAST_BACKUP_DIR", /BACKUP/],
  ["HOLDFAST_TLS_CRL", /_CRL/],
  ["HOLDFAST_TLS_CA", /_CA(_|$)/],
  ["HOLDFAST_TLS_KEY", /(TLS|SSL).*KEY/],
  ["HOLDFAST_TLS_CERTIFICATE", /_(CE?RT|TLS|SSL)/],
  ["HOLDFAST_SECRET", /SECRET|PASSWORD|TOKEN/],
  ["HOLDFAST_DISCOVER", /DISCOVER|_DNS/],
  ["HOLDFAST_ID", /FAST_((NODE|MEMBER|REPLICA)_?)?(ID|NAME)$/],
  ["HOLDFAST_MEMBERS", /MEMBER|_(PEERS|NODES|HOSTS|ENDPOINTS|CLUSTER)$/],
  ["HOLDFAST_DIR", /FAST_(DATA|DIR|PATH|VOLUME)/],
  ["HOLDFAST_PRIORITY", /_PRIO/],
]);

/** All variables that Holdfast reads. */
export const VARIABLE_NAMES: readonly string[] = [...VARIABLES.keys()];

/** Names that begin with `HOLDFAST_TEST_` are reserved for test suites. */
const PREFIX = /^HOLDFAST[-_.](?!TEST_)/i;
const SERVICE = /_SERVICE_(HOST$|PORT(_|$))|_PORT_\d+_(TCP|UDP|SCTP)(_|$)/;

/**
 * In a file of variables, a name may follow a byte order mark, or have a space before its `=`. If
 * its lines end with a carriage return alone, the first variable swallows all the others.
 */
export function variableIn(env: Env, name: string): string | undefined {
  const names = Object.keys(env);
  const source = [name, ...names.filter((other) => trimmed(other) === name)].find(
    (one) => env[one] !== undefined,
  );
  const line = new RegExp(`\\r(?:export )?${name}=`);
  const holder = source ?? names.find((other) => line.test(env[other] ?? ""));
  if (holder === undefined) return undefined;
  const flaw = hiddenFlaw(env[holder] ?? "");
  if (flaw !== undefined) throw new NodeConfigError(trimmed(holder), flaw);
  return source && env[source];
}

/** Includes names with a mistake in the prefix, or with the `export` of a shell script. */
export function unknownVariables(env: Env): readonly UnknownVariable[] {
  return Object.entries(env).flatMap(([written, text]) => {
    const name = trimmed(written);
    if (text === undefined || VARIABLES.has(name) || isServiceVariable(name, env)) return [];
    const spelled = nearestName(name, VARIABLE_NAMES);
    if (spelled === undefined && !PREFIX.test(name)) return [];
    const meant = spelled ?? VARIABLE_NAMES.find((one) => VARIABLES.get(one)?.test(name));
    return [{ name, text, meant }];
  });
}

/**
 * Whether Kubernetes has set this variable for a service, or Docker for a link. The value tells
 * their `HOLDFAST_PORT=tcp://10.0.0.1:80` from a person's attempt to choose a port.
 */
export function isServiceVariable(name: string, env: Env): boolean {
  if (SERVICE.test(name)) return true;
  if (name.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(env[name] ?? "")) return true;
  const link = /^(.+?)_(NAME$|ENV_)/.exec(name)?.[1];
  return link !== undefined && /^\/[^/]+\/[^/]+$/.test(env[`${link}_NAME`] ?? "");
}

/** The name that is at most two typing mistakes away, apart from case and separators. */
export function nearestName(written: string, names: readonly string[]): string | undefined {
  const lettersOf = (name: string): string => name.toUpperCase().replace(/^EXPORT\s|[-_.\s]/g, "");
  const [letters, all] = [lettersOf(written), names.map(lettersOf)];
  for (const edits of [0, 1, 2]) {
    // Two edits would turn almost any short word into the end of HOLDFAST_ID or HOLDFAST_DIR.
    const at = all.findIndex(
      (one) => (edits < 2 || one.length > 11) && isWithin(edits, letters, one),
    );
    if (at >= 0) return names[at];
  }
  return undefined;
}

/** An edit adds, drops or changes a letter, or swaps two neighbors. */
function isWithin(edits: number, one: string, other: string): boolean {
  if (one === other) return true;
  if (edits === 0 || Math.abs(one.length - other.length) > edits) return false;
  let at = 0;
  while (one[at] === other[at]) at++;
  const after = (a: number, b: number): boolean =>
    isWithin(edits - 1, one.slice(at + a), other.slice(at + b));
  const isSwap = one[at] === other[at + 1] && one[at + 1] === other[at];
  return after(1, 1) || after(1, 0) || after(0, 1) || (isSwap && after(2, 2));
}
