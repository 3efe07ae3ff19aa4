/** One end of an import: a cluster with etcd's API, reached through any of its URLs. */

import type { SecureClientSessionOptions } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { Backoff } from "@holdfast/replica";
import {
  GrpcClient,
  GrpcStatusError,
  type Remote,
  SIGN_IN,
  type WithHeader,
} from "@holdfast/server";
import { CliError } from "../program/cli-error.ts";
import { oneLine, printError } from "../program/output.ts";

export interface EndpointOptions {
  /** The flag that names it: `from` or `to`. */
  readonly flag: string;
  readonly urls: readonly string[];
  readonly tls?: SecureClientSessionOptions | undefined;
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}

/** A connection can die without a word. A large answer may take any time while its bytes arrive. */
const SILENT_SECONDS_MAX = 20;
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

/** gRPC's codes for canceled, deadline exceeded, unavailable and unauthenticated. */
const PASSING_CODES = [1, 4, 14, 16];
const PASSING_TEXTS = /too many requests|revision of auth store is old|its response is lost/;

/** OpenSSL puts its reason between codes and the place in its source. */
const OF_OPENSSL = /^.*:SSL routines:\w*:([^:]+).*$/s;

/** A call has failed in a way that another try wouldn't change. */
export class Refusal extends CliError {}

export class Endpoint {
  /** 0 until it has answered. */
  clusterId = 0;
  /** How long calls try again while the cluster fails, in ms. */
  patienceMs: number = Number.POSITIVE_INFINITY;
  readonly #options: EndpointOptions;
  #connection: { readonly client: GrpcClient; readonly ready: Promise<void> } | undefined;
  #failures = 0;
  #failsSince: number | undefined;
  #isClosed = false;

  constructor(options: EndpointOptions) {
    this.#options = options;
  }

  /** Sends a request that may be carried out twice. Rejects with `CliError`. */
  call<Q extends object, R extends WithHeader>(
    remote: Remote<Q, R>,
    request: NoInfer<Q>,
  ): Promise<R> {
    return this.attempt(async (client) => {
      const response = await client.call(remote, request);
      this.#checkCluster(response);
      return response;
    });
  }

  /** Calls `use` until it succeeds, with a new connection after each failure that may pass. */
  async attempt<T>(use: (client: GrpcClient) => Promise<T>): Promise<T> {
    const backoff = new Backoff(performance, RETRY_MS, RETRY_MS_MAX);
    for (;;) {
      if (this.#isClosed) throw new CliError("The import has ended");
      const { client, ready } = this.#connect();
      const timer = closeWhenSilent(client);
      try {
        await ready;
        const result = await use(client);
        this.#answered();
        return result;
      } catch (error) {
        this.#failed(client, error);
      } finally {
        clearInterval(timer);
      }
      await sleep(backoff.next());
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.client.close();
  }

  get #url(): string {
    const { urls } = this.#options;
    return urls[this.#failures % urls.length] ?? "";
  }

  #connect(): { readonly client: GrpcClient; readonly ready: Promise<void> } {
    if (this.#connection !== undefined) return this.#connection;
    const client = new GrpcClient(this.#url, this.#options.tls);
    this.#connection = { client, ready: this.#signIn(client) };
    return this.#connection;
  }

  async #signIn(client: GrpcClient): Promise<void> {
    const { user } = this.#options;
    if (user !== undefined) client.metadata = { token: (await client.call(SIGN_IN, user)).token };
  }

  #checkCluster({ header }: WithHeader): void {
    const id = header?.clusterId || this.clusterId;
    this.clusterId ||= id;
    if (id === this.clusterId) return;
    throw new CliError(`${this.#url} is now another cluster: check --${this.#options.flag}`);
  }

  #answered(): void {
    if (this.#failsSince !== undefined && this.clusterId !== 0) printError(`${this.#url} answers`);
    this.#failsSince = undefined;
  }

  /** Throws unless there is to be another try. */
  #failed(client: GrpcClient, cause: unknown): void {
    if (!(cause instanceof GrpcStatusError) || this.#isClosed) throw cause;
    const { flag, urls } = this.#options;
    const reason = `--${flag} ${this.#url}: ${oneLine(cause.message.replace(OF_OPENSSL, "$1"))}`;
    if (!PASSING_CODES.includes(cause.status) && !PASSING_TEXTS.test(cause.message)) {
      throw new Refusal(reason + remedyFor(cause.message, flag), { cause });
    }
    // Calls that have failed together change the connection once.
    if (this.#connection?.client !== client) return;
    client.close();
    this.#connection = undefined;
    this.#failures++;
    if (this.clusterId === 0) {
      if (this.#failures < urls.length) return;
      const remedy = `check the URL, the --${flag}-* flags for TLS, and its log`;
      throw new CliError(`${reason}: ${remedy}`, { cause });
    }
    if (this.#failsSince === undefined) printError(`${reason}; trying again`);
    this.#failsSince ??= performance.now();
    if (performance.now() - this.#failsSince >= this.patienceMs) {
      throw new CliError(reason, { cause });
    }
  }
}

function closeWhenSilent(client: GrpcClient): NodeJS.Timeout {
  let [bytes, seconds] = [client.receivedBytes, 0];
  return setInterval(() => {
    seconds = client.receivedBytes === bytes ? seconds + 1 : 0;
    bytes = client.receivedBytes;
    if (seconds >= SILENT_SECONDS_MAX) client.close(`it has sent nothing for ${seconds} s`);
  }, 1000);
}

function remedyFor(message: string, flag: string): string {
  if (/user name is empty|permission denied/.test(message)) {
    return `: give a user with the role root in --${flag}-user`;
  }
  if (/unknown (method|service)/.test(message)) return ": it must be a server of this release";
  if (/space exceeded/.test(message)) return ": raise --quota-mb of its servers";
  const isLarge = /too large|larger than max/.test(message);
  return isLarge ? ": raise --max-request-bytes of its servers" : "";
}
