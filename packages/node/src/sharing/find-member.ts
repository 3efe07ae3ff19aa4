/** Asks a data directory where its member listens, for the command line. */

import { dialHost } from "../host/host-socket.ts";
import { type MemberNotice, type Notice, readMessages, writeMessage } from "../host/notices.ts";
import { DETOURS } from "../network/detour.ts";
import { clearTimeout, setTimeout } from "../system/timers.ts";
import { throughDirectory } from "./directory-dialer.ts";
import { HostWatch } from "./host-watch.ts";

/**
 * Waits up to `timeoutMs` for a member that is starting. Resolves with undefined if none answers.
 * Never takes the directory's lock, and rejects if this user may not read the directory.
 */
export async function findMember(
  dir: string,
  timeoutMs: number,
): Promise<MemberNotice | undefined> {
  const socket = await dialHost(dir);
  if (socket === undefined) return undefined;
  let found: MemberNotice | undefined;
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  readMessages<Notice>(socket, ({ member }) => {
    found = member;
    if (member !== undefined) socket.destroy();
  });
  writeMessage(socket, {});
  await new Promise((resolve) => socket.once("close", resolve));
  clearTimeout(timer);
  return found;
}

/** From now on, the calls of this process to `address` go through `dir`, if its member is there. */
export function reachThrough(dir: string, address: string): void {
  DETOURS.set(address, throughDirectory(dir, address));
}

/**
 * Calls `onMove` whenever a later host runs this cluster's member at another address. That goes on
 * until `close`, and doesn't keep the process alive.
 */
export function followMember(
  dir: string,
  { address: first, clusterId }: Pick<MemberNotice, "address" | "clusterId">,
  onMove: (address: string) => void,
): Pick<HostWatch, "close"> {
  let address = first;
  const onNotice = (notice: Notice | undefined): void => {
    if (notice?.member?.clusterId !== clusterId || notice.member.address === address) return;
    DETOURS.delete(address);
    ({ address } = notice.member);
    reachThrough(dir, address);
    onMove(address);
  };
  return new HostWatch(dir, { hello: () => ({}), onNotice });
}
