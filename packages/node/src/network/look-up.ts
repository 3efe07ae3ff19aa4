/**
 * Looks up the name that has an address for each replica. Unlike `Resolver`, it never answers with
 * the last addresses: those may belong to other deployments by now.
 */

import { ADDRCONFIG } from "node:dns";
import { formatAddress, parseAddress } from "../basics/address.ts";
import { clearTimeout, setTimeout } from "../system/timers.ts";
import {
  lookupFault,
  NO_SUCH_NAME,
  type SystemLookup,
  systemLookup,
  unanswered,
} from "./resolver.ts";

/** Time for a resolver to try several servers. */
const LOOKUP_MS_MAX = 15_000;
/** Leaves out the addresses of a family that this machine lacks, where no replica answers. */
const HINTS = process.platform === "win32" ? 0 : ADDRCONFIG;

/** A lookup can't be canceled, so callers share one instead of filling libuv's thread pool. */
const running = new Map<string, Promise<readonly string[]>>();

/**
 * Resolves with the addresses of `name:port` as `ip:port`, and with none if the name doesn't
 * exist. Rejects if DNS fails.
 */
export function lookUpReplicas(name: string): Promise<readonly string[]> {
  const lookup = running.get(name) ?? lookUp(name).finally(() => running.delete(name));
  running.set(name, lookup);
  return new Promise((resolve, reject) => {
    const giveUp = (): void => reject(new Error(unanswered(parseAddress(name).host)));
    const limit = setTimeout(giveUp, LOOKUP_MS_MAX).unref();
    void lookup.then(resolve, reject).finally(() => clearTimeout(limit));
  });
}

function lookUp(name: string): Promise<readonly string[]> {
  const { host, port } = parseAddress(name);
  return new Promise((resolve, reject) => {
    const done: Parameters<SystemLookup>[1] = (cause, found) => {
      if (cause === null) resolve(found.map((one) => formatAddress({ host: one.address, port })));
      else if (cause.code === NO_SUCH_NAME) resolve([]);
      else reject(new Error(lookupFault(host, cause), { cause }));
    };
    systemLookup(host, done, HINTS);
  });
}
