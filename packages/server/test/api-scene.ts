/** An HTTP server over a fake node, for tests. */

import { GrpcClient } from "../src/grpc/grpc-client.ts";
import type { HttpApi } from "../src/http/http-api.ts";
import { type ApiOptions, openApi } from "../src/open-api.ts";
import type { Host } from "../src/service/host.ts";
import type { KvService, ServiceLimits } from "../src/service/kv-service.ts";
import { FakeNode } from "./fake-node.ts";
import { bytes } from "./text.ts";

export interface Scene {
  readonly node: FakeNode;
  readonly api: HttpApi;
  readonly service: KvService;
  readonly url: string;
  /** Connects when it is first used. */
  readonly grpc: GrpcClient;
  /** Posts an object as JSON, or a string unchanged. */
  readonly post: (path: string, body: unknown) => Promise<{ status: number; body: unknown }>;
}

/** Runs `story` with a new server and closes that afterwards. */
export async function withApi(
  story: (scene: Scene) => Promise<void>,
  options: Partial<ApiOptions & ServiceLimits & { quotaBytes: number; host: Host }> = {},
): Promise<void> {
  const node = new FakeNode(options.quotaBytes);
  const service = node.serve(options, options.host);
  const address = { host: "127.0.0.1", port: 0 };
  const api = await openApi({ service, address, ...options });
  const url = `http://127.0.0.1:${api.address.port}`;
  const post = async (path: string, body: unknown): Promise<{ status: number; body: unknown }> => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await fetch(url + path, { method: "POST", body: text });
    return { status: response.status, body: await response.json() };
  };
  let client: GrpcClient | undefined;
  try {
    await story({
      node,
      api,
      service,
      url,
      post,
      get grpc() {
        client ??= new GrpcClient(url);
        return client;
      },
    });
  } finally {
    client?.close();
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
