/** Opens a server: a member, and the API for clients in front of it. */

import type { BackupOptions, InternalNodeOptions, Machine, NodeOptions } from "@holdfast/node";
import {
  announce,
  checkOptionsOf,
  contexts,
  type MemberSettings,
  openDiscovering,
  openMember,
  optionsFor,
  readOptions,
} from "@holdfast/node";
import {
  checkServeOptions,
  type HoldfastServer,
  type InternalServeOptions,
  type RunningServer,
  type ServeOptions,
  startServer,
} from "./serve.ts";

/** The options of `openNode`, and those for clients. */
export interface ServerOptions
  extends Omit<NodeOptions<unknown>, "machine" | "signal">,
    Omit<ServeOptions, "listen">,
    MemberSettings {
  /** As `listen` in `serve`. Default: no port for clients, so only the peer port is open. */
  readonly client?: ServeOptions["listen"] | undefined;
  /** As in `open`. Its commands and queries are for `connect`. Default: none. */
  readonly machine?: Machine<object, object, object> | undefined;
  /** As in `open`. */
  readonly backup?: BackupOptions | undefined;
}

/** The options of `openServer`, with those that only `holdfast serve` sets. */
export interface InternalServerOptions
  extends ServerOptions,
    Pick<InternalServeOptions, "etcd">,
    Pick<InternalNodeOptions<unknown>, "foundingMark"> {}

/** The options of a server that finds its peers by a DNS name, in place of a list. */
type Discovering<Options> = Omit<Options, "id" | "peers" | "listen"> & {
  readonly discover: string;
  readonly id?: number | undefined;
  readonly listen?: string | undefined;
};

/**
 * Opens a member and serves it. Closing the server closes both. Rejects like `open` and `serve`,
 * and leaves nothing open then. As in `open`, `discover` may take the place of the list.
 */
export function openServer(
  options: ServerOptions | Discovering<ServerOptions>,
): Promise<HoldfastServer> {
  return openServerInternally(options);
}

/** Does the work of `openServer`, with the options and the calls that `holdfast serve` needs. */
export async function openServerInternally(
  options: InternalServerOptions | Discovering<InternalServerOptions>,
): Promise<RunningServer> {
  checkOptionsOf("openServer", options);
  const given = readOptions(options);
  const served = optionsFor("serve", { ...given, listen: given.client });
  const settings = checkServeOptions(served, "client");
  const ignoresCertificateNames = given.etcd?.ignoresCertificateNames;
  const all = { ...given, isServer: true, ignoresCertificateNames };
  const member = announce(await (isDiscovering(all) ? openDiscovering(all) : openMember(all)));
  try {
    return await contexts.detach(() => startServer(member, settings, () => member.close()));
  } catch (error) {
    await member.close();
    throw error;
  }
}

function isDiscovering(options: object): options is { readonly discover: string } {
  return Reflect.get(options, "discover") !== undefined;
}
