/** Calls the HTTP API of a server, and says what is certain about the outcome. */

import { httpCall } from "@holdfast/testkit";
import type { StoreInput, StoreOutput } from "./store-model.ts";

export type Outcome =
  | {
      readonly kind: "done";
      readonly before: StoreOutput;
      readonly version: number;
      readonly revision: number;
    }
  /** Certainly without effect. */
  | { readonly kind: "refused" }
  | { readonly kind: "unknown"; readonly why: string };

/** Longer than the server's time limit. */
export const TIMEOUT_MS = 8000;
/** No leader, too many requests, or the server is stopping. */
const REFUSALS = [429, 503];

interface Pair {
  readonly value?: string;
  readonly version: string;
}

interface Body {
  readonly header?: { readonly revision: string };
  readonly kvs?: Pair[];
  readonly prev_kv?: Pair;
}

/** Writes a value and returns the one before, or only reads. */
export async function call(url: string, { key, value }: StoreInput): Promise<Outcome> {
  const path = value === null ? "range" : "put";
  const fields = value === null ? {} : { value: btoa(value), prev_kv: true };
  try {
    const request = JSON.stringify({ key: btoa(key), ...fields });
    const response = await httpCall(`${url}/v3/kv/${path}`, request, TIMEOUT_MS);
    const body = JSON.parse(response.text) as Body;
    if (REFUSALS.includes(response.status)) return { kind: "refused" };
    if (response.status !== 200) return { kind: "unknown", why: `status ${response.status}` };
    const pair = value === null ? body.kvs?.[0] : body.prev_kv;
    const before = pair === undefined ? null : atob(pair.value ?? "");
    const revision = Number(body.header?.revision ?? 0);
    return { kind: "done", before, version: Number(pair?.version ?? 0), revision };
  } catch (error) {
    const isRefused = (error as { readonly code?: string }).code === "ECONNREFUSED";
    return isRefused ? { kind: "refused" } : { kind: "unknown", why: String(error) };
  }
}
