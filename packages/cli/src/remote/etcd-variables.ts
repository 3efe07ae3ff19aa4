/** Finds the cluster of a server whose `ETCD_*` settings are in the environment. */

import { connect } from "node:net";
import { addressOfUrl, itemsIn, parseAddress, trimmed } from "holdfast/internal";

export const ETCD_PEER_VARIABLES = ["ETCD_INITIAL_CLUSTER", "ETCD_LISTEN_PEER_URLS"] as const;

const CONNECT_TIMEOUT_MS = 1000;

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

/**
 * The addresses for a command that was given none. Earlier releases ignore etcd's variables and
 * use `local`, so a script that relies on that must keep reaching the cluster there.
 */
export async function etcdPeersUnlessAt(local: readonly string[]): Promise<readonly string[]> {
  const peers = etcdPeers();
  if (peers.length === 0) return [];
  return (await Promise.all(local.map(isListening))).includes(true) ? [] : peers;
}

export function isListening(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...parseAddress(address), timeout: CONNECT_TIMEOUT_MS });
    const end = (answer: boolean) => (): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("connect", end(true)).once("error", end(false)).once("timeout", end(false));
  });
}
