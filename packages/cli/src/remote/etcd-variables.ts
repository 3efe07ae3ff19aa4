/** Finds the cluster of a server whose `ETCD_*` settings are in the environment. */

import { addressOfUrl, itemsIn, trimmed } from "@holdfast/node";

export const ETCD_PEER_VARIABLES = ["ETCD_INITIAL_CLUSTER", "ETCD_LISTEN_PEER_URLS"] as const;

/** The peer addresses of all first members, or else that of the server itself. May be empty. */
export function etcdPeers(): readonly string[] {
  const [cluster = [], listened = []] = ETCD_PEER_VARIABLES.map((name) => {
    const text = Object.entries(process.env).find(([written]) => trimmed(written) === name)?.[1];
    return itemsIn(text ?? "").filter((item) => item !== "");
  });
  // Of several URLs for a name, the first counts.
  const urls = new Map<string, string>();
  for (const item of cluster) {
    const [name = "", url = ""] = item.split("=").map(trimmed);
    if (!urls.has(name)) urls.set(name || url, url);
  }
  const all = urls.size > 0 ? [...urls.values()] : listened;
  return all.flatMap((url) => addressOfUrl(url) ?? []);
}
