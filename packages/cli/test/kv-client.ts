/** A client of the HTTP API that reports writes as acknowledged, not applied, or unknown. */

import { Agent, request as httpRequest, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";

export type PutOutcome =
  | { readonly kind: "acknowledged"; readonly revision: number }
  /** Safe to try again. */
  | { readonly kind: "not-applied"; readonly why: string }
  | { readonly kind: "unknown"; readonly why: string };

export interface StoredPair {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
  readonly version: number;
}

/** Longer than the server's time limit. */
const CLIENT_TIMEOUT_MS = 8000;

interface Answer {
  readonly status: number | undefined;
  readonly body: unknown;
}

const agent = new Agent({ keepAlive: true });

/** Not `fetch`, which takes more CPU time than the servers do for a request. */
async function post(url: string, path: string, body: object): Promise<Answer> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = httpRequest(
      url + path,
      { method: "POST", agent, timeout: CLIENT_TIMEOUT_MS },
      resolve,
    );
    sent.on("timeout", () => sent.destroy(new Error("no answer in time")));
    sent.on("error", reject).end(JSON.stringify(body));
  });
  return { status: response.statusCode, body: await json(response) };
}

export async function put(url: string, key: string, value: string): Promise<PutOutcome> {
  try {
    const response = await post(url, "/v3/kv/put", { key: base64(key), value: base64(value) });
    const body = response.body as { header?: { revision: string }; message?: string };
    if (response.status === 200 && body.header !== undefined) {
      return { kind: "acknowledged", revision: Number(body.header.revision) };
    }
    const why = `${response.status} ${body.message ?? ""}`;
    const isCertain = response.status === 503 || response.status === 429;
    return { kind: isCertain ? "not-applied" : "unknown", why };
  } catch (error) {
    const why = reasonOf(error);
    return { kind: why === "ECONNREFUSED" ? "not-applied" : "unknown", why };
  }
}

/** Returns undefined if the server couldn't answer. */
export async function range(
  url: string,
  request: { readonly key: string; readonly rangeEnd?: string; readonly serializable?: boolean },
): Promise<{ revision: number; pairs: StoredPair[] } | undefined> {
  const response = await post(url, "/v3/kv/range", {
    key: base64(request.key),
    range_end: base64(request.rangeEnd ?? ""),
    serializable: request.serializable ?? false,
  }).catch(() => undefined);
  if (response?.status !== 200) return undefined;
  const body = response.body as {
    header: { revision: string };
    kvs?: { key: string; value?: string; mod_revision: string; version: string }[];
  };
  const pairs = (body.kvs ?? []).map((kv) => ({
    key: plain(kv.key),
    value: plain(kv.value ?? ""),
    modRevision: Number(kv.mod_revision),
    version: Number(kv.version),
  }));
  return { revision: Number(body.header.revision), pairs };
}

function base64(text: string): string {
  return Buffer.from(text, "latin1").toString("base64");
}

function plain(encoded: string): string {
  return Buffer.from(encoded, "base64").toString("latin1");
}

function reasonOf(error: unknown): string {
  if (error instanceof Error && "code" in error) return String(error.code);
  return String(error);
}
