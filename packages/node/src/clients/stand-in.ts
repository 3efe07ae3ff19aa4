/** The client that keeps the names of tasks which are still working after `close`. */

import { randomInt } from "node:crypto";
import { ClientPort, type Dialer, type StandIn } from "@holdfast/library";
import { ClientDialer } from "../network/client-lane.ts";
import { openTransport } from "../network/open-transport.ts";
import type { Transport } from "../network/transport.ts";
import type { Access } from "../settings/access.ts";
import { backgroundClock } from "../system/clock.ts";

/** Resolves with undefined if there are no members to connect to. */
export async function openStandIn(
  members: readonly string[],
  access: Access,
): Promise<StandIn | undefined> {
  return members.length === 0 ? undefined : await openBackgroundPort(members, access);
}

/** Opens a client that doesn't keep the process alive. */
export async function openBackgroundPort(
  members: readonly string[],
  access: Access,
  dialerOn = (transport: Transport): Dialer => new ClientDialer(transport, { isBackground: true }),
): Promise<StandIn & { readonly port: ClientPort }> {
  const transport = await openTransport(access);
  const clock = backgroundClock();
  const port = new ClientPort({
    members,
    clock,
    dialer: dialerOn(transport),
    random: () => randomInt(2 ** 47) / 2 ** 47,
  });
  return {
    port,
    store: port.store,
    clock,
    close: () => port.close().finally(() => transport.close?.()),
  };
}
