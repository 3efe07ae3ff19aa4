/** Opens a server: a node that replicates the key-value store, and the HTTP API for clients. */

import { HistoryLimit } from "@holdfast/cluster/internal";
import type { CommandResponse } from "@holdfast/kv";
import { bareAddresses, formatAddress, parseAddress, standardErrorLog } from "holdfast/internal";
import { type HoldfastNode, type NodeOptions, type NodeStatus, openNode } from "holdfast/replica";
import { HttpApi } from "./http/http-api.ts";
import { KvService } from "./service/kv-service.ts";
import { NodeHistory } from "./service/node-history.ts";
import { ServedStore } from "./service/served-store.ts";

/** The options of `openNode`, and those for clients. */
export interface ServerOptions extends Omit<NodeOptions<unknown>, "machine" | "signal"> {
  /** `host:port` to listen on for clients. Port 0 chooses a free port. */
  readonly client: string;
  /**
   * Host names that clients may use, besides the host of `client`, `localhost` and IP addresses.
   */
  readonly clientNames?: readonly string[];
  /** Time limit for a request in ms. Default 5000. */
  readonly requestTimeoutMs?: number;
  /**
   * Bytes of keys and values that may be written between two compactions. Beyond it, the leader
   * drops the older half of the history: watches can't begin there any more, nor reads. Default
   * 256 MB.
   */
  readonly historyBytesMax?: number;
}

const REQUEST_TIMEOUT_MS = 5000;
const HISTORY_BYTES_MAX = 256e6;

/** Time for running requests to finish when the server closes. */
const CLOSE_GRACE_MS = 1000;

type KvNode = HoldfastNode<CommandResponse>;

/** A running server. Created by {@link openServer}. */
export class HoldfastServer {
  readonly #node: KvNode;
  readonly #api: HttpApi;

  /** Use {@link openServer} instead. */
  constructor(node: KvNode, api: HttpApi) {
    this.#node = node;
    this.#api = api;
  }

  /** Address for clients as `host:port`, with the actual port. */
  get address(): string {
    return formatAddress(this.#api.address);
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  /**
   * @internal Cuts the server off from its peers, or lets it join them again. For tests and
   * demonstrations.
   */
  setCutOff(isCutOff: boolean): void {
    this.#node.setCutOff(isCutOff);
  }

  /** Rejects new requests, waits up to a second for running ones, and closes the node. */
  async close(): Promise<void> {
    await this.#api.close(CLOSE_GRACE_MS);
    await this.#node.close();
  }
}

/**
 * Opens the node, then listens for clients. Rejects like `openNode`, and with `ADDRESS_IN_USE` or
 * `ADDRESS_UNUSABLE` for `client`. If it rejects, nothing stays open.
 */
export async function openServer(options: ServerOptions): Promise<HoldfastServer> {
  const {
    client,
    clientNames = [],
    requestTimeoutMs = REQUEST_TIMEOUT_MS,
    historyBytesMax = HISTORY_BYTES_MAX,
    ...others
  } = options;
  const address = parseAddress(bareAddresses(client));
  const machine = new ServedStore();
  const history = new NodeHistory(options.id);
  const node = await openNode({
    ...others,
    observe: (event) => {
      history.observe(event);
      options.observe?.(event);
    },
    machine: machine.machine,
  });
  const historyLimit = new HistoryLimit(machine.store, historyBytesMax);
  historyLimit.compact = (revision) => {
    const root = { user: "root", authRevision: machine.store.auth.revision };
    const command = machine.bytesOf({ kind: "compact", revision }, root);
    return node.propose(command, { timeoutMs: REQUEST_TIMEOUT_MS });
  };
  node.onCommitted((committed) => {
    history.commits.add(committed);
    historyLimit.check();
  });
  try {
    const service = new KvService({ node, machine, id: options.id, requestTimeoutMs, history });
    const names = [address.host, ...clientNames];
    const log = options.log ?? standardErrorLog();
    const onLine = (line: string): void => log.warn({ node: options.id }, line);
    return new HoldfastServer(node, await HttpApi.open({ service, address, names, onLine }));
  } catch (error) {
    await node.close();
    throw error;
  }
}
