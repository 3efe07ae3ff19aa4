/**
 * The live page on a port of its own. The page passes requests on with its operator's access to the
 * cluster, so it serves only those who know the random token in its address.
 */

import { type Address, formatAddress } from "@holdfast/node";
import { HttpApi } from "../http/http-api.ts";
import { PathToken } from "../http/path-token.ts";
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
  /** Serves anyone who can connect, without a token. For demonstrations. Default false. */
  readonly isOpen?: boolean;
  /** Called with warnings for the log. */
  readonly onLine?: (line: string) => void;
}

export class PageServer {
  readonly #api: HttpApi;
  readonly #page: LivePage;
  readonly #token: PathToken | undefined;

  private constructor(api: HttpApi, page: LivePage, token: PathToken | undefined) {
    this.#api = api;
    this.#page = page;
    this.#token = token;
  }

  /** Rejects with `AddressInUseError` or `AddressError`. */
  static async open(options: PageServerOptions): Promise<PageServer> {
    const page = new LivePage(options);
    try {
      const routes = pageRoutes(page, options.controls);
      const token = options.isOpen === true ? undefined : new PathToken();
      const api = await HttpApi.open(routes, {
        connectionsMax: CONNECTIONS_MAX,
        ...options,
        token,
      });
      return new PageServer(api, page, token);
    } catch (error) {
      await page.close();
      throw error;
    }
  }

  /** The address for browsers, with the actual port. A token is followed by a slash. */
  get url(): string {
    const origin = `http://${formatAddress(this.#api.address)}`;
    return this.#token === undefined ? origin : `${origin}${this.#token.prefix}/`;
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
