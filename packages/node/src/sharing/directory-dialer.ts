/**
 * Reaches the member of a directory, also if a worker has no network in common with its host. The
 * socket in the directory works between containers, but passes only about 200 kB in a turn of the
 * event loop, where TCP passes megabytes. So a worker on the host's network first tries the port.
 * Other members are dialed at their ports.
 */

import type { Dialer } from "@holdfast/cluster";
import { dialHost } from "../host/host-socket.ts";
import { networkId } from "../host/network-id.ts";
import { type MemberNotice, type Notice, readMessages, writeMessage } from "../host/notices.ts";
import { ClientDialer } from "../network/client-lane.ts";
import type { Detour } from "../network/detour.ts";
import { dialWithFallback, type Ways } from "../network/fallback-line.ts";
import type { TcpNetwork } from "../network/network.ts";
import type { Transport } from "../network/transport.ts";

export class DirectoryDialer {
  readonly dir: string;
  /** The network of that member, if it runs in this process. */
  own: Pick<TcpNetwork, "dialInMemory"> | undefined;
  #member: MemberNotice | undefined;
  /** The port of this host has failed, or was slower than the directory. */
  #avoidsPort = false;

  constructor(dir: string) {
    this.dir = dir;
  }

  /** Undefined while the directory has no member, as between any two hosts. */
  set member(member: MemberNotice | undefined) {
    this.#member = member;
    if (member === undefined) this.#avoidsPort = false;
  }

  /** With `isBackground`, the connections don't keep the process alive. */
  on(transport: Transport, isBackground = false): Dialer {
    const detourTo = (address: string): Detour | undefined => {
      const member = this.#memberAt(address);
      return member && throughDirectory(this.dir, member.address);
    };
    const sockets = new ClientDialer(transport, { isBackground, detourTo });
    const ports = new ClientDialer(transport, { isBackground, detourTo: () => undefined });
    return {
      dial: (address, events) => {
        const member = this.#memberAt(address);
        // With TLS, the member judges every worker by its certificate, which takes a handshake.
        const own = member?.hasTls === false ? this.own : undefined;
        const inMemory = own?.dialInMemory?.(events);
        if (inMemory !== undefined) return inMemory;
        if (member === undefined || !this.#triesPort(member)) return sockets.dial(address, events);
        const ways: Ways = {
          preferred: (listener) => ports.dial(member.address, listener),
          fallback: (listener) => sockets.dial(address, listener),
          onFallback: () => {
            this.#avoidsPort = true;
          },
        };
        return dialWithFallback(ways, events);
      },
    };
  }

  #triesPort({ network }: MemberNotice): boolean {
    return !this.#avoidsPort && network !== undefined && network === networkId();
  }

  /** A client that moves to the leader dials the address in the list of members. */
  #memberAt(address: string): MemberNotice | undefined {
    const member = this.#member;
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
