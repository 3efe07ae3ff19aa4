/** Requests with any headers and certificates, which `fetch` doesn't allow. */

import { readFileSync } from "node:fs";
import { type IncomingMessage, request as plainRequest } from "node:http";
import { type RequestOptions, request as secureRequest } from "node:https";
import type { TlsOptions } from "holdfast";

type Options = RequestOptions & { readonly body?: string | undefined };

export function pemOf(files: TlsOptions): { cert: Buffer; key: Buffer; ca: Buffer } {
  const { certificateFile, keyFile, caFile } = files;
  const ca = readFileSync(caFile);
  return { cert: readFileSync(certificateFile), key: readFileSync(keyFile), ca };
}

/** A POST if there is a body. Resolves once the response has begun. */
export function begin(url: string, { body, ...options }: Options = {}): Promise<IncomingMessage> {
  const request = url.startsWith("https") ? secureRequest : plainRequest;
  const method = body === undefined ? "GET" : "POST";
  return new Promise((resolve, reject) => {
    request(url, { method, agent: false, ...options }, resolve)
      .on("error", reject)
      .end(body);
  });
}

/** The status and the first chunk, so that it also works for streams. */
export async function ask(
  url: string,
  options?: Options,
): Promise<{ status: number; text: string }> {
  const response = await begin(url, options);
  const status = response.statusCode ?? 0;
  for await (const chunk of response) return { status, text: String(chunk) };
  return { status, text: "" };
}
