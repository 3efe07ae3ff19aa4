/** The call that a request to a route makes. Its metadata is in headers, as in etcd's gateway. */

import type { IncomingHttpHeaders } from "node:http";
import { systemClock } from "@holdfast/node";
import { Call, type Metadata } from "../rpc/call.ts";
import { peerOf } from "./client-connections.ts";
import type { HttpRequest, HttpResponse } from "./http-messages.ts";

/** By the name of the metadata. V8 is slow to look up a property by a string that is new. */
const HEADER_NAMES: Record<string, string> = {};
/** These are taken without the prefix, too. */
const PLAIN: readonly string[] = ["authorization", "grpc-timeout"];
const CLOCK = systemClock();

/** Its signal fires when the response has been sent, or the client disconnects. */
export function callOf({ headers, socket }: HttpRequest, response: HttpResponse): Call {
  const call = new Call("json", peerOf(socket), new HeaderMetadata(headers), CLOCK);
  call.transport = { evict: () => response.destroy() };
  response.on("close", call.signal.fire);
  return call;
}

class HeaderMetadata implements Metadata {
  readonly #headers: IncomingHttpHeaders;

  constructor(headers: IncomingHttpHeaders) {
    this.#headers = headers;
  }

  metadata(name: string): string | undefined {
    HEADER_NAMES[name] ??= `grpc-metadata-${name}`;
    const value = this.#headers[HEADER_NAMES[name]]?.toString();
    return value ?? (PLAIN.includes(name) ? this.#headers[name]?.toString() : undefined);
  }
}
