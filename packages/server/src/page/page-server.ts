/** The live page on a port of its own. */

import { type Address, formatAddress } from "@holdfast/node";
import { HttpApi } from "../http/http-api.ts";
import { LivePage, type LivePageOptions } from "./live-page.ts";
import { pageRoutes } from "./page-routes.ts";
import type { ServerEvent } from "./view.ts";

/** More browsers than anyone opens. */
const CONNECTIONS_MAX = 256;

/** Time for running requests to finish. */
const CLOSE_GRACE_MS = 500;

export interface PageServerOptions extends LivePageOptions {
  /** Port 0 chooses a free port. */
  readonly address: Address;
  /** Host names that browsers may use, besides `localhost` and IP addresses. */
  readonly names?: readonly string[];
  /** Called with warnings for the log. */
  readonly onLine?: (line: string) => void;
}

export class PageServer {
  readonly #api: HttpApi;
  readonly #page: LivePage;

  private constructor(api: HttpApi, page: LivePage) {
    this.#api = api;
    this.#page = page;
  }

  /** Rejects with `AddressInUseError` or `AddressError`. */
  static async open(options: PageServerOptions): Promise<PageServer> {
    const page = new LivePage(options);
    try {
      const routes = pageRoutes(page, options.controls);
      const api = await HttpApi.open(routes, { connectionsMax: CONNECTIONS_MAX, ...options });
      return new PageServer(api, page);
    } catch (error) {
      await page.close();
      throw error;
    }
  }

  /** Address for browsers as `host:port`, with the actual port. */
  get address(): string {
    return formatAddress(this.#api.address);
  }

  /** The member that this page was opened for now has this peer address. */
  moveTo(address: string): void {
    this.#page.servers.moveTo(address);
  }

  /** Shows an event that no server reports. */
  addEvent(event: ServerEvent): void {
    this.#page.events.add(event);
  }

  /** Starts the write test. Does nothing without controls. */
  startTest(): void {
    this.#page.test?.start();
  }

  stopTest(): void {
    this.#page.test?.stop();
  }

  /** Ends all connections. The servers of the cluster keep running. */
  async close(): Promise<void> {
    await Promise.all([this.#page.close(), this.#api.close(CLOSE_GRACE_MS)]);
  }
}
