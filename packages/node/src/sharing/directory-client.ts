/**
 * Keeps a client of `connect({ dir })` pointed at the host, which is the process that runs the
 * member of that directory. Unlike a worker, the client tells the host nothing about itself. So it
 * has no place in the order of succession, is offered no runs, and leaves no file in the directory.
 */

import { readdirSync } from "node:fs";
import type { ClientPort, LinkEvent } from "@holdfast/library";
import type { Timer } from "@holdfast/replica";
import { parseAddress } from "../basics/address.ts";
import { shown } from "../basics/written.ts";
import type { ClientLog } from "../clients/client-log.ts";
import { MARK_PREFIX } from "../disk/directory-claims.ts";
import { namingOwner } from "../disk/permissions.ts";
import type { Notice } from "../host/notices.ts";
import type { Access } from "../settings/access.ts";
import { backgroundClock } from "../system/clock.ts";
import { codeOf } from "../system/error-code.ts";
import type { DirectoryDialer } from "./directory-dialer.ts";
import { HostWatch } from "./host-watch.ts";
import { type DirectoryWay, Route } from "./route.ts";

/** Each change of host interrupts the connection, so only a longer outage is worth a warning. */
const WARN_AFTER_MS = 5000;
const NO_HOST = "start a process that calls share or open there, or correct the option dir";
const OUT_OF_REACH =
  "start it again, or connect by members if it runs where this process can't see its Unix sockets";

export class DirectoryClient {
  /** The host name in the member's certificate. The client may dial it at a loopback address. */
  certifiedHost: string | undefined;
  readonly #route: Route;
  readonly #dir: string;
  readonly #port: ClientPort;
  readonly #log: ClientLog;
  readonly #watch: HostWatch;
  #notice: Notice | undefined;
  /** Why the last look at the directory has led to no host. */
  #absence: string | undefined;
  #warning: Timer | undefined;

  /** `dialer` must be the one that `port` uses. */
  constructor(
    port: ClientPort,
    dialer: DirectoryDialer,
    log: ClientLog,
    onReplaced: (error: Error) => void,
  ) {
    this.#dir = dialer.dir;
    this.#port = port;
    this.#log = log;
    this.#route = new Route(port, dialer);
    this.#watch = new HostWatch(this.#dir, {
      hello: () => ({}),
      onNotice: (notice) => {
        this.#notice = notice;
        this.#absence = undefined;
        if (notice?.member) this.certifiedHost = parseAddress(notice.member.namedAddress).host;
        const replaced = this.#route.replacementBy(notice?.member);
        if (replaced === undefined) this.#route.leadTo(notice?.member);
        else onReplaced(replaced);
      },
      onFree: async () => {
        this.#absence = absenceIn(this.#dir);
        return false;
      },
      onDenied: (error) => {
        this.#absence = unreadable(this.#dir, error);
      },
    });
  }

  /** Which process has the member, or why none can be found. */
  get whereabouts(): string {
    const dir = shown(this.#dir);
    const { pid, member } = this.#notice ?? {};
    const holder = pid === undefined ? this.#watch.holder : `process ${pid}`;
    if (this.#absence !== undefined) return this.#absence;
    if (holder === undefined) return `no member has been found in ${dir} yet`;
    if (this.#watch.isSilent) return `${holder} has ${dir}, but doesn't answer: resume or stop it`;
    if (member === undefined) return `${holder} is starting the member in ${dir}`;
    const trouble = member.trouble === undefined ? "" : `, and ${member.trouble}`;
    return `the member in ${dir} runs in ${holder}${trouble}`;
  }

  /** Why no member can be reached; undefined if one can. */
  get trouble(): string | undefined {
    const { trouble } = this.#port;
    return trouble && `${trouble}; ${this.whereabouts}`;
  }

  onLink(event: LinkEvent): void {
    if (event.kind === "connected") this.#cancelWarning();
    if (event.kind === "trouble") this.#warnLater();
    else this.#log.link(event);
  }

  /** See `Route.way`. */
  way(access: Access): DirectoryWay {
    const tls = access.tls && { ...access.tls, sharedName: this.certifiedHost };
    return this.#route.way(tls ? { tls } : access);
  }

  /** Call it after the port has closed. */
  close(): Promise<void> {
    this.#cancelWarning();
    return this.#watch.close();
  }

  #warnLater(): void {
    this.#warning ??= backgroundClock().setTimer(WARN_AFTER_MS, () => {
      this.#warning = undefined;
      const isStarting = this.#notice !== undefined && this.#notice.member === undefined;
      const why = this.trouble;
      if (isStarting && !this.#watch.isSilent) this.#warnLater();
      else if (why !== undefined) this.#log.link({ kind: "trouble", why });
    });
  }

  #cancelWarning(): void {
    this.#warning?.cancel();
    this.#warning = undefined;
  }
}

/** Explains a directory in which this process sees no holder. */
function absenceIn(dir: string): string {
  try {
    if (readdirSync(dir).some((name) => name.startsWith(MARK_PREFIX))) {
      return `the member in ${shown(dir)} has crashed or is out of reach: ${OUT_OF_REACH}`;
    }
  } catch (error) {
    if (codeOf(error) !== "ENOENT") return unreadable(dir, namingOwner(error, dir));
  }
  return `no member runs in ${shown(dir)}: ${NO_HOST}`;
}

function unreadable(dir: string, error: unknown): string {
  return `this process can't use ${shown(dir)}: ${Object(error).message}`;
}
