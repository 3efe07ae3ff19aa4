/** An HTTP server over a fake node, for tests. */

import { HttpApi, type HttpApiOptions } from "../src/http/http-api.ts";
import type { KvService } from "../src/service/kv-service.ts";
import { FakeNode } from "./fake-node.ts";
import { bytes } from "./text.ts";

export interface Scene {
  readonly node: FakeNode;
  readonly api: HttpApi;
  readonly service: KvService;
  readonly url: string;
  /** Posts an object as JSON, or a string unchanged. */
  readonly post: (path: string, body: unknown) => Promise<{ status: number; body: unknown }>;
}

/** Runs `story` with a new server and closes that afterwards. */
export async function withApi(
  story: (scene: Scene) => Promise<void>,
  options: Partial<HttpApiOptions> & { readonly requestTimeoutMs?: number } = {},
): Promise<void> {
  const node = new FakeNode();
  const service = node.serve(options.requestTimeoutMs);
  const address = { host: "127.0.0.1", port: 0 };
  const api = await HttpApi.open({ service, address, ...options });
  const url = `http://127.0.0.1:${api.address.port}`;
  const post = async (path: string, body: unknown): Promise<{ status: number; body: unknown }> => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await fetch(url + path, { method: "POST", body: text });
    return { status: response.status, body: await response.json() };
  };
  try {
    await story({ node, api, service, url, post });
  } finally {
    await api.close(0);
  }
}

/** Applies puts of `count` keys, from `key/00000` on, directly to the store. */
export function fill(node: FakeNode, count: number, value: Uint8Array): void {
  for (let i = 0; i < count; i++) {
    const key = bytes(`key/${String(i).padStart(5, "0")}`);
    node.apply({ kind: "put", key, value });
  }
}
