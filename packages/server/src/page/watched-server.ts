/** One server as the page server sees it: its latest status, and whether it still answers. */

import type { StatusPage, StorePage } from "holdfast/internal";
import { isOtherProtocol } from "holdfast/internal";
import type { PeerPorts } from "./peer-ports.ts";
import type { ServerEvent } from "./view.ts";

/** A paused server accepts requests and never answers. */
const ANSWER_MS = 1000;
/** What a peer port does with HTTP. */
const HUNG_UP = ["UND_ERR_SOCKET", "ECONNRESET"];

export interface ServerAddress {
  /** `host:port`. */
  readonly address: string;
  /** The kind of port to try first. Default: `http`. */
  readonly kind?: "http" | "peer";
  /** Absent if the server itself must tell. */
  readonly id?: number;
}

/** What all watched servers share. */
export interface Watching {
  readonly peers: PeerPorts;
  readonly onEvent: (event: ServerEvent) => void;
}

export class WatchedServer {
  readonly address: string;
  kind: "http" | "peer";
  /** Undefined until it is known, from a supervisor or from the server itself. */
  id: number | undefined;
  status: StatusPage | null = null;
  /** When it gave that status, by `performance.now()`. */
  answeredAt: number | undefined;
  /** The latest request failed. */
  isDown = false;
  /** Why its peer port has given no status, the last time that it was asked. */
  failure: string | undefined;
  readonly #watching: Watching;
  #lastEventId: string | undefined;
  #asking: Promise<void> | undefined;

  constructor({ address, kind = "http", id }: ServerAddress, watching: Watching) {
    this.address = address;
    this.kind = kind;
    this.id = id;
    this.#watching = watching;
  }

  get url(): string {
    return `http://${this.address}`;
  }

  /** Asks for the status. Keeps the old one if there is no answer. Never rejects. */
  async refresh(): Promise<void> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    await this.#asking;
  }

  /** Sends a request of the HTTP API; without a body, a GET. Rejects if there is no answer. */
  async request(path: string, body: string | undefined, signal: AbortSignal): Promise<Response> {
    if (this.kind === "peer") {
      return await this.#watching.peers.request(this.address, path, body ?? "", signal);
    }
    const post = body === undefined ? {} : { method: "POST", body };
    return await fetch(this.url + path, { ...post, signal });
  }

  /** Resolves with the message of a refusal, or with undefined if there is no answer. */
  async askStore(): Promise<StorePage | string | undefined> {
    try {
      const response = await this.request("/store", undefined, AbortSignal.timeout(ANSWER_MS));
      const body = await response.json();
      return response.ok ? (body as StorePage) : (body as { message?: string }).message;
    } catch {
      return undefined;
    }
  }

  async #ask(): Promise<void> {
    try {
      const page = this.kind === "peer" ? await this.#askPeer() : await this.#askHttp();
      this.isDown = !isStatusPage(page);
      if (!isStatusPage(page)) return;
      this.status = page;
      this.id = page.id;
      this.answeredAt = performance.now();
      this.failure = undefined;
    } catch (error) {
      this.isDown = true;
      if (error instanceof Error) this.#noteFailure(error);
    }
  }

  async #askHttp(): Promise<unknown> {
    return await (await this.request("/status", undefined, AbortSignal.timeout(ANSWER_MS))).json();
  }

  /** A peer port has no stream of events. They come with the status. */
  async #askPeer(): Promise<StatusPage> {
    const { peers, onEvent } = this.#watching;
    const { status, events } = await peers.look(this.address, this.#lastEventId, ANSWER_MS);
    for (const { id, event } of events) {
      this.#lastEventId = id;
      onEvent(event);
    }
    return status;
  }

  /** Tries the other kind of port next, unless this one has ever worked. */
  #noteFailure({ message, cause }: Error): void {
    if (this.kind === "peer") this.failure = message.replace(`${this.address}: `, "");
    if (this.status !== null) return;
    const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
    if (this.kind === "http" && HUNG_UP.includes(code)) this.kind = "peer";
    else if (isOtherProtocol(message)) this.kind = "http";
  }
}

/** Checks only enough fields to recognize a Holdfast server. */
export function isStatusPage(page: unknown): page is StatusPage {
  if (typeof page !== "object" || page === null) return false;
  return ["id", "role", "term", "leader", "log"].every((name) => name in page);
}
