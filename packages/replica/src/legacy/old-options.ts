/** The options of `openReplica` in release fc882c7. */

import { makeConfig } from "@holdfast/raft";
import { nextWord, seedWord } from "@holdfast/raft/internal";
import type { ReplicaOptions } from "../options.ts";
import { derivedFounding } from "./founding.ts";

/** @deprecated Pass a function as `random`, and leave `clusterId` out. */
export interface SeededReplicaOptions<R> extends Omit<ReplicaOptions<R>, "random"> {
  /** Files and nodes of another cluster are refused. */
  readonly clusterId: number;
  /** A seed, another one at each start. */
  readonly random: number;
}

/** The networks of such programs may not carry hellos, so their nodes can't meet to be founded. */
export function fromSeeded<R>(
  options: ReplicaOptions<R> | SeededReplicaOptions<R>,
): ReplicaOptions<R> {
  if (!isSeeded(options)) return options;
  const { voters } = makeConfig(options.config).members;
  const founding = derivedFounding(options.clusterId ?? 1, voters);
  let word = seedWord(options.random, options.config.id);
  const random = (): number => {
    word = nextWord(word);
    return word;
  };
  return { founding, ...options, random };
}

function isSeeded<R>(
  options: ReplicaOptions<R> | SeededReplicaOptions<R>,
): options is SeededReplicaOptions<R> {
  return typeof options.random === "number";
}
