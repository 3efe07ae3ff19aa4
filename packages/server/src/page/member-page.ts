/** The live page on the HTTP port of a member. It costs nothing until a browser opens it. */

import { type Address, formatAddress, type MemberParts } from "@holdfast/node";
import type { Routes } from "../http/routes.ts";
import { stopped } from "../service/rpc-error.ts";
import { LivePage } from "./live-page.ts";
import { withPage } from "./page-routes.ts";

const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

export class MemberPage {
  /** Where the member listens for HTTP. Undefined before that, and after `close`. */
  address: Address | undefined;
  readonly #parts: MemberParts;
  #page: LivePage | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
  }

  addTo(routes: Routes): Routes {
    return withPage(routes, () => this.#open());
  }

  async close(): Promise<void> {
    this.address = undefined;
    await this.#page?.close();
  }

  #open(): LivePage {
    if (this.address === undefined) throw stopped();
    const { host, port } = this.address;
    const address = formatAddress({ host: LOOPBACK[host] ?? host, port });
    const { node, inspector, access } = this.#parts;
    this.#page ??= new LivePage({
      servers: [{ address, id: node.status().id, kind: "peer", inspector }],
      access,
      credentials: () => node.administration.guard.credentials,
    });
    return this.#page;
  }
}
