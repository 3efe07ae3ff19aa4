/** Runs a member that finds the others by one DNS name. */

import { randomInt } from "node:crypto";
import { isIP } from "node:net";
import { Discovery, DRAWN_MIN } from "@holdfast/member";
import { addressFlaw, isHidden, onAllInterfaces, parseAddress } from "../basics/address.ts";
import { standardErrorLog, writeLog } from "../basics/logger.ts";
import { NodeConfigError } from "../errors.ts";
import { isOwnIp } from "../network/interfaces.ts";
import { lookUpReplicas } from "../network/look-up.ts";
import { certifiedFor, requireAccess, withAccess } from "../settings/access.ts";
import { need } from "../settings/check-options.ts";
import { discoverIn, numberFor } from "../settings/discover.ts";
import { systemClock } from "../system/clock.ts";
import { sleep } from "../system/timers.ts";
import { type MemberOptions, openMember } from "./open-member.ts";
import type { RunningMember } from "./running-member.ts";

interface DiscoveringOptions<S, C, Q>
  extends Omit<MemberOptions<S, C, Q>, "id" | "peers" | "listen"> {
  readonly discover: string;
  readonly id?: number | undefined;
  readonly listen?: string | undefined;
}

/** A first start waits at most this long to learn whether its drawn number is taken. */
const FIRST_ROUND_MS = 4000;

/** Like `openMember`. */
export async function openDiscovering<S extends object, C extends object, Q extends object>(
  options: DiscoveringOptions<S, C, Q>,
): Promise<RunningMember<S, C, Q>> {
  const { dir, log = standardErrorLog() } = options;
  const name = checkDiscover(options);
  need(typeof dir === "string" && dir !== "", "dir", "must name a directory", dir);
  const access = certifiedFor(name, requireAccess(options));
  const listen = listenFor(name, options.listen);
  const address = isHidden(listen) || isIP(parseAddress(listen).host) === 0 ? undefined : listen;
  const id = options.id ?? numberFor(dir);
  const discovery = new Discovery({
    name,
    address,
    listensAt: (at) => isHidden(listen) && isOwnIp(parseAddress(at).host),
    clock: systemClock(),
    random: () => randomInt(2 ** 32),
    lookUp: () => lookUpReplicas(name),
    initCommand: (at) => initCommand(name, address && at),
    report: (text) => writeLog(log, "info", { node: id, event: "discovery" }, text),
  });
  const place = { id, listen, peers: { [id]: name } };
  const member = await openMember({ ...withAccess(options, access), ...place }, discovery);
  if (!(await isNumberTaken(discovery))) return member;
  await member.close();
  return await openDiscovering({ ...options, id: numberFor(dir, id) });
}

/** Returns the option `discover` as `name:port`. Throws `NodeConfigError`. */
export function checkDiscover(options: { readonly discover?: string | undefined }): string {
  const name = discoverIn(options.discover, (problem) => new NodeConfigError("discover", problem));
  if (["members", "peers"].some((list) => Reflect.get(options, list) !== undefined)) {
    throw new NodeConfigError("discover", "replaces the list of members: leave out one of the two");
  }
  return name;
}

function listenFor(name: string, given: string | undefined): string {
  const { port } = parseAddress(name);
  if (given === undefined) return onAllInterfaces(port);
  const isAddress = typeof given === "string" && addressFlaw(given) === undefined;
  need(isAddress, "listen", "must be host:port", given);
  const rule = `must have the port of ${name}, where the other replicas call`;
  need(parseAddress(given).port === port, "listen", rule, given);
  return given;
}

/** Of two replicas that start with one number at once, at least the later one sees the other. */
async function isNumberTaken(discovery: Discovery): Promise<boolean> {
  const { number, clusterId } = discovery.who();
  if (number < DRAWN_MIN || clusterId !== 0) return false;
  await Promise.race([discovery.survey.next(), sleep(FIRST_ROUND_MS, { ref: false })]);
  return discovery.survey.answers.some((who) => who.number === number);
}

/** The command finds the replica on its machine by the variable, unless that has one address. */
function initCommand(name: string, address: string | undefined): string {
  const named = process.env["HOLDFAST_DISCOVER"] === undefined ? ` --discover ${name}` : "";
  return `holdfast init${named}${address ? ` --members ${address}` : ""}`;
}
