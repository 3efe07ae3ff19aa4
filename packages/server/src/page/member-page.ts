/** The live page on the port of a member's API. It costs nothing until a browser opens it. */

import type { Route, Routes } from "../http/routes.ts";
import { LivePage } from "./live-page.ts";
import { fileRoute } from "./page-routes.ts";
import type { ServerAddress } from "./watched-servers.ts";

export class MemberPage implements Routes {
  readonly #servers: () => readonly ServerAddress[];
  #page: LivePage | undefined;
  #isClosed = false;

  constructor(servers: () => readonly ServerAddress[]) {
    this.#servers = servers;
  }

  /** The page's other requests are those of the API. */
  get(path: string): Route | undefined {
    if (path !== "/live" || this.#isClosed) return fileRoute(path);
    this.#page ??= new LivePage({ servers: this.#servers() });
    return this.#page.routes.get(path);
  }

  close(): void {
    this.#isClosed = true;
    this.#page?.close();
  }
}
