/** A page server with fake servers behind it, for tests. */

import assert from "node:assert/strict";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@holdfast/testkit";
import { openApi } from "../src/open-api.ts";
import { PageServer, type PageServerOptions } from "../src/page/page-server.ts";
import type { ClusterEvent, ClusterView } from "../src/page/view.ts";
import { FakeNode } from "./fake-node.ts";

export interface FakeServer {
  readonly node: FakeNode;
  readonly address: string;
  close(): Promise<void>;
}

/** A server with this id over a fake node. */
export async function openFakeServer(t: TestContext, id: number): Promise<FakeServer> {
  const node = new FakeNode();
  node.statusOverrides = { id };
  const service = node.serve();
  const api = await openApi({ service, address: { host: "127.0.0.1", port: 0 } });
  const close = async (): Promise<void> => await api.close(0);
  t.after(close);
  return { node, address: `127.0.0.1:${api.address.port}`, close };
}

/** A server that does what `listener` says. Returns its address. */
export async function openScripted(t: TestContext, listener: RequestListener): Promise<string> {
  const server: Server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** An address at which nothing listens. */
export async function unusedAddress(): Promise<string> {
  const [port] = await freePorts(1);
  return `127.0.0.1:${port}`;
}

export async function openPage(
  t: TestContext,
  options: Partial<PageServerOptions> & Pick<PageServerOptions, "servers">,
): Promise<{ readonly page: PageServer; readonly url: string }> {
  const page = await PageServer.open({
    address: { host: "127.0.0.1", port: 0 },
    isOpen: true,
    ...options,
  });
  t.after(() => page.close());
  return { page, url: page.url };
}

/** A browser that receives `/live`. */
export class Viewer {
  readonly views: ClusterView[] = [];
  readonly events: ClusterEvent[] = [];
  readonly #leaving = new AbortController();

  static async open(t: TestContext, url: string, lastEventId?: string): Promise<Viewer> {
    const viewer = new Viewer();
    const response = await fetch(`${url}/live`, {
      headers: lastEventId === undefined ? {} : { "last-event-id": lastEventId },
      signal: viewer.#leaving.signal,
    });
    assert.equal(response.headers.get("content-type"), "text/event-stream");
    assert.ok(response.body !== null);
    void viewer.#read(response.body);
    t.after(() => viewer.leave());
    return viewer;
  }

  leave(): void {
    this.#leaving.abort();
  }

  /** Waits for a view that `matches`. */
  async sees(what: string, matches: (view: ClusterView) => boolean): Promise<ClusterView> {
    const from = this.views.length;
    await eventually(what, () => this.views.slice(from).some(matches));
    const view = this.views.slice(from).find(matches);
    assert.ok(view !== undefined);
    return view;
  }

  async #read(body: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let text = "";
    try {
      for await (const chunk of body) {
        const messages = (text + decoder.decode(chunk, { stream: true })).split("\n\n");
        text = messages.pop() ?? "";
        for (const message of messages) this.#receive(message);
      }
    } catch {
      // It has left.
    }
  }

  #receive(message: string): void {
    const [, kind, data = ""] = /^event: (\w+)\n(?:id: \S+\n)?data: (.*)$/.exec(message) ?? [];
    if (kind === "view") this.views.push(JSON.parse(data) as ClusterView);
    if (kind === "log") this.events.push(JSON.parse(data) as ClusterEvent);
  }
}
