/** The explorer with the options of release fc882c7, which planted bugs by hooks. */

import * as explorer from "@holdfast/explorer";
import type { Effects, Input, Raft, StepResult } from "@holdfast/raft";

/** Each hook runs between the core and its driver. A hook that is left out changes nothing. */
export interface Plant {
  /** What the core gets instead of `input`, which may be nothing. */
  readonly inputs?: (raft: Raft, input: Input) => readonly Input[];
  /** Alters the state after the step that took `input`. */
  readonly stepped?: (raft: Raft, input: Input) => void;
  /** What the driver gets instead of `effects`. */
  readonly effects?: (raft: Raft, effects: Effects) => Effects;
}

/** The core as it is. */
export const SOUND: Plant = {};

interface PlantOptions {
  readonly plant?: Plant;
  /** The former name of `ignored`. */
  readonly unwatched?: readonly explorer.Invariant[];
}

export type ExploreOptions = explorer.ExploreOptions & PlantOptions;
export type ReplayOptions = explorer.ReplayOptions & PlantOptions;

export function explore(options: ExploreOptions): explorer.Report {
  return explorer.explore(withCore(options));
}

export function replay(options: ReplayOptions): explorer.Replay {
  return explorer.replay(withCore(options));
}

const DROPPED: StepResult = { ok: false, reason: "malformed", detail: "dropped by a planted bug" };

function withCore<Options extends ExploreOptions>(options: Options): Options {
  const { plant = SOUND, core = explorer.CORE, unwatched = [], ignored = unwatched } = options;
  const planted: explorer.Core = {
    step(raft, input, now) {
      let result = DROPPED;
      for (const each of plant.inputs?.(raft, input) ?? [input]) {
        result = core.step(raft, each, now);
        plant.stepped?.(raft, each);
      }
      return result;
    },
    takeEffects(raft) {
      const effects = core.takeEffects(raft);
      return plant.effects?.(raft, effects) ?? effects;
    },
  };
  return { ...options, core: planted, ignored };
}
