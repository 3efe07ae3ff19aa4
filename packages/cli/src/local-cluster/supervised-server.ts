/** One server of a local cluster: its process, and what the live page shows and does. */

import type { Address } from "@holdfast/node";
import type { ClusterControls, ProcessView, ServerAction } from "@holdfast/server";
import type { Color } from "../program/output.ts";
import { ServerProcess, type ServerProcessOptions } from "./server-process.ts";

/** Long enough to see how the cluster works without the server. */
const KILLED_MS = 10_000;

export interface ServerCommand {
  readonly id: number;
  readonly client: Address;
  readonly command: readonly [string, ...string[]];
}

type Handlers = Pick<ServerProcessOptions, "onLine" | "onMessage" | "onUnexpectedEnd">;

type Obstacle = ReturnType<ClusterControls["control"]>;

export class SupervisedServer {
  readonly id: number;
  readonly client: Address;
  readonly name: string;
  readonly color: Color;
  readonly process: ServerProcess;
  /** It has accepted clients since the supervisor started. */
  hasListened = false;
  /** Why it couldn't start for the first time. */
  startFailure: string | undefined;
  /** The failure that the page already shows as an event. */
  reportedFailure: string | undefined;
  /** The running process accepts clients. */
  #isListening = false;
  #isCutOff = false;
  /** Why the latest process failed. */
  #failure: string | undefined;
  #changedAt: number = performance.now();

  constructor({ id, client, command }: ServerCommand, color: Color, handlers: Handlers) {
    this.id = id;
    this.client = client;
    this.name = `member ${id}`;
    this.color = color;
    this.process = new ServerProcess({
      command,
      onLine: handlers.onLine,
      onMessage: (message) => {
        if (message.kind === "failed") this.#failure = withoutName(message.message);
        if (message.kind === "listening") this.#onListening();
        handlers.onMessage(message);
      },
      onStart: () => this.#onStart(),
      onUnexpectedEnd: (how, restartMs, isKilled) => {
        this.#onEnd(how, isKilled);
        handlers.onUnexpectedEnd(how, restartMs, isKilled);
      },
    });
  }

  view(): ProcessView {
    const { restartsInMs } = this.process;
    return {
      process: this.#state(),
      isCutOff: this.#isCutOff,
      sinceMs: Math.round(performance.now() - this.#changedAt),
      ...(restartsInMs !== undefined && { startsInMs: restartsInMs }),
      ...(this.#failure !== undefined && { note: this.#failure }),
    };
  }

  /** See {@link ClusterControls.control}. */
  control(action: ServerAction): Obstacle {
    const isRunning = this.process.pid !== undefined;
    if (action === "start") {
      if (isRunning) return `Member ${this.id} is running already.`;
      this.process.start();
      return undefined;
    }
    if (!isRunning) return `Member ${this.id} isn't running.`;
    // A new cluster gives up if a server ends before it has accepted clients.
    if (action === "kill" && !this.hasListened) return `Member ${this.id} is still starting.`;
    if (action === "pause" && process.platform === "win32") {
      return "Windows can't pause processes.";
    }
    this.#act(action);
    return undefined;
  }

  #act(action: Exclude<ServerAction, "start">): void {
    this.#changedAt = performance.now();
    switch (action) {
      case "kill":
        this.process.crash(KILLED_MS);
        break;
      case "pause":
        this.process.pause();
        break;
      case "resume":
        this.process.resume();
        break;
      case "cut-off":
      case "join":
        this.#isCutOff = action === "cut-off";
        this.process.send({ kind: action });
        break;
    }
  }

  #state(): ProcessView["process"] {
    if (this.process.pid === undefined) {
      if (this.process.restartsInMs === undefined) return "stopped";
      return this.#failure === undefined ? "killed" : "failed";
    }
    if (this.process.isPaused) return "paused";
    return this.#isListening ? "running" : "starting";
  }

  #onStart(): void {
    this.#isListening = false;
    this.#isCutOff = false;
    this.#failure = undefined;
    this.#changedAt = performance.now();
  }

  #onListening(): void {
    this.#isListening = true;
    this.#changedAt = performance.now();
  }

  #onEnd(how: string, isKilled: boolean): void {
    this.#isCutOff = false;
    if (!this.#isListening && !isKilled) this.#failure ??= how;
    this.#changedAt = performance.now();
  }
}

/** The page names the server itself. */
function withoutName(message: string): string {
  return message.replace(/^member \d+ has stopped: /, "");
}
