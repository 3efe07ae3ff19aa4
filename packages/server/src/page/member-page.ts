/** The live page on the HTTP port of a member. It costs nothing until a browser opens it. */

import type { TlsOptions } from "holdfast";
import { type Address, formatAddress, type Inspector } from "holdfast/internal";
import type { Routes } from "../http/routes.ts";
import { RpcError } from "../service/rpc-error.ts";
import { LivePage } from "./live-page.ts";
import { withPage } from "./page-routes.ts";

const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

export class MemberPage {
  /** Where the member listens for HTTP. Undefined before that, and after `close`. */
  address: Address | undefined;
  readonly #id: number;
  readonly #inspector: Inspector;
  readonly #tls: TlsOptions | undefined;
  #page: LivePage | undefined;

  /** `tls` is for the peer ports of the other members. */
  constructor(id: number, inspector: Inspector, tls: TlsOptions | undefined) {
    this.#inspector = inspector;
    this.#id = id;
    this.#tls = tls;
  }

  addTo(routes: Routes): Routes {
    return withPage(routes, () => this.#open());
  }

  async close(): Promise<void> {
    this.address = undefined;
    await this.#page?.close();
  }

  #open(): LivePage {
    if (this.address === undefined) throw new RpcError("unavailable", "etcdserver: server stopped");
    const { host, port } = this.address;
    const address = formatAddress({ host: LOOPBACK[host] ?? host, port });
    const own = { address, id: this.#id, kind: "peer", inspector: this.#inspector } as const;
    this.#page ??= new LivePage({ servers: [own], tls: this.#tls });
    return this.#page;
  }
}
