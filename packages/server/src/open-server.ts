/** Opens a server: a member, and the API for clients in front of it. */

import type { Machine } from "holdfast";
import { checkNames, NODE_OPTIONS, openMember, readOptions } from "holdfast/internal";
import type { NodeOptions } from "holdfast/replica";
import { checkServeOptions, type HoldfastServer, type ServeOptions, startServer } from "./serve.ts";

/** The options of `openNode`, and those for clients. */
export interface ServerOptions
  extends Omit<NodeOptions<unknown>, "machine" | "signal">,
    Omit<ServeOptions, "listen"> {
  /** As `listen` in `serve`. */
  readonly client: ServeOptions["listen"];
  /** As in `open`. Its commands and queries are for `connect`. Default: none. */
  readonly machine?: Machine<object, object, object>;
  /** Bytes of history to keep. Default: a quarter of the quota, from 6 MB to 256 MB. */
  readonly historyBytesMax?: number;
  /** As in `open`. */
  readonly quotaBytes?: number;
}

const NAMES = {
  ...NODE_OPTIONS,
  client: true,
  clientNames: true,
  requestTimeoutMs: true,
  advertise: true,
  clientTls: true,
  etcd: true,
  historyBytesMax: true,
  quotaBytes: true,
};

/**
 * Opens a member and serves it. Closing the server closes both. Rejects like `open` and `serve`,
 * and leaves nothing open then.
 */
export async function openServer(options: ServerOptions): Promise<HoldfastServer> {
  checkNames("", options, NAMES);
  const { client, clientNames, requestTimeoutMs, advertise, clientTls, etcd, ...others } =
    readOptions(options);
  const served = { listen: client, clientNames, requestTimeoutMs, advertise, clientTls, etcd };
  const settings = checkServeOptions(served, "client");
  const ignoresCertificateNames = etcd?.ignoresCertificateNames;
  const member = await openMember({ ...others, isServer: true, ignoresCertificateNames });
  try {
    return await startServer(member, settings, () => member.close());
  } catch (error) {
    await member.close();
    throw error;
  }
}
