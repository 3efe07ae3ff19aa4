/**
 * Checks the `host` and `origin` headers, so that web pages of other sites can't read or write here
 * through a user's browser.
 */

import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { performance } from "node:perf_hooks";
import { RpcError } from "../service/rpc-error.ts";

/** `name`, `name:port`, `[IPv6]`, `[IPv6]:port`. */
const HOST = /^(?:\[(?<six>[\da-f:.]+)\]|(?<name>[\w.-]+))(?::\d*)?$/i;

/** Anyone can send any name, so the log gets at most this many different ones in each period. */
const LOGGED_MAX = 10;
const PERIOD_MS = 600_000;
const SHOWN_LENGTH_MAX = 100;

export interface ClientNamesOptions {
  /** Host names that clients may use, besides `localhost` and IP addresses. `*` allows any. */
  readonly names?: readonly string[];
  /** The member's own peer addresses, whose hosts are allowed too. An operator can change them. */
  readonly peerAddresses?: () => readonly string[];
  /** Called with warnings for the log. */
  readonly onLine?: (line: string) => void;
}

export class ClientNames {
  readonly #options: ClientNamesOptions;
  readonly #names: ReadonlySet<string>;
  readonly #now: () => number;
  /** The refused names that the log has got in this period. */
  readonly #logged = new Set<string>();
  #periodEndsAt = Number.NEGATIVE_INFINITY;

  constructor(options: ClientNamesOptions, now: () => number = () => performance.now()) {
    this.#options = options;
    this.#names = new Set(options.names?.map(normalizedName));
    this.#now = now;
  }

  /**
   * Throws `RpcError` (permission-denied) for a page of another origin, and for a host that isn't
   * allowed. The host matters because an attacker can point the name of their own site at this
   * server (DNS rebinding). Then `origin` and `host` agree, but the name is unknown. With TLS, the
   * browser has checked the name against the certificate.
   */
  check(headers: IncomingHttpHeaders, hasTls: boolean): void {
    const { host = "" } = headers;
    const name = nameIn(host);
    // Browsers always send a host, so a request without one doesn't come from a web page.
    if (host !== "" && !hasTls && !this.#allows(name)) {
      this.#logRefusal(name.slice(0, SHOWN_LENGTH_MAX));
      const message = `host name ${name} is not allowed: add it with --client-names`;
      throw new RpcError("permission-denied", message);
    }
    checkOrigin(headers, hasTls);
  }

  #allows(name: string): boolean {
    if (isIP(name) !== 0 || isLocalhost(name)) return true;
    if (this.#names.has(name) || this.#names.has("*")) return true;
    const own = this.#options.peerAddresses?.() ?? [];
    return own.some((address) => address !== "" && nameIn(address) === name);
  }

  /** Many clients of etcd show only "permission denied", so the operator needs the log. */
  #logRefusal(name: string): void {
    if (this.#now() >= this.#periodEndsAt) {
      this.#periodEndsAt = this.#now() + PERIOD_MS;
      this.#logged.clear();
    }
    if (this.#logged.has(name) || this.#logged.size >= LOGGED_MAX) return;
    this.#logged.add(name);
    this.#options.onLine?.(
      `has refused a request for the host name ${JSON.stringify(name)}: if that name is yours, ` +
        "add it to clientNames, --client-names or etcd's --host-whitelist",
    );
  }
}

function checkOrigin(headers: IncomingHttpHeaders, hasTls: boolean): void {
  const { host = "", origin } = headers;
  // A proxy may have replaced the host, so the browser's own verdict counts. Pages can't set it,
  // and browsers send it only to https and localhost, where DNS rebinding doesn't work.
  if (origin === undefined || headers["sec-fetch-site"] === "same-origin") return;
  // Behind a proxy that ends TLS, our own page has https in its origin on a plain port, too.
  if (origin === `https://${host}` || (!hasTls && origin === `http://${host}`)) return;
  throw new RpcError("permission-denied", `requests from ${origin} are not allowed`);
}

function nameIn(host: string): string {
  const groups = HOST.exec(host)?.groups;
  return normalizedName(groups?.["six"] ?? groups?.["name"] ?? host);
}

/** Browsers resolve these names to the local machine, whatever DNS says. */
function isLocalhost(name: string): boolean {
  return name === "localhost" || /^[\w.-]+\.localhost$/.test(name);
}

/** Normalizes a name for comparison: `DB1.example.` becomes `db1.example`. */
function normalizedName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
