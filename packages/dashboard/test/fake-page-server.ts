/** Speaks the protocol of the page server, with a made-up cluster behind it. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { PAGE_POLICY, pageFile } from "@holdfast/server";
import { FakeCluster } from "./fake-cluster.ts";
import { fillLeases } from "./fake-leases.ts";
import { FakeStore } from "./fake-store.ts";

const VIEW_MS = 200;
const USUAL_RATE = 40;

export class FakePageServer {
  readonly cluster: FakeCluster;
  readonly store: FakeStore = new FakeStore();
  /** Paths of the requests that control something. */
  readonly posts: string[] = [];
  readonly jobRequests: { readonly call: string; readonly name: string }[] = [];
  /** The cluster's time stands still. */
  isFrozen = false;
  /** Sends no views. */
  isMute = false;
  readonly #server: Server;
  readonly #streams = new Map<ServerResponse, number>();
  readonly #timer: NodeJS.Timeout;
  #before = performance.now();

  constructor(size: number) {
    this.cluster = new FakeCluster(size, Date.now() - 120_000);
    this.#server = createServer((request, response) => void this.#serve(request, response));
    this.#timer = setInterval(() => this.#tick(), VIEW_MS);
  }

  /** Listens on a free port. */
  async listen(): Promise<void> {
    await new Promise<void>((resolve) => this.#server.listen(0, "127.0.0.1", resolve));
    this.#before = performance.now();
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** Ends all connections and accepts no others. */
  disconnect(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  close(): void {
    clearInterval(this.#timer);
    this.disconnect();
  }

  /** Two minutes with a takeover, or a new cluster without a write. */
  fill(isEmpty: boolean): void {
    if (isEmpty) {
      this.cluster.writes.perSecond = 0;
      this.cluster.keys = 0;
      this.cluster.run(5000);
      return;
    }
    for (const value of ["off", "10 %"]) this.store.put("flags/new-checkout", value);
    this.store.delete("flags/new-checkout");
    this.store.put("flags/new-checkout", "on");
    this.store.put("config/rate-limit", "200");
    this.store.put("config/window", '{\n  "bytes": 1048576,\n  "requests": 64\n}');
    this.store.put("orders/1041", '{"state":"paid","total":42}');
    this.store.put("orders/1042", '{"state":"open","total":17}');
    this.store.put("sessions/9", Buffer.from("f00d00ff0d0a68690001", "hex"));
    this.store.put("users/7/name", "Ada");
    fillLeases(this.store);
    this.cluster.keys = this.store.size;
    this.cluster.run(106_000);
    this.cluster.control(this.cluster.leader, "kill");
    this.cluster.run(14_000);
  }

  #tick(): void {
    const now = performance.now();
    if (!this.isFrozen) this.cluster.run(Math.min(1000, now - this.#before));
    this.#before = now;
    for (const stream of this.#streams.keys()) this.#send(stream);
  }

  #send(stream: ServerResponse): void {
    if (this.isMute) return;
    const sent = this.#streams.get(stream) ?? 0;
    for (const event of this.cluster.events.slice(sent)) {
      stream.write(`event: log\nid: ${event.id}\ndata: ${JSON.stringify(event)}\n\n`);
    }
    this.#streams.set(stream, this.cluster.events.length);
    stream.write(`event: view\ndata: ${JSON.stringify(this.cluster.view())}\n\n`);
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = request.url ?? "/";
    if (path === "/live") {
      response.writeHead(200, { "content-type": "text/event-stream" });
      response.flushHeaders();
      this.#streams.set(response, 0);
      response.on("close", () => this.#streams.delete(response));
      this.#send(response);
      return;
    }
    if (path === "/live/store") {
      response.end(JSON.stringify(this.store.view()));
      return;
    }
    if (path === "/live/machine") {
      response.end(JSON.stringify(this.store.machine));
      return;
    }
    if (request.method === "POST") return await this.#post(path, request, response);
    const file = pageFile(path);
    const headers = {
      "content-security-policy": PAGE_POLICY,
      "content-type": file?.type ?? "text/plain",
    };
    response.writeHead(file === undefined ? 404 : 200, headers).end(file?.body);
  }

  #job(call: string, request: { readonly name: string }, response: ServerResponse): void {
    this.jobRequests.push({ call, ...request });
    const runs = this.store.runs.get(request.name) ?? [];
    response.end(JSON.stringify({ runs, ...request }));
  }

  async #post(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request);
    const [, area = "", name = "", action = ""] = path.split("/");
    if (area === "history") {
      response.end(JSON.stringify(this.store.history(JSON.parse(body))));
      return;
    }
    if (area === "jobs") return this.#job(name, JSON.parse(body), response);
    if (area === "schedules") {
      const { schedules } = this.store.view();
      const sums = { offset: 0, matches: schedules.count, attentionCount: 1, openFailures: 0 };
      response.end(JSON.stringify({ ...schedules, ...sums }));
      return;
    }
    if (area === "keys") {
      response.end(JSON.stringify(this.store.handle("range", JSON.parse(body))));
      return;
    }
    if (area === "v3") {
      response.end(JSON.stringify(this.store.handle(action, JSON.parse(body))));
      this.cluster.keys = this.store.size;
      return;
    }
    this.posts.push(path);
    if (area === "test") this.cluster.writes.perSecond = name === "start" ? USUAL_RATE : 0;
    else this.cluster.control(Number(name), action);
    response.writeHead(204).end();
  }
}
