/**
 * The source of the live page. It asks all members for their state, as browsers let a page ask
 * only the server that it came from. It works whichever members are down.
 */

import type { Access } from "@holdfast/node";
import { type Credentials, EventLog } from "@holdfast/node";
import { ClusterClient } from "./cluster-client.ts";
import type { ClusterControls } from "./cluster-controls.ts";
import { LiveStream } from "./live-stream.ts";
import { PeerPorts } from "./peer-ports.ts";
import { followEvents } from "./server-events.ts";
import type { ClusterView, ProcessView, ServerEvent } from "./view.ts";
import type { ServerAddress } from "./watched-server.ts";
import { WatchedServers } from "./watched-servers.ts";
import { WriteTest } from "./write-test.ts";

/** Not shown for a local cluster: its supervisor reports each server that is down or cut off. */
const CONNECTION_EVENTS: readonly string[] = ["connected", "disconnected"];

const UNSUPERVISED: ProcessView = { process: "unknown", isCutOff: false, sinceMs: 0 };

export interface LivePageOptions {
  /** Without `controls`, the page finds the other members by itself. */
  readonly servers: readonly ServerAddress[];
  /** For peer ports. */
  readonly access?: Access | undefined;
  /** For the page of a member, which checks who asks. */
  readonly credentials?: () => Credentials;
  /** The supervisor of a local cluster. Without it, the page has no controls and no write test. */
  readonly controls?: ClusterControls;
}

export class LivePage {
  readonly events: EventLog = new EventLog(0);
  readonly servers: WatchedServers;
  readonly client: ClusterClient;
  readonly live: LiveStream;
  readonly test: WriteTest | undefined;
  readonly #peers: PeerPorts;
  /** Aborted to stop following the events of the servers. */
  readonly #closing = new AbortController();

  /** Follows the events of the servers until it is closed. */
  constructor({ servers, access, credentials, controls }: LivePageOptions) {
    const onEvent = (event: ServerEvent): void => {
      if (controls === undefined || !CONNECTION_EVENTS.includes(event.kind)) this.events.add(event);
    };
    this.#peers = new PeerPorts(access ?? {}, credentials);
    this.servers = new WatchedServers(servers, { peers: this.#peers, onEvent }, !controls);
    this.client = new ClusterClient(this.servers);
    this.test = controls && new WriteTest(this.client);
    this.live = new LiveStream(this.events, async () => {
      await this.servers.refresh();
      return viewOf(this.servers, controls, this.test);
    });
    for (const server of this.servers.all) void followEvents(server, onEvent, this.#closing.signal);
  }

  /** Ends the streams to browsers at once. */
  async close(): Promise<void> {
    this.test?.stop();
    this.#closing.abort();
    this.live.close();
    await this.#peers.close();
  }
}

function viewOf(
  servers: WatchedServers,
  controls: ClusterControls | undefined,
  test: WriteTest | undefined,
): ClusterView {
  const ids = servers.ids();
  const now = performance.now();
  const views = servers.all.map(({ address, status, answeredAt, failure }, i) => {
    const id = ids[i] ?? 0;
    const process = controls?.processOf(id) ?? UNSUPERVISED;
    const statusAgeMs = answeredAt === undefined ? null : Math.round(now - answeredAt);
    return { id, address, ...(failure && { note: failure }), ...process, status, statusAgeMs };
  });
  return {
    at: Date.now(),
    hasControls: controls !== undefined,
    servers: views.toSorted((a, b) => a.id - b.id),
    test: test?.view() ?? null,
  };
}
