/** Points a client at whichever process runs the member of a directory. */

import type { ClientPort, StandIn } from "@holdfast/cluster/internal";
import { openBackgroundPort } from "../clients/stand-in.ts";
import type { TlsOptions } from "../tls-credentials.ts";
import { HostWatch } from "./host-watch.ts";
import type { MemberNotice } from "./notices.ts";

export class Route {
  /** Undefined while the directory has no member that serves clients. */
  address: string | undefined;
  /** 0 until a member has said it. Then it never changes. */
  clusterId: number;
  readonly #port: ClientPort;

  constructor(port: ClientPort, clusterId = 0) {
    this.#port = port;
    this.clusterId = clusterId;
  }

  /** It dials a member only once that has a cluster id, by which the client can recognize it. */
  leadTo(member: MemberNotice | undefined): void {
    this.clusterId ||= member?.clusterId ?? 0;
    const address = member?.clusterId ? member.address : undefined;
    if (address === this.address) return;
    this.address = address;
    this.#port.redirect(address === undefined ? [] : [address], this.clusterId);
  }

  /** The client for tasks that outlast `close`. It has to find the next host, too. */
  async openStandIn(dir: string, tls: TlsOptions | undefined): Promise<StandIn> {
    const { port, close, ...standIn } = await openBackgroundPort([], tls);
    port.redirect(this.#port.members, this.clusterId);
    const route = new Route(port, this.clusterId);
    const watch = new HostWatch(dir, {
      hello: () => ({}),
      onNotice: (notice) => route.leadTo(notice?.member),
    });
    return { ...standIn, close: () => close().finally(() => watch.close()) };
  }
}
