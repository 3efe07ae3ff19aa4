/** HTTP requests for tests that make many. `fetch` takes more CPU time than the servers do. */

import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { WAIT_MAX_MS } from "./eventually.ts";

export interface HttpAnswer {
  readonly status: number;
  readonly text: string;
}

/** With a time limit, an agent closes idle connections before the server does. */
const agent = new Agent({ keepAlive: true, timeout: 60_000 });

/** A POST if there is a body of JSON, otherwise a GET. Rejects if there is no whole answer. */
export async function httpCall(
  url: string,
  body?: string,
  timeoutMs: number = WAIT_MAX_MS,
): Promise<HttpAnswer> {
  const response = await respond(url, body, timeoutMs);
  return { status: response.statusCode ?? 0, text: await text(response) };
}

/** The JSON of the first event with this name in a stream of server-sent events. */
export async function firstEvent<T>(url: string, name: string): Promise<T> {
  const event = new RegExp(`^event: ${name}\ndata: (.*)\n\n`, "m");
  let received = "";
  for await (const chunk of (await respond(url, undefined, WAIT_MAX_MS)).setEncoding("utf8")) {
    received += chunk;
    const [, data] = event.exec(received) ?? [];
    if (data !== undefined) return JSON.parse(data) as T;
  }
  throw new Error(`${url} ended without the event ${name}`);
}

function respond(url: string, body: string | undefined, timeout: number): Promise<IncomingMessage> {
  const method = body === undefined ? "GET" : "POST";
  const headers = body === undefined ? {} : { "content-type": "application/json" };
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, headers, agent, timeout }, resolve);
    sent.on("timeout", () => sent.destroy(new Error("no answer in time")));
    sent.on("error", reject).end(body);
  });
}
