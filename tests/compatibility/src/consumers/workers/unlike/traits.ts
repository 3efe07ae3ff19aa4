/** Draws from a seed how the processes on one directory differ. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { PREVIOUS_RELEASE } from "../../../checkout.ts";

/** `stranger` is a user who may not read the data. */
export type User = "service" | "root" | "stranger";

export interface Traits {
  /**
   * A worker runs until it is stopped. A script makes a few calls and closes, and a crasher dies
   * while it holds a lock.
   */
  readonly kind: "worker" | "script" | "crasher";
  readonly user: User;
  /** Whether it calls `connect({ dir })` in place of `share`, and so must never run the member. */
  readonly isClient: boolean;
  /** The earlier release that it runs, in place of the working tree. */
  readonly release: string | undefined;
  /** A container has its own network, process IDs and host name. */
  readonly isContainer: boolean;
  /** Whether it reaches the directory through a symbolic link. */
  readonly hasOtherPath: boolean;
  /** Only a script may lack the machine. */
  readonly hasMachine: boolean;
  readonly hasBackup: boolean;
  /** Whether it has the option `listen`. */
  readonly hasFixedPort: boolean;
  readonly snapshotEntries: number | undefined;
  /** How long each run of its frequent job blocks the event loop. */
  readonly blocksMs: number;
}

export class Dice {
  readonly #seed: number;
  #throws = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  below(limit: number): number {
    const hash = createHash("sha256")
      .update(`${this.#seed} ${this.#throws++}`)
      .digest();
    return hash.readUInt32LE(0) % limit;
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<T>(choices: readonly T[]): T {
    const [choice] = choices.slice(this.below(choices.length));
    assert.ok(choices.length > 0, "pick: no choices");
    return choice as T;
  }
}

/** With `mayBeOld`, most processes run the previous release. */
export function drawTraits(dice: Dice, kind: Traits["kind"], mayBeOld: boolean): Traits {
  const isOld = mayBeOld && !dice.oneIn(3);
  const isContainer = dice.oneIn(2);
  const user = dice.pick<User>(
    kind === "worker" ? ["service", "service", "service", "root"] : ["service", "root"],
  );
  return {
    kind,
    user,
    isClient: false,
    release: isOld ? PREVIOUS_RELEASE : undefined,
    isContainer,
    hasOtherPath: dice.oneIn(3),
    hasMachine: kind === "worker" || dice.oneIn(2),
    hasBackup: dice.oneIn(kind === "worker" ? 2 : 4),
    hasFixedPort: dice.oneIn(3),
    snapshotEntries: dice.pick([undefined, 50, 10_000]),
    blocksMs: dice.pick([0, 0, 50, 400]),
  };
}

/** `connect({ dir })` takes none of a member's options. */
export const OF_CLIENT: Partial<Traits> = {
  isClient: true,
  hasBackup: false,
  hasFixedPort: false,
  snapshotEntries: undefined,
};

/** Such as `worker of root, container, backup`. */
export function describeTraits(traits: Traits): string {
  const words = [
    `${traits.kind} of ${traits.user}`,
    traits.isClient && "client",
    traits.release && `release ${traits.release}`,
    traits.isContainer && "container",
    traits.hasOtherPath && "other path",
    !traits.hasMachine && "no machine",
    traits.hasBackup && "backup",
    traits.hasFixedPort && "listen",
    traits.snapshotEntries !== undefined && `everyEntries ${traits.snapshotEntries}`,
    traits.blocksMs > 0 && `blocks ${traits.blocksMs} ms`,
  ];
  return words.filter(Boolean).join(", ");
}
