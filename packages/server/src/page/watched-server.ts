/** One server as the page server sees it: its latest status, and whether it still answers. */

import type { Inspector, MachineState, StatusPage, StorePage } from "@holdfast/node";
import { CallError, NotDone } from "@holdfast/node";
import { fetchStatus, hasHungUp, NEEDS_AUTH } from "./fetch-status.ts";
import type { PeerPorts } from "./peer-ports.ts";
import type { ServerEvent } from "./view.ts";

/** A paused server accepts requests and never answers. */
const ANSWER_MS = 1000;

export interface ServerAddress {
  /** `host:port`. */
  readonly address: string;
  /** The kind of port to try first. Default: `http`. */
  readonly kind?: "http" | "peer";
  /** Absent if the server itself must tell. */
  readonly id?: number;
  /** For a member in this process, whose port may want credentials. Its `kind` is `peer`. */
  readonly inspector?: Inspector;
}

/** What all watched servers share. */
export interface Watching {
  readonly peers: PeerPorts;
  readonly onEvent: (event: ServerEvent) => void;
}

interface Pages {
  readonly store: StorePage;
  readonly machine: MachineState;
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
  /** Why it has given no status the last time, unless its HTTP port was just silent. */
  failure: string | undefined;
  readonly #watching: Watching;
  readonly #inspector: Inspector | undefined;
  #lastEventId: string | undefined;
  #asking: Promise<void> | undefined;

  constructor({ address, kind = "http", id, inspector }: ServerAddress, watching: Watching) {
    this.#inspector = inspector;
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
  async askFor<K extends keyof Pages>(page: K): Promise<Pages[K] | string | undefined> {
    try {
      if (this.#inspector !== undefined) return (await this.#inspector[page]()) as Pages[K];
      const response = await this.request(`/${page}`, undefined, AbortSignal.timeout(ANSWER_MS));
      const body = await response.json();
      return response.ok ? (body as Pages[K]) : (body as { message?: string }).message;
    } catch (error) {
      return error instanceof NotDone ? error.message : undefined;
    }
  }

  async #ask(): Promise<void> {
    const isPeer = this.kind === "peer";
    const answer = await (isPeer ? this.#askPeer() : fetchStatus(this.address, ANSWER_MS));
    this.isDown = typeof answer === "string";
    if (typeof answer === "string") return this.#noteFailure(answer, isPeer);
    this.status = answer;
    this.id = answer.id;
    this.answeredAt = performance.now();
    this.failure = undefined;
  }

  /** Like `fetchStatus`. A peer port has no stream of events: they come with the status. */
  async #askPeer(): Promise<StatusPage | string> {
    const { peers, onEvent } = this.#watching;
    try {
      const { status, events } = await (this.#inspector?.look(this.#lastEventId, true) ??
        peers.look(this.address, this.#lastEventId, ANSWER_MS));
      for (const { id, event } of events) {
        this.#lastEventId = id;
        onEvent(event);
      }
      return status;
    } catch (error) {
      const isHttp = error instanceof CallError && error.reason === "other-protocol";
      if (isHttp && this.status === null) this.kind = "http";
      return (error as Error).message.replace(`${this.address}: `, "");
    }
  }

  /** Tries the other kind of port next, unless this one has ever worked. */
  #noteFailure(reason: string, isPeer: boolean): void {
    if (isPeer || reason === NEEDS_AUTH) this.failure = reason;
    if (this.status === null && hasHungUp(reason)) this.kind = "peer";
  }
}
