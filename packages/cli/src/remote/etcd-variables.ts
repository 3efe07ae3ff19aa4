/** Finds the cluster of a server whose `ETCD_*` settings are in the environment. */

import { addressOfUrl, itemsIn, trimmed } from "@holdfast/node";
import { UsageError } from "../program/cli-error.ts";

export const ETCD_PEER_VARIABLES = ["ETCD_INITIAL_CLUSTER", "ETCD_LISTEN_PEER_URLS"] as const;

/**
 * The peer addresses of all first members, or else that of the server itself. The result is empty
 * if neither variable is set. Throws `UsageError` if the variable that counts has no address,
 * because the command would otherwise change some other cluster.
 */
export function etcdPeers(): readonly string[] {
  for (const name of ETCD_PEER_VARIABLES) {
    const text = Object.entries(process.env).find(([written]) => trimmed(written) === name)?.[1];
    if (text === undefined) continue;
    const isCluster = name === "ETCD_INITIAL_CLUSTER";
    const urls = isCluster ? firstUrlsIn(itemsIn(text)) : itemsIn(text);
    const addresses = urls.flatMap((url) => addressOfUrl(url) ?? []);
    if (addresses.length > 0) return addresses;
    const example = `${isCluster ? "db1=" : ""}http://10.0.0.1:2380`;
    const remedy = `write it like ${example}, unset it, or use --members`;
    throw new UsageError(`${name} has no address: ${remedy}`);
  }
  return [];
}

/** Takes the URLs from items like `name=URL`. Of several URLs for a name, the first counts. */
function firstUrlsIn(items: readonly string[]): readonly string[] {
  const urls = new Map<string, string>();
  for (const item of items) {
    const [name = "", url = ""] = item.split("=").map(trimmed);
    if (!urls.has(name)) urls.set(name || url, url);
  }
  return [...urls.values()];
}
