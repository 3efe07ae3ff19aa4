/** All clients of a member. */

import type { Clock, Timer } from "@holdfast/replica";
import type { ClientHost, Guard } from "./client-host.ts";
import type { Line } from "./line.ts";
import { encodePacket } from "./packets.ts";
import { ServedClient } from "./served-client.ts";

/** An idle client costs a few KB, and a file descriptor. */
const CLIENTS_MAX = 10_000;
const CHECK_MS = 500;
/** Checks without a leader until the clients go to another member. An election is faster. */
const LOST_CHECKS = 4;

export class ClientService {
  readonly #host: ClientHost;
  readonly #clock: Clock;
  readonly #clients = new Set<ServedClient>();
  #timer: Timer | undefined;
  #checksWithoutLeader = 0;
  #members: string;

  constructor(host: ClientHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
    this.#members = host.members.join();
    this.#check();
  }

  /** Clients that are connected. */
  get size(): number {
    return this.#clients.size;
  }

  /**
   * Serves the client at the other end of this line. Pass its packets to `received`, and call
   * `closed` at the end. `isTrusted`: see `ClientHost.operate`.
   */
  serve(
    line: Line,
    isTrusted: boolean,
    guard: Guard = () => undefined,
  ): Pick<ServedClient, "received" | "closed"> {
    const client = new ServedClient(this.#host, line, isTrusted, guard);
    if (this.#clients.size >= CLIENTS_MAX) {
      line.send(encodePacket(0, "refused", `It has ${CLIENTS_MAX} clients, and takes no more`));
      line.close();
    }
    this.#clients.add(client);
    return {
      received: (packet) => client.received(packet),
      closed: () => {
        this.#clients.delete(client);
        client.closed();
      },
    };
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    this.#timer = this.#clock.setTimer(CHECK_MS, () => {
      const { isLed } = this.#host;
      this.#checksWithoutLeader = isLed ? 0 : this.#checksWithoutLeader + 1;
      if (this.#checksWithoutLeader >= LOST_CHECKS) {
        for (const client of this.#clients) client.sendAway();
      }
      const members = this.#host.members.join();
      if (members !== this.#members) for (const client of this.#clients) client.tellMembers();
      this.#members = members;
      this.#check();
    });
  }
}
