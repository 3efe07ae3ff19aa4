/** An etcd with one member and an empty store, and a client of its JSON gateway. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { Agent, type IncomingMessage, request as openRequest } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Call } from "./gateway-request.ts";

/** Generous, as the machine may be busy. */
const START_MS_MAX = 30_000;
const POLL_MS = 50;

/** A response that goes on until it is closed. */
export interface Messages {
  /** Undefined after the last message. */
  next(): Promise<unknown>;
  close(): void;
}

export class Etcd {
  readonly #process: ChildProcess;
  readonly #dir: string;
  readonly #port: number;
  /** One connection, so that a request doesn't wait for a new one. */
  readonly #agent: Agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #kill = (): void => void this.#process.kill("SIGKILL");

  private constructor(child: ChildProcess, dir: string, port: number) {
    this.#process = child;
    this.#dir = dir;
    this.#port = port;
    // After an error, or a second Ctrl-C.
    process.once("exit", this.#kill);
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** Starts `program` with a new directory, and waits until it answers. */
  static async start(program: string): Promise<Etcd> {
    const dir = await newDirectory();
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    const key = join(dir, "key");
    await writeFile(key, "The tokens of this etcd are signed with this text");
    const settings = {
      "data-dir": join(dir, "data"),
      "listen-client-urls": url,
      "advertise-client-urls": url,
      "listen-peer-urls": "http://127.0.0.1:0",
      logger: "zap",
      "log-level": "panic",
      // The lowest one, because it would take most of the time.
      "bcrypt-cost": "4",
      // Tokens that keep their auth revision, so that it can be old.
      "auth-token": `jwt,sign-method=HS256,ttl=24h,priv-key=${key}`,
    };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    // Saves CPU time: more threads would mostly look for work, and the heap is small.
    const env = { ...process.env, GOMAXPROCS: "1", GOGC: "400" };
    // In another process group, Ctrl-C doesn't end it before the comparison.
    const child = spawn(program, flags, { stdio: "ignore", detached: true, env });
    const etcd = new Etcd(child, dir, port);
    const giveUpAt = performance.now() + START_MS_MAX;
    while (!(await etcd.#isReady())) {
      if (etcd.#hasEnded() || performance.now() > giveUpAt) {
        await etcd.stop();
        throw new Error(`${program} doesn't answer`);
      }
      await sleep(POLL_MS);
    }
    return etcd;
  }

  /** Returns the body of the response, also if it is an error. */
  async call(call: Call): Promise<unknown> {
    return await json(await this.#send(call, this.#agent));
  }

  /** Sends a request for a stream of messages. */
  async open(call: Call): Promise<Messages> {
    const response = await this.#send(call);
    const lines = createInterface({ input: response });
    const iterator = lines[Symbol.asyncIterator]();
    return {
      async next() {
        const line = await iterator.next();
        return line.done === true ? undefined : JSON.parse(line.value);
      },
      close() {
        lines.close();
        response.destroy();
      },
    };
  }

  /** Without an agent, the request gets its own connection. */
  async #send({ path, body, token }: Call, agent?: Agent): Promise<IncomingMessage> {
    const options = {
      port: this.#port,
      path: `/v3/${path}`,
      method: "POST",
      agent,
      headers: token === undefined ? {} : { authorization: token },
    };
    return await new Promise((resolve, reject) => {
      openRequest(options, resolve).on("error", reject).end(body);
    });
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    process.off("exit", this.#kill);
    if (!this.#hasEnded()) {
      this.#kill();
      await once(this.#process, "exit");
    }
    await rm(this.#dir, { recursive: true, force: true, maxRetries: 10 });
  }

  async #isReady(): Promise<boolean> {
    // A write needs a leader.
    const call = this.call({ path: "kv/deleterange", body: '{"key":"AA=="}' });
    const response = await call.catch(() => undefined);
    return response !== undefined && Object.hasOwn(response as object, "header");
  }

  #hasEnded(): boolean {
    const { pid, exitCode, signalCode } = this.#process;
    return pid === undefined || exitCode !== null || signalCode !== null;
  }
}

/** In memory where that is possible, because syncing would take most of the time. */
export async function newDirectory(): Promise<string> {
  const make = (parent: string): Promise<string> => mkdtemp(join(parent, "holdfast-etcd-"));
  if (process.env["TMPDIR"] !== undefined) return await make(tmpdir());
  return await make("/dev/shm").catch(() => make(tmpdir()));
}

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}
