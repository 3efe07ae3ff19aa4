/** Points a client at whichever process runs the member of a directory. */

import type { ClientPort, StandIn } from "@holdfast/library";
import { shown } from "../basics/written.ts";
import type { WayToCluster } from "../clients/lease-thread.ts";
import { openBackgroundPort } from "../clients/stand-in.ts";
import { NodeConfigError } from "../errors.ts";
import type { MemberNotice } from "../host/notices.ts";
import type { Access } from "../settings/access.ts";
import type { OtherMembers } from "./agreement.ts";
import { DirectoryDialer } from "./directory-dialer.ts";
import { HostWatch } from "./host-watch.ts";

export type DirectoryWay = WayToCluster & Required<Pick<WayToCluster, "directory">>;

const REPLACED =
  "now belongs to another cluster, because it was restored, moved or emptied: restart this process";

export class Route {
  /** Undefined while the directory has no member that serves clients. */
  address: string | undefined;
  /** 0 until a member or the directory has said it. Then it never changes. */
  clusterId: number;
  /** Set if the client had to begin without its own member. */
  #others: OtherMembers | undefined;
  readonly #port: ClientPort;
  readonly #dialer: DirectoryDialer;

  /** `dialer` must be the one that `port` uses. */
  constructor(port: ClientPort, dialer: DirectoryDialer, clusterId = 0) {
    this.#port = port;
    this.#dialer = dialer;
    this.clusterId = clusterId;
  }

  /**
   * It dials a member only once that has a cluster id, by which the client can recognize it. `own`
   * is the member's network, if it runs in this process.
   */
  leadTo(member: MemberNotice | undefined, own?: DirectoryDialer["own"]): void {
    this.#dialer.member = member;
    this.#dialer.own = own;
    this.clusterId ||= member?.clusterId ?? 0;
    const address = member?.clusterId ? member.address : undefined;
    if (address === this.address) return;
    this.address = address;
    this.#redirect();
  }

  /** The error for a client whose directory has a member of another cluster by now. */
  replacementBy(member: MemberNotice | undefined): Error | undefined {
    const { clusterId = 0 } = member ?? {};
    if (this.clusterId === 0 || clusterId === 0 || clusterId === this.clusterId) return undefined;
    return new NodeConfigError("dir", `${shown(this.#dialer.dir)} ${REPLACED}`);
  }

  /** A client learns the other members from its first one. If that is frozen, it needs these. */
  addOthers(others: OtherMembers): void {
    this.clusterId ||= others.clusterId;
    this.#others = others;
    this.#redirect();
  }

  /** How another client finds the same cluster. */
  way(access: Access): DirectoryWay {
    const { dir: path, secrets } = this.#dialer;
    const directory = { path, secrets, clusterId: this.clusterId };
    return { members: this.#port.members, access, directory };
  }

  #redirect(): void {
    const own = this.address === undefined ? [] : [this.address];
    const { addresses = [], lookUp } = this.#others ?? {};
    this.#port.redirect([...own, ...addresses], this.clusterId, lookUp);
  }
}

/** The client for tasks that outlast `close`, or block. It has to find the next host, too. */
export async function openDirectoryStandIn(way: DirectoryWay): Promise<StandIn> {
  const { path, secrets, clusterId } = way.directory;
  const dialer = new DirectoryDialer(path, secrets);
  const { port, close, ...standIn } = await openBackgroundPort([], way.access, (transport) =>
    dialer.on(transport, true),
  );
  port.redirect(way.members, clusterId);
  const route = new Route(port, dialer, clusterId);
  // Otherwise the first notice of a host would replace them, and that host may end.
  route.addOthers({ addresses: way.members, clusterId, lookUp: undefined });
  const watch = new HostWatch(path, {
    hello: () => ({}),
    onNotice: (notice) => route.leadTo(notice?.member),
  });
  return { ...standIn, close: () => close().finally(() => watch.close()) };
}
