/**
 * The session in which this replica forwards commands (sessions-10). It numbers them, and finds
 * them again when their entries are applied here.
 */

import type { Index } from "@holdfast/raft";
import { maybe } from "../maybe.ts";
import { SerialMap } from "../pending/serial-map.ts";
import { type OpenCommand, SESSION_WINDOW } from "../sessions/sessions.ts";
import { type CommandPlace, type ServiceCommand, withAfter } from "../wire/service-command.ts";
import type { Proposal } from "./proposal.ts";

const TTL_MS = 3_600_000;
/** Long enough for a command to be sent and applied, in a cluster with the default timeouts. */
const SHORT_TTL_MS = 5000;

export class LocalSession<R> {
  /** The next time to request a session. */
  requestAt = 0;
  readonly #client: number;
  /** Counts the sessions that were requested. */
  #nth = 0;
  #isRequested = false;
  /** 0 while there is no session. */
  #id: Index = 0;
  /** The numbers from here on are free. */
  #next = 1;
  /** The lowest number without an answer. */
  #floor = 1;
  /** The proposals without an answer, by number. */
  #open = new SerialMap<Proposal<R>>();

  /**
   * `client` is the random word of this start. The number of the start wouldn't do: an old copy of
   * the directory repeats it, and would take the answers of another process for its own.
   */
  constructor(client: number) {
    this.#client = client;
  }

  get isOpen(): boolean {
    return this.#id !== 0;
  }

  /** How many more commands it may number before older ones have their answers (sessions-4). */
  get room(): number {
    return SESSION_WINDOW - (this.#next - this.#floor);
  }

  /** The request to open the session. It may be repeated. */
  request(): ServiceCommand {
    if (!this.#isRequested) this.#nth++;
    this.#isRequested = true;
    const ttlMs = maybe?.("sessions: open one that ends soon") ? SHORT_TTL_MS : TTL_MS;
    return { kind: "open", client: this.#client, nth: this.#nth, ttlMs };
  }

  /** A session was opened, perhaps this one. */
  opened(id: Index, { client, nth }: OpenCommand): void {
    if (this.#id !== 0 || client !== this.#client || nth !== this.#nth) return;
    this.#id = id;
    this.#next = 1;
    this.#floor = 1;
  }

  /** What to send for this proposal, each time. The session must be open and have room. */
  commandFor(proposal: Proposal<R>, after = 0): ServiceCommand {
    if (proposal.seq === 0) {
      proposal.seq = this.#next++;
      this.#open.set(proposal.seq, proposal);
    }
    const { seq, command, refusal } = proposal;
    const session = this.#id;
    const floor = this.#floor;
    if (refusal !== undefined) return { kind: "settle", session, seq, floor };
    const apply = { kind: "apply", session, seq, floor, command } as const;
    return after === 0 ? apply : withAfter(apply, after);
  }

  placeOf({ seq }: Proposal<R>): CommandPlace {
    return { session: this.#id, seq };
  }

  /** The proposal with this id, if it has no answer yet. */
  find({ session, seq }: CommandPlace): Proposal<R> | undefined {
    return session === this.#id ? this.#open.get(seq) : undefined;
  }

  /** The proposal has its answer, or was never sent. */
  remove(proposal: Proposal<R>): void {
    if (this.#open.take(proposal.seq) === undefined) return;
    proposal.seq = 0;
    while (this.#floor < this.#next && !this.#open.has(this.#floor)) this.#floor++;
  }

  /** The session has ended. Returns the proposals in it, which are no longer in any. */
  end(): readonly Proposal<R>[] {
    const proposals = [...this.#open.values()];
    for (const proposal of proposals) proposal.seq = 0;
    this.#open = new SerialMap();
    this.#id = 0;
    this.#isRequested = false;
    return proposals;
  }
}
