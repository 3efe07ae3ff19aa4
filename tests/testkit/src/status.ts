/** Asks servers for their `/status`, and finds their leader. */

import { httpCall } from "./http.ts";

/** The fields of `StatusPage` that tests of processes read. This package can't import it. */
export interface ServerStatus {
  readonly id: number;
  readonly clusterId: unknown;
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly log: { readonly first: number };
  readonly snapshot: { readonly index: number } | null;
  readonly members: readonly { readonly id: number; readonly part: string }[];
  readonly trouble?: string;
}

/** Undefined if the server doesn't respond. */
export async function statusAt(url: string, timeoutMs?: number): Promise<ServerStatus | undefined> {
  const response = await httpCall(`${url}/status`, undefined, timeoutMs).catch(() => undefined);
  return response?.status === 200 ? (JSON.parse(response.text) as ServerStatus) : undefined;
}

/** The id of the leader. If two servers claim to lead, the one with the higher term counts. */
export async function leaderAmong(
  urls: readonly string[],
  timeoutMs?: number,
): Promise<number | undefined> {
  const pages = await Promise.all(urls.map((url) => statusAt(url, timeoutMs)));
  const leaders = pages.flatMap((page) => (page?.role === "leader" ? [page] : []));
  return leaders.sort((a, b) => b.term - a.term)[0]?.id;
}
