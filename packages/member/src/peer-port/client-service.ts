/** All clients of a member. */

import { encodePacket, type Line } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import type { Clock, Timer } from "@holdfast/replica";
import type { Guard } from "../peers/client-guard.ts";
import type { ClientHost } from "./client-host.ts";
import { Inlet, Intake } from "./intake.ts";
import { ServedClient, type View } from "./served-client.ts";

/** An idle client costs a few KB, and a file descriptor. */
const CLIENTS_MAX = 10_000;
/** No clients move to a leader that has more. That leaves space for operators and failovers. */
const ATTRACTED_MAX = CLIENTS_MAX / 2;
const CHECK_MS = 500;
/** Checks without a leader until the clients go to another member. An election is faster. */
const LOST_CHECKS = 4;
/** A former leader sends its clients away sooner: it has probably lost its majority. */
const LOST_CHECKS_OF_LEADER = 2;
/**
 * A follower is behind if it hasn't applied what was committed this many checks ago, whatever the
 * cause. It counts checks instead of time, so that a single pause of its process moves no client.
 * A busy event loop alone doesn't count: all watchers would move, and could fill the leader's link.
 */
const BEHIND_CHECKS = 3;
const NO_LEADER = "This member has no leader";
const NO_SPACE = "This member has no space left on its disk";

/** What the member's end of a connection is told. */
interface ServedLine {
  /** See `Inlet.mayRead`. */
  mayRead(packetBytes: number, resume: () => void): boolean;
  received(packet: Uint8Array): void;
  closed(): void;
}

export class ClientService {
  readonly #host: ClientHost;
  readonly #clock: Clock;
  readonly #clients = new Set<ServedClient>();
  readonly #intake: Intake;
  #timer: Timer | undefined;
  /** Checks without a leader that may still pass. */
  #checksLeft = LOST_CHECKS;
  /** The leader's commit index at each of the last checks, oldest first. */
  readonly #commits: number[] = Array.from({ length: BEHIND_CHECKS }, () => 0);
  #isBehind = false;

  constructor(host: ClientHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
    // Calls may take as much memory as the answers that wait.
    this.#intake = new Intake(clock, host.cluster?.unsent.bytesMax);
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
  serve(line: Line, isTrusted: boolean, guard: Guard = () => undefined): ServedLine {
    const { calls } = this.#intake;
    const client = new ServedClient(this.#host, line, isTrusted, guard, () => this.#view(), calls);
    const inlet = new Inlet(this.#intake, line, (packet) => client.received(packet));
    if (this.#clients.size >= CLIENTS_MAX) {
      line.send(encodePacket(0, "refused", `It has ${CLIENTS_MAX} clients, and takes no more`));
      line.close();
    }
    this.#clients.add(client);
    return {
      mayRead: (packetBytes, resume) => inlet.mayRead(packetBytes, resume),
      received: (packet) => inlet.received(packet),
      closed: () => {
        this.#clients.delete(client);
        inlet.closed();
        client.closed();
      },
    };
  }

  close(): void {
    this.#timer?.cancel();
  }

  #view(): View {
    const { members, leader: known } = this.#host;
    const isListed = typeof known !== "string" || members.includes(known);
    assert(isListed, "client service: the leader is not among the members");
    const leader = known === true && this.#clients.size > ATTRACTED_MAX ? undefined : known;
    const isBehind = this.#isBehind;
    return { members, leader, isBehind, key: `${members} ${leader} ${isBehind}` };
  }

  #checkProgress(): void {
    const { progress } = this.#host;
    const goal = this.#commits.shift() ?? 0;
    this.#commits.push(progress?.leaderCommit ?? 0);
    this.#isBehind =
      progress !== undefined && (progress.leaderCommit === undefined || progress.applied < goal);
  }

  #check(): void {
    this.#timer = this.#clock.setTimer(CHECK_MS, () => {
      const { isLed, isFull, leader } = this.#host;
      this.#checkProgress();
      this.#intake.check();
      if (!isLed || isFull) this.#checksLeft--;
      else this.#checksLeft = leader === true ? LOST_CHECKS_OF_LEADER : LOST_CHECKS;
      const view = this.#view();
      for (const client of this.#clients) {
        if (client.turnAway()) continue;
        if (this.#checksLeft <= 0) client.sendAway(isFull ? NO_SPACE : NO_LEADER);
        client.tell(view);
      }
      this.#check();
    });
  }
}
