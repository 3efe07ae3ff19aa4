/**
 * The loads on the JSON gateway. Each caller has a connection of HTTP/1.1 and a key of its own.
 * The client is a bare socket, because `fetch` and `node:http` would take much of the CPU time.
 */

import { once } from "node:events";
import { connect, type Socket } from "node:net";

interface JsonLoadOptions {
  readonly addresses: readonly string[];
  readonly callers: number;
  readonly durationMs: number;
}

type Timing = Promise<{ readonly latenciesMs: readonly number[]; readonly tookMs: number }>;

const VALUE = Buffer.alloc(256).toString("base64");
/** All connections read into it, and take their bytes out at once. */
const INPUT = Buffer.allocUnsafe(64 << 10);

export function jsonPuts(options: JsonLoadOptions): Timing {
  return inLoops(options, "put", { value: VALUE }, '"revision":"');
}

export function jsonRanges(options: JsonLoadOptions): Timing {
  return inLoops(options, "range", {}, `"value":"${VALUE}"`);
}

/** Each response must have `expected` in its body. */
async function inLoops(
  { addresses, callers, durationMs }: JsonLoadOptions,
  method: string,
  fields: object,
  expected: string,
): Timing {
  const loops = await Promise.all(
    Array.from({ length: callers }, async (_, at) => {
      const key = Buffer.from(`/registry/things/${at}`).toString("base64");
      const connection = new Connection(addresses[at % addresses.length] ?? "");
      await once(connection.socket, "connect");
      await connection.send(connection.requestFor("put", { key, value: VALUE }));
      return { connection, request: connection.requestFor(method, { key, ...fields }) };
    }),
  );
  const latenciesMs: number[] = [];
  const began = performance.now();
  await Promise.all(
    loops.map(async ({ connection, request }) => {
      for (let now = performance.now(); now < began + durationMs; ) {
        const before = now;
        const body = await connection.send(request);
        if (!body.includes(expected)) throw new Error(`A ${method} has returned ${body}`);
        now = performance.now();
        latenciesMs.push(now - before);
      }
    }),
  );
  const tookMs = performance.now() - began;
  for (const { connection } of loops) connection.socket.destroy();
  return { latenciesMs, tookMs };
}

/** Has one request in flight at a time. */
class Connection {
  readonly socket: Socket;
  readonly #address: string;
  #received = "";
  #resolve: (body: string) => void = () => {};
  #reject: (error: Error) => void = () => {};

  constructor(address: string) {
    const { hostname: host, port } = new URL(`http://${address}`);
    const onread = { buffer: INPUT, callback: (length: number) => this.#read(length) };
    this.#address = address;
    this.socket = connect({ host, port: Number(port), noDelay: true, onread });
    this.socket.on("error", (error) => this.#reject(error));
    this.socket.on("end", () => this.#reject(new Error(`${address} has closed a connection`)));
  }

  requestFor(method: string, fields: object): Buffer {
    const body = JSON.stringify(fields);
    return Buffer.from(
      `POST /v3/kv/${method} HTTP/1.1\r\nHost: ${this.#address}\r\n` +
        `Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
  }

  /** Resolves with the body of the response. Rejects unless its status is 200. */
  send(request: Buffer): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      this.socket.write(request);
    });
  }

  #read(length: number): boolean {
    const text = this.#received + INPUT.toString("latin1", 0, length);
    const body = bodyOf(text);
    this.#received = body === undefined ? text : "";
    if (body === undefined) return true;
    if (text.startsWith("HTTP/1.1 200 ")) this.#resolve(body);
    else this.#reject(new Error(`${this.#address} has answered ${text}`));
    return true;
  }
}

/** Undefined until the response is complete. Both gateways state the length of a small body. */
function bodyOf(response: string): string | undefined {
  const bodyAt = response.indexOf("\r\n\r\n") + 4;
  if (bodyAt < 4) return undefined;
  const length = /\r\ncontent-length: (\d+)/i.exec(response)?.[1];
  if (length === undefined) throw new Error(`A response has no length: ${response}`);
  return response.length < bodyAt + Number(length) ? undefined : response.slice(bodyAt);
}
