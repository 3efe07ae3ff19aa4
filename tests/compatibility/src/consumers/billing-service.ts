/** Four workers of `examples/billing`, and a client that repeats each unanswered request. */

import assert from "node:assert/strict";
import { freePorts } from "@holdfast/testkit";
import { ENV } from "./project.ts";
import type { Scene } from "./scene.ts";

export interface Request {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export interface Answer {
  readonly status: number;
  /** The fields of all routes and of errors. */
  readonly body: {
    readonly line?: string;
    readonly lastLine?: string;
    readonly lines?: number;
    readonly balance?: number;
    readonly renewsAt?: string;
    readonly code?: string;
  };
}

export const WORKERS: readonly string[] = ["worker-1", "worker-2", "worker-3", "worker-4"];

const WEBHOOK_TOKEN = "token";

export function topUp(account: string, credits: unknown, id: unknown): Request {
  const headers = { authorization: `Bearer ${WEBHOOK_TOKEN}` };
  return { method: "POST", path: "/webhook", headers, body: { id, account, credits } };
}

/** The key is also the name of the item, so that it appears in the ledger line. */
export function spend(account: string, credits: unknown, key: string): Request {
  const [path, headers] = [`/accounts/${account}/spend`, { "idempotency-key": key }];
  return { method: "POST", path, headers, body: { credits, item: key } };
}

export function subscribe(account: string, credits: number, startsAt: string): Request {
  const [path, headers] = [`/accounts/${account}/plan`, { "idempotency-key": startsAt }];
  return { method: "PUT", path, headers, body: { credits, startsAt } };
}

export class BillingService {
  /** Counts the attempts that got no answer, or a status of 500 or higher. */
  failures = 0;
  readonly #scene: Scene;
  readonly #ports: readonly number[];
  #turn = 0;

  private constructor(scene: Scene, ports: readonly number[]) {
    this.#scene = scene;
    this.#ports = ports;
  }

  static async start(scene: Scene, databaseUrl: string): Promise<BillingService> {
    const ports = await freePorts(WORKERS.length);
    const settings = { DATABASE_URL: databaseUrl, WEBHOOK_TOKEN, HOLDFAST_DIR: "data" };
    const workers = WORKERS.map((name, at) => {
      const options = { cwd: scene.dir, env: { ...ENV, ...settings, PORT: `${ports[at]}` } };
      return scene.processes.start(name, [process.execPath, "dist/service.js"], options);
    });
    await Promise.all(workers.map((worker) => worker.prints(/http:/)));
    return new BillingService(scene, ports);
  }

  async stopAll(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(WORKERS.map((name) => this.#scene.processes.stop(name, signal)));
  }

  async restart(names: readonly string[] = WORKERS): Promise<void> {
    await Promise.all(names.map((name) => this.#scene.processes.restart(name).prints(/http:/)));
  }

  /** Sends the request to one worker after the other, until one answers with a status below 500. */
  async send(request: Request): Promise<Answer> {
    let answer: Answer | undefined;
    const isAnswered = async (): Promise<boolean> => {
      answer = await this.#attempt(request).catch(() => undefined);
      if (answer !== undefined && answer.status < 500) return true;
      assert.notEqual(answer?.status, 500, JSON.stringify(answer));
      this.failures++;
      return false;
    };
    await this.#scene.processes.until(`${request.path} is answered`, isAnswered);
    return answer ?? assert.fail();
  }

  async get(path: string): Promise<Answer["body"]> {
    return (await this.send({ method: "GET", path })).body;
  }

  untilExported(): Promise<void> {
    const isEmpty = async (): Promise<boolean> => (await this.get("/backlog")).lines === 0;
    return this.#scene.processes.until("the state has no more lines", isEmpty);
  }

  async #attempt({ method, path, headers, body }: Request): Promise<Answer> {
    const port = this.#ports[this.#turn++ % this.#ports.length];
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      headers: { ...headers, ...(body !== undefined && { "content-type": "application/json" }) },
      body: body === undefined ? null : JSON.stringify(body),
    });
    return { status: response.status, body: (await response.json()) as Answer["body"] };
  }
}
