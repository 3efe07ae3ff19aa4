/**
 * Reaches the member of a directory, also if a worker has no network in common with its host. The
 * socket in the directory works between containers, but passes only about 200 kB in a turn of the
 * event loop, where TCP passes megabytes. So a worker on the host's network first tries the port.
 * Other members are dialed at their ports. All ports get the secret that the directory has told.
 */

import type { Dialer } from "@holdfast/library";
import { dialHost } from "../host/host-socket.ts";
import { networkId } from "../host/network-id.ts";
import {
  type MemberNotice,
  type Notice,
  readMessages,
  secretsOf,
  writeMessage,
} from "../host/notices.ts";
import { ClientDialer } from "../network/client-lane.ts";
import type { Detour } from "../network/detour.ts";
import { dialWithFallback, type Ways } from "../network/fallback-line.ts";
import type { TcpNetwork } from "../network/network.ts";
import { transportOfSecrets } from "../network/secret-transport.ts";
import type { Transport } from "../network/transport.ts";

export class DirectoryDialer {
  readonly dir: string;
  /** The network of that member, if it runs in this process. */
  own: Pick<TcpNetwork, "dialInMemory"> | undefined;
  #member: MemberNotice | undefined;
  /** The port of this host has failed, or was slower than the directory. */
  #avoidsPort = false;
  /** What the last host has told. The other members still take it while there is no host. */
  #told: { readonly secrets: readonly string[]; readonly transport: Transport } | undefined;

  /** `secrets` are those that the directory has told so far. */
  constructor(dir: string, secrets?: readonly string[]) {
    this.dir = dir;
    if (secrets !== undefined) this.#hear(secrets);
  }

  get secrets(): readonly string[] | undefined {
    return this.#told?.secrets;
  }

  /** Undefined while the directory has no member, as between any two hosts. */
  set member(member: MemberNotice | undefined) {
    this.#member = member;
    if (member === undefined) this.#avoidsPort = false;
    else if (!member.hasTls) this.#hear(secretsOf(member));
  }

  /**
   * `given` is the transport of the client's own options. With `isBackground`, the connections
   * don't keep the process alive.
   */
  on(given: Transport, isBackground = false): Dialer {
    const detourTo = (address: string): Detour | undefined => {
      const member = this.#memberAt(address);
      return member && throughDirectory(this.dir, member.address);
    };
    return {
      dial: (address, events) => {
        const member = this.#memberAt(address);
        // With TLS, the member judges every worker by its certificate, which takes a handshake.
        const own = member?.hasTls === false ? this.own : undefined;
        const inMemory = own?.dialInMemory?.(events);
        if (inMemory !== undefined) return inMemory;
        const told = given.dialsWith === "certificate" ? undefined : this.#told?.transport;
        const sockets = new ClientDialer(told ?? given, { isBackground, detourTo });
        const ports = new ClientDialer(told ?? given, { isBackground, detourTo: () => undefined });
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

  #hear(secrets: readonly string[]): void {
    if (secrets.join() === this.#told?.secrets.join()) return;
    this.#told = { secrets, transport: transportOfSecrets(secrets) };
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
