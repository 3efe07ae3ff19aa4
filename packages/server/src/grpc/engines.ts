/** Chooses the implementation of HTTP/2. */

import { ownHttp2 } from "../http2/own-http2.ts";
import type { Backlog } from "../rpc/backlog.ts";
import type { Engine } from "./engine.ts";
import { nodeHttp2 } from "./node-http2.ts";

export type EngineName = "node" | "own";

const DEFAULT_ENGINE: EngineName = "own";

export function engineFor(name: EngineName | undefined, backlog: Backlog): Engine {
  return (name ?? DEFAULT_ENGINE) === "node" ? nodeHttp2() : ownHttp2(backlog);
}
