/**
 * Reaches the member of a directory through that directory, so a worker needs no network in common
 * with its host. Other members are dialed at their ports, and so is a host of release 0.8.
 */

import type { Dialer } from "@holdfast/cluster/internal";
import { dialHost } from "../host/host-socket.ts";
import { type MemberNotice, type Notice, readMessages, writeMessage } from "../host/notices.ts";
import { ClientDialer } from "../network/client-lane.ts";
import type { Detour } from "../network/detour.ts";
import type { TcpNetwork } from "../network/network.ts";
import type { Transport } from "../network/transport.ts";

export class DirectoryDialer {
  readonly dir: string;
  /** Undefined while the directory has no member. */
  member: MemberNotice | undefined;
  /** The network of that member, if it runs in this process. */
  own: Pick<TcpNetwork, "dialInMemory"> | undefined;

  constructor(dir: string) {
    this.dir = dir;
  }

  /** With `isBackground`, the connections don't keep the process alive. */
  on(transport: Transport, isBackground = false): Dialer {
    const detourTo = (address: string): Detour | undefined => {
      const member = this.#memberAt(address);
      return member && throughDirectory(this.dir, member.address);
    };
    const sockets = new ClientDialer(transport, { isBackground, detourTo });
    return {
      dial: (address, events) => {
        // With TLS, the member judges every worker by its certificate, which takes a handshake.
        const own = this.#memberAt(address)?.hasTls === false ? this.own : undefined;
        return own?.dialInMemory?.(events) ?? sockets.dial(address, events);
      },
    };
  }

  /** A client that moves to the leader dials the address in the list of members. */
  #memberAt(address: string): MemberNotice | undefined {
    const { member } = this;
    return address === member?.address || address === member?.list?.[member.id]
      ? member
      : undefined;
  }
}

/** The way to the member in `dir`, as long as its notices have this address. */
export function throughDirectory(dir: string, address: string): Detour {
  return async (signal) => {
    const socket = await dialHost(dir).catch(() => undefined);
    if (socket === undefined) return undefined;
    const giveUp = (): void => void socket.destroy();
    signal.addEventListener("abort", giveUp);
    if (signal.aborted) giveUp();
    const isPassedOn = await new Promise<boolean>((resolve) => {
      const stop = readMessages<Notice>(socket, (notice) => {
        stop();
        resolve(notice.isPassedOn === true);
      });
      socket.unref().once("close", () => resolve(false));
      writeMessage(socket, { dial: address });
    });
    signal.removeEventListener("abort", giveUp);
    if (isPassedOn) return socket.ref();
    giveUp();
    return undefined;
  };
}
