/**
 * The live page without a port. It asks all servers for their state, as browsers let a page ask
 * only the server that it came from. It works whichever servers are down.
 */

import { EventLog } from "holdfast/internal";
import type { Routes } from "../http/routes.ts";
import { ClusterClient } from "./cluster-client.ts";
import type { ClusterControls } from "./cluster-controls.ts";
import { LiveStream } from "./live-stream.ts";
import { pageRoutes } from "./page-routes.ts";
import { followEvents } from "./server-events.ts";
import type { ClusterView, ProcessView, ServerEvent } from "./view.ts";
import { type ServerAddress, WatchedServers } from "./watched-servers.ts";
import { WriteTest } from "./write-test.ts";

/** Not shown for a local cluster: its supervisor reports each server that is down or cut off. */
const CONNECTION_EVENTS: readonly string[] = ["connected", "disconnected"];

const UNSUPERVISED: ProcessView = { process: "unknown", isCutOff: false, sinceMs: 0 };

export interface LivePageOptions {
  readonly servers: readonly ServerAddress[];
  /** The supervisor of a local cluster. Without it, the page has no controls and no write test. */
  readonly controls?: ClusterControls;
}

export class LivePage {
  readonly routes: Routes;
  readonly events: EventLog = new EventLog(0);
  readonly test: WriteTest | undefined;
  readonly #live: LiveStream;
  /** Aborted to stop following the events of the servers. */
  readonly #closing = new AbortController();

  constructor(options: LivePageOptions) {
    const { controls } = options;
    const servers = new WatchedServers(options.servers);
    const client = new ClusterClient(servers);
    const test = controls && new WriteTest(client);
    const live = new LiveStream(this.events, async () => {
      await servers.refresh();
      return viewOf(servers, controls, test);
    });
    const local = controls && test && { ids: servers.ids(), controls, test };
    this.routes = pageRoutes({ servers, live, client, ...(local && { local }) });
    this.test = test;
    this.#live = live;
    const add = (event: ServerEvent): void => {
      if (controls === undefined || !CONNECTION_EVENTS.includes(event.kind)) this.events.add(event);
    };
    for (const { url } of servers.all) void followEvents(url, add, this.#closing.signal);
  }

  close(): void {
    this.test?.stop();
    this.#closing.abort();
    this.#live.close();
  }
}

function viewOf(
  servers: WatchedServers,
  controls: ClusterControls | undefined,
  test: WriteTest | undefined,
): ClusterView {
  const ids = servers.ids();
  const now = performance.now();
  const views = servers.all.map(({ address, status, answeredAt }, i) => {
    const id = ids[i] ?? 0;
    const process = controls?.processOf(id) ?? UNSUPERVISED;
    const statusAgeMs = answeredAt === undefined ? null : Math.round(now - answeredAt);
    return { id, address, ...process, status, statusAgeMs };
  });
  return {
    at: Date.now(),
    hasControls: controls !== undefined,
    servers: views.toSorted((a, b) => a.id - b.id),
    test: test?.view() ?? null,
  };
}
