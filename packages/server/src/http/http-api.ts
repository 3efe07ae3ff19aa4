/**
 * The ports for clients: checks and reads requests of HTTP/1 and HTTP/2, sends responses, enforces
 * limits, and lets running requests finish on close.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Address } from "@holdfast/node";
import {
  clearInterval,
  clearTimeout,
  nextTurn,
  setInterval,
  setTimeout,
  sleep,
} from "@holdfast/node";
import type { Engine } from "../grpc/engine.ts";
import type { GrpcApi } from "../grpc/grpc-api.ts";
import { ownHttp2 } from "../http2/own-http2.ts";
import { Backlog } from "../rpc/backlog.ts";
import { ClientConnections } from "./client-connections.ts";
import { ClientNames, type ClientNamesOptions } from "./client-names.ts";
import type { ClientTls } from "./client-tls.ts";
import { callOf } from "./http-call.ts";
import type { HttpRequest, HttpResponse } from "./http-messages.ts";
import { Http2Connections } from "./http2-connections.ts";
import { Http2Stream } from "./http2-stream.ts";
import { Listeners, type Port, urlOf } from "./listeners.ts";
import { connectionsAllowed } from "./open-files.ts";
import type { PathToken } from "./path-token.ts";
import { RequestBodies } from "./request-bodies.ts";
import { ResponseWriter } from "./response-writer.ts";
import { isForClients, isForMonitors, type Route, type Routes, routeFor } from "./routes.ts";

export interface HttpOptions extends ClientNamesOptions {
  readonly address: Port;
  readonly otherPorts?: readonly Port[];
  /** Needed if a port has TLS. */
  readonly clientTls?: ClientTls | undefined;
  /** If set, only the paths that begin with this token are served. */
  readonly token?: PathToken | undefined;
  /** Larger bodies are rejected. Default 2 MiB and 64 KiB. */
  readonly bodyBytesMax?: number;
  /**
   * A client that sends no request or reads nothing for this long is disconnected. Default 30,000.
   */
  readonly stallMs?: number;
  /** Maximum connections. By default derived from the limit of open files. */
  readonly connectionsMax?: number;
  readonly backlog?: Backlog;
  readonly grpc?: GrpcApi;
  /** For HTTP/2. Default: our own. */
  readonly engine?: Engine | undefined;
  /** While this is true, only operators are served: health, status and the page. */
  readonly isRemoved?: () => boolean;
  /** Called when it begins to close. */
  readonly onClose?: () => void;
}

type Run = <T>(work: () => T) => T | Promise<T>;

/** etcd's limit of 1.5 MiB, as base64 and with some JSON around it. */
const BODY_BYTES_MAX = (2 << 20) + (64 << 10);
/** Systems report late that a slow client has read something. This allows for 50 kB/s and more. */
const STALL_MS = 30_000;

/** Time limits for receiving the headers of a request and the whole request. */
const HEADERS_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** Interval at which these limits are checked. */
const CHECK_EVERY_MS = 1000;

/** Time for requests that were sent before the client knew that the server closes. */
const LAST_REQUEST_MS = 500;

/** Share of the connections that watches and event streams may take. */
const STREAMS_SHARE = 1 / 2;

export class HttpApi {
  readonly #options: HttpOptions;
  readonly #listeners: Listeners;
  readonly #server: Server;
  readonly #routes: Routes;
  readonly #metricsRoutes: Routes;
  readonly #metricsSockets = new WeakSet<Socket>();
  readonly #names: ClientNames;
  readonly #connections: ClientConnections;
  readonly #http2: Http2Connections;
  readonly #bodies: RequestBodies;
  readonly #responses: ResponseWriter;
  readonly #checks: NodeJS.Timeout;
  /** False once `close` has ended the idle connections. */
  #keepsIdle = true;

  private constructor(routes: Routes, options: HttpOptions) {
    this.#options = options;
    this.#routes = routes;
    this.#metricsRoutes = {
      get: (path) => (isForMonitors(path) ? routes.get(path) : undefined),
    };
    this.#names = new ClientNames(options);
    this.#bodies = new RequestBodies(options.bodyBytesMax ?? BODY_BYTES_MAX);
    const stallMs = options.stallMs ?? STALL_MS;
    const connectionsMax = options.connectionsMax ?? connectionsAllowed();
    const streamsMax = Math.ceil(connectionsMax * STREAMS_SHARE);
    const { backlog = new Backlog(), engine = ownHttp2(backlog), onLine = () => {} } = options;
    this.#responses = new ResponseWriter(stallMs, streamsMax, backlog);
    const timing = { connectionsCheckingInterval: CHECK_EVERY_MS };
    this.#server = createServer(timing, (request, response) => {
      void this.#connections.answer(request.socket, () => this.#serveHttp1(request, response));
    });
    this.#server.requestTimeout = REQUEST_TIMEOUT_MS;
    this.#server.headersTimeout = Math.min(stallMs, HEADERS_TIMEOUT_MS);
    // As in etcd, idle connections stay: a write that crossed their end would have an unknown
    // outcome. `ClientConnections` closes them when it needs their place.
    this.#server.keepAliveTimeout = 0;
    this.#connections = new ClientConnections(connectionsMax, onLine);
    this.#http2 = new Http2Connections({
      engine,
      backlog,
      stallMs,
      connections: this.#connections,
      serve: (stream) => this.#serve(stream, stream, (work) => stream.run(work)),
    });
    this.#listeners = new Listeners({
      connections: this.#connections,
      silenceMs: this.#server.headersTimeout,
      onLine,
      serve: (socket, protocol, port) => this.#accept(socket, protocol, port),
    });
    this.#checks = setInterval(() => {
      if (this.#isRemoved) this.#http2.close();
    }, CHECK_EVERY_MS).unref();
  }

  /** Starts listening. Rejects with `AddressInUseError`, `AddressError` or `TlsError`. */
  static async open(routes: Routes, options: HttpOptions): Promise<HttpApi> {
    const { address, otherPorts = [], clientTls } = options;
    const api = new HttpApi(routes, options);
    // Node checks the time limits of requests from then on.
    api.#server.emit("listening");
    try {
      await api.#listeners.open([address, ...otherPorts], clientTls);
    } catch (error) {
      await api.close(0);
      throw error;
    }
    return api;
  }

  /** The first address that it listens on, with the actual port. */
  get address(): Address {
    const [{ host, port } = this.#options.address] = this.#listeners.ports;
    return { host, port };
  }

  /** Where it listens for clients, with the actual ports. */
  get urls(): readonly string[] {
    return this.#listeners.ports.filter(({ isForMetrics }) => !isForMetrics).map(urlOf);
  }

  /** Number of open event streams. */
  get eventReaders(): number {
    return this.#responses.endless;
  }

  /**
   * Rejects new connections and waits up to `graceMs` for running requests.
   *
   * A request may be on its way on a connection that seems idle. If that is closed, the client
   * doesn't know the outcome. So idle connections stay open for a moment, and the next response on
   * them tells the client to use another one.
   */
  async close(graceMs: number): Promise<void> {
    this.#options.onClose?.();
    clearInterval(this.#checks);
    this.#responses.close();
    // Whatever has arrived already is accepted and read in this turn.
    await nextTurn();
    // By now, watches have sent their error line, unless their clients have stopped reading.
    this.#responses.breakOffEndless();
    this.#http2.close();
    const closed = this.#listeners.close();
    const force = setTimeout(() => this.#connections.closeAll(), graceMs);
    await Promise.race([closed, sleep(LAST_REQUEST_MS, { ref: false })]);
    await nextTurn();
    this.#keepsIdle = false;
    this.#server.close();
    this.#listeners.closeSilent();
    await closed;
    clearTimeout(force);
  }

  /** Clients go to another member if their connection fails, but not after an error response. */
  get #isRemoved(): boolean {
    return this.#options.isRemoved?.() === true;
  }

  #accept(socket: Socket, protocol: "http1" | "http2", { isForMetrics = false }: Port): void {
    if (isForMetrics) this.#metricsSockets.add(socket);
    if (protocol === "http2") {
      if (this.#isRemoved) this.#http2.serveWithoutGrpc(socket);
      else this.#http2.serve(socket, isForMetrics ? undefined : this.#options.grpc);
      return;
    }
    // A client may end its side before it has the response.
    socket.allowHalfOpen = true;
    this.#server.emit("connection", socket);
    socket.resume();
  }

  async #serveHttp1(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // A response gets the socket after the one before it. If that ends the connection, it never
    // does, and never closes: nothing would end the call.
    if (response.socket === null) await new Promise((resolve) => response.once("socket", resolve));
    await this.#serve(request, response, (work) => {
      this.#connections.setBusy(request.socket, true);
      return work();
    });
    // A response that began before the stop has told its client to keep the connection.
    if (!this.#keepsIdle) request.socket.destroySoon();
  }

  /** Never rejects. `run` is given the work of the route once the request is complete. */
  async #serve(request: HttpRequest, response: HttpResponse, run: Run): Promise<void> {
    if (this.#isRemoved && isForClients(request.url ?? "")) {
      response.destroy();
      return;
    }
    const call = callOf(request, response);
    try {
      // In HTTP/2 a refusal resets the rest of its request, and curl then drops the response.
      const refusesLate = request instanceof Http2Stream && "content-length" in request.headers;
      const early = refusesLate ? undefined : this.#routeFor(request);
      await this.#bodies.read(request, async (body) => {
        const route = early ?? this.#routeFor(request);
        const result = await run(() => route.handle(body, call, request));
        if ("chunks" in result) await this.#responses.stream(response, result);
        else await this.#responses.send(response, result);
      });
    } catch (error) {
      call.signal.fire();
      await this.#responses.fail(response, error);
    }
  }

  /** Throws `RpcError`. */
  #routeFor({ method = "", url = "", headers, socket }: HttpRequest): Route {
    // Monitors find members by any name, and their port has no keys to protect.
    if (this.#metricsSockets.has(socket)) return routeFor(this.#metricsRoutes, method, url);
    this.#names.check(headers, "encrypted" in socket);
    return (
      this.#options.token?.routeFor(this.#routes, method, url) ??
      routeFor(this.#routes, method, url)
    );
  }
}
