/** The client that keeps the names of tasks which are still working after `close`. */

import { randomInt } from "node:crypto";
import { ClientPort, type Dialer, type StandIn } from "@holdfast/cluster";
import { ClientDialer } from "../network/client-lane.ts";
import { openTls } from "../network/open-tls.ts";
import { PLAIN_TCP, type Transport } from "../network/transport.ts";
import { backgroundClock } from "../system/clock.ts";
import type { TlsOptions } from "../tls/credentials.ts";

/** Resolves with undefined if there are no members to connect to. */
export async function openStandIn(
  members: readonly string[],
  tls: TlsOptions | undefined,
): Promise<StandIn | undefined> {
  return members.length === 0 ? undefined : await openBackgroundPort(members, tls);
}

/** Opens a client that doesn't keep the process alive. */
export async function openBackgroundPort(
  members: readonly string[],
  tls: TlsOptions | undefined,
  dialerOn = (transport: Transport): Dialer => new ClientDialer(transport, { isBackground: true }),
): Promise<StandIn & { readonly port: ClientPort }> {
  const transport = tls && (await openTls(tls, undefined));
  const clock = backgroundClock();
  const port = new ClientPort({
    members,
    clock,
    dialer: dialerOn(transport ?? PLAIN_TCP),
    random: () => randomInt(2 ** 47) / 2 ** 47,
  });
  return {
    port,
    store: port.store,
    clock,
    close: () => port.close().finally(() => transport?.close()),
  };
}
