/** Checks options by their table before anything is opened. All checks throw `NodeConfigError`. */

import { checkNames, isRecord, shown } from "@holdfast/library";
import type { NumberOption } from "@holdfast/member";
import { ConfigError, makeConfig, membersOf, type NodeId, type RaftConfig } from "@holdfast/raft";
import { isNumber, isSameAddress, messageOf, NUMBER_RULE } from "@holdfast/replica";
import { parseAddress } from "../basics/address.ts";
import { HAS_KEY, hasKey } from "../basics/key-text.ts";
import { isLogger } from "../basics/logger.ts";
import { NodeConfigError, nodeConfigError } from "../errors.ts";
import type { InternalTlsOptions, PemFiles, TlsOptions } from "../tls/credentials.ts";
import { protocolFault, type TlsRules } from "../tls/rules.ts";
import { type NodeOptions, OPTIONS, type Taker } from "./node-options.ts";

type TlsName = keyof TlsOptions;

const TLS_FILES = ["certificateFile", "keyFile", "caFile", "crlFile"] as const;
const TLS_CLIENT_FILES = ["clientCertificateFile", "clientKeyFile"] as const;
const TLS_LISTS = ["allowedCommonNames", "allowedHosts", "cipherSuites"] as const;
const TLS_VERSIONS = ["minVersion", "maxVersion"] as const;

/** The values of these options are the program's own objects, whose fields are never quoted. */
const UNSEARCHED: readonly string[] = ["machine", "log"];
/** An option, one of its fields, and an item of that field. */
const SEARCH_DEPTH = 3;

/** The properties of a machine that are checked. */
type AnyMachine = Readonly<Partial<Record<"apply" | "snapshot" | "restore", unknown>>>;

/** Checks the names of the options, and the values of those that are numbers or callbacks. */
export function checkOptionsOf(taker: Taker, options: object): void {
  checkObject(options, namesOf(taker));
  for (const [name, given] of Object.entries(options)) {
    const { fields, ...option } = OPTIONS[name] ?? {};
    checkNumber(name, given, option);
    if (fields === undefined || given === undefined) continue;
    checkObject(given, Object.keys(fields), name);
    for (const [field, one] of Object.entries(fields)) {
      checkNumber(`${name}.${field}`, given[field], one);
    }
  }
  for (const name of ["observe", "report", "onFailure"]) {
    const given: unknown = Reflect.get(options, name);
    need(given === undefined || typeof given === "function", name, "must be a function", given);
  }
}

/** Those of the options that `taker` takes. */
export function optionsFor<T extends object>(taker: Taker, options: T): T {
  const names = namesOf(taker);
  return Object.fromEntries(Object.entries(options).filter(([name]) => names.includes(name))) as T;
}

/**
 * `given` must be an object with no other fields than `names`, and no private key in any of them.
 * `path` is the option that it is.
 */
export function checkObject(given: object, names: readonly string[], path?: string): void {
  const isObject = typeof given === "object" && given !== null && !ArrayBuffer.isView(given);
  need(isObject, path ?? "options", "must be an object", given);
  const pathOf = (name: string): string => (path === undefined ? name : `${path}.${name}`);
  try {
    checkNames({ ...given }, names);
  } catch (error) {
    throw nodeConfigError(error, pathOf);
  }
  for (const [name, value] of Object.entries(given)) {
    refuseKeys(pathOf(name), value, UNSEARCHED.includes(name) ? 0 : SEARCH_DEPTH);
  }
}

/** Checks all options of a node, and converts them to the core's configuration. */
export function checkOptions(options: NodeOptions<AnyMachine>): RaftConfig {
  const config = checkSettings(options);
  checkMachine(options.machine);
  return config;
}

/** Like `checkOptions`, without the machine. */
export function checkSettings(options: NodeOptions<unknown>): RaftConfig {
  checkOptionsOf("openNode", options);
  const { id, dir, listen, trace } = options;
  need(isNumber(id), "id", NUMBER_RULE, id);
  need(typeof dir === "string" && dir !== "", "dir", "must name a directory", dir);
  checkAddress("listen", listen);
  const isTraceOk = trace === undefined || (typeof trace === "string" && trace !== "");
  need(isTraceOk, "trace", "must name a file", trace);
  if (options.tls !== undefined) checkTls(options.tls);
  checkLog(options.log);
  const members = membersOf(checkPeers(options));
  try {
    return makeConfig({ id, members, ...numbersFor("core", options) });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const group = (["timing", "limits"] as const).find(
      (one) => error.field in (options[one] ?? {}),
    );
    throw nodeConfigError(error, (field) => (group === undefined ? field : `${group}.${field}`));
  }
}

/** The numbers that the options set in the core or in the replica, by their names there. */
export function numbersFor(part: "core" | "replica", options: object): Record<string, number> {
  const numbers: Record<string, number> = {};
  for (const [group, { fields = {} }] of Object.entries(OPTIONS)) {
    for (const [name, { replica, core = name }] of Object.entries(fields)) {
      const value: number | undefined = Reflect.get(options, group)?.[name];
      const isForPart = (replica === undefined) === (part === "core");
      if (isForPart && value !== undefined) numbers[replica ?? core] = value;
    }
  }
  return numbers;
}

function refuseKeys(path: string, value: unknown, depth: number): void {
  const text = ArrayBuffer.isView(value)
    ? Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("latin1")
    : value;
  if (typeof text === "string" && hasKey(text)) throw new NodeConfigError(path, HAS_KEY);
  if (depth === 0 || !(isRecord(value) || Array.isArray(value))) return;
  for (const [name, item] of Object.entries(value)) refuseKeys(`${path}.${name}`, item, depth - 1);
}

function namesOf(taker: Taker): readonly string[] {
  return Object.keys(OPTIONS).filter((name) => OPTIONS[name]?.of.includes(taker));
}

function checkNumber(path: string, value: number | undefined, { min, rule }: NumberOption): void {
  if (value === undefined) return;
  if (rule !== undefined) need(rule.allows(value), path, `must be ${rule.text}`, value);
  const isInRange = min === undefined || (Number.isSafeInteger(value) && value >= min);
  need(isInRange, path, `must be a whole number, ${min} or more`, value);
}

function checkPeers({ id, peers }: NodeOptions<unknown>): readonly NodeId[] {
  need(typeof peers === "object" && peers !== null, "peers", "must map ids to addresses", peers);
  const addresses: string[] = [];
  const ids: NodeId[] = [];
  for (const [key, address] of Object.entries(peers)) {
    const peer = Number(key);
    need(isNumber(peer), "peers", `each id ${NUMBER_RULE}`, key);
    checkAddress(`peers.${key}`, address);
    const isFree = !addresses.some((other) => isSameAddress(other, address));
    need(isFree, `peers.${key}`, "must not be another member's address", address);
    addresses.push(address);
    ids.push(peer);
  }
  need(ids.includes(id), "peers", "must include this member, id", id);
  return ids.sort((a, b) => a - b);
}

function checkAddress(field: string, address: string): void {
  need(typeof address === "string", field, "must be host:port", address);
  try {
    parseAddress(address);
  } catch (error) {
    const failure = new NodeConfigError(field, messageOf(error), { cause: error });
    throw failure;
  }
}

export function checkTls(tls: InternalTlsOptions): void {
  // The text may be a secret, so it isn't shown.
  if (typeof tls === "string") throw new NodeConfigError("tls", "must be an object, got text");
  const { sharedName, ...given } = tls ?? {};
  const names = [...TLS_FILES, ...TLS_CLIENT_FILES, ...TLS_LISTS, ...TLS_VERSIONS];
  checkObject(sharedName === undefined ? tls : given, names, "tls");
  const hasPair = TLS_CLIENT_FILES.some((name) => tls[name] !== undefined);
  checkTlsValues(tls, "tls", ["caFile", ...(hasPair ? TLS_CLIENT_FILES : [])]);
}

/** For a port for clients, which needs a CA only to restrict them. */
export function checkClientTls(tls: PemFiles & TlsRules): void {
  checkObject(tls, [...TLS_FILES, ...TLS_LISTS, ...TLS_VERSIONS], "clientTls");
  const isRestricted = (tls.crlFile ?? tls.allowedCommonNames ?? tls.allowedHosts) !== undefined;
  checkTlsValues(tls, "clientTls", isRestricted ? ["caFile"] : []);
}

function checkTlsValues(
  tls: PemFiles & TlsRules,
  path: string,
  alsoNeeded: readonly TlsName[],
): void {
  const needed: readonly TlsName[] = ["certificateFile", "keyFile", ...alsoNeeded];
  const check = (names: readonly TlsName[], rule: string, isFine: (value: unknown) => boolean) => {
    for (const name of names) {
      const value = tls[name];
      if (value === undefined && !needed.includes(name)) continue;
      need(isFine(value), `${path}.${name}`, rule, value);
    }
  };
  check([...TLS_FILES, ...TLS_CLIENT_FILES], "must name a file", isText);
  check(TLS_LISTS, "must be a list of at least one name", isList);
  check(
    TLS_VERSIONS,
    "must be TLSv1.2 or TLSv1.3",
    (one) => one === "TLSv1.2" || one === "TLSv1.3",
  );
  const fault = protocolFault(tls);
  if (fault !== undefined) throw new NodeConfigError(`${path}.${fault[0]}`, fault[1]);
}

function isList(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0 && value.every(isText);
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}

export function checkLog(log: unknown): void {
  if (log === undefined) return;
  need(isLogger(log), "log", "must have debug(), info(), warn() and error()", log);
}

function checkMachine(machine: AnyMachine): void {
  const isObject = typeof machine === "object" && machine !== null;
  for (const method of ["apply", "snapshot", "restore"] as const) {
    const isThere = isObject && typeof machine[method] === "function";
    need(isThere, "machine", `must have ${method}()`, machine);
  }
}

/**
 * `rule` completes a sentence about the option `field`. Of an object, the message has only the
 * type, because a buffer or a list may hold a private key.
 */
export function need(condition: boolean, field: string, rule: string, value: unknown): void {
  if (condition) return;
  refuseKeys(field, value, 0);
  throw new NodeConfigError(field, `${rule}, got ${shown(value)}`);
}
