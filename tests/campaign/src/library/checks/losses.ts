/** The loss of one member costs the holders in other processes nothing (locks-13). */

import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Calm } from "./calm.ts";

const LOSSES: readonly string[] = ["crash", "pause", "sleep", "partition"];
/** The promise is for an election of one round: the longest timeout, and the votes. */
const ELECTION_MS = 2200;

interface Loss {
  readonly at: number;
  readonly wasLeader: boolean;
  /** The elections before it. */
  readonly elections: number;
  /** The other processes, as far as all was well with them. */
  readonly others: readonly Program[];
}

export class Losses {
  readonly #world: World;
  readonly #calm: Calm;
  /** Undefined unless the last fault was the loss of one member of a healthy cluster. */
  #loss: Loss | undefined;

  constructor(world: World, calm: Calm) {
    this.#world = world;
    this.#calm = calm;
  }

  /** Call it before each fault. */
  begins(fault: string, program: Program): void {
    const { plan, programs, scheduler } = this.#world;
    const { elections } = this.#calm;
    const others = programs.filter((one) => one !== program && this.#calm.isFor(one, 0));
    const wasLeader = program.member?.parts?.replica.status().role === "leader";
    const isLoss = LOSSES.includes(fault) && program.node > 0 && plan.members >= 3;
    this.#loss = isLoss ? { at: scheduler.now, wasLeader, elections, others } : undefined;
  }

  /** Whether nothing else can have ended a lease of this process. */
  spares(program: Program): boolean {
    if (this.#loss?.others.includes(program) !== true) return false;
    const { wasLeader, elections } = this.#loss;
    return this.#calm.elections - elections <= Number(wasLeader);
  }

  /** Whether the lost member has led, and the first round of an election hasn't replaced it. */
  get isElectionSlow(): boolean {
    if (this.#loss?.wasLeader !== true) return false;
    const { at, elections } = this.#loss;
    return this.#calm.elections === elections || this.#calm.electedAt - at > ELECTION_MS;
  }
}
