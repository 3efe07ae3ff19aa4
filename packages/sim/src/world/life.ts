/** One process of a server, from its start to its end. */

import type { Index, NodeId, Raft } from "@holdfast/raft";
import type { PackingMachine } from "@holdfast/replica";
import {
  type Machine,
  NotCommittedError,
  OutcomeUnknownError,
  type Replica,
  ResultLostError,
} from "@holdfast/replica";
import type { NodeClock, Process } from "@holdfast/virtual";
import type { SimulatedMachine } from "../application.ts";
import type { Answer } from "../clients/cluster.ts";

export interface Life {
  /** The node's id in the options. */
  readonly id: NodeId;
  /** Number of this start of the server, from 1. */
  readonly starts: number;
  readonly process: Process;
  readonly clock: NodeClock;
  readonly machine: SimulatedMachine;
  /** The last command that the machine was given. */
  given: { readonly index: Index; readonly command: Uint8Array } | undefined;
  /** The machine had kept the state up to here when the process started. */
  machineHas: Index;
  raft: Raft | undefined;
  replica: Replica<unknown> | undefined;
  /** Clients that wait for an answer from this process. */
  readonly waiting: Set<(answer: Answer) => void>;
  /** Virtual time, in ms, until which it is paused; 0 if it never was. */
  sleepsUntil: number;
  isClosing: boolean;
}

/** A process that takes part. */
export type OpenLife = Life & { readonly raft: Raft; readonly replica: Replica<unknown> };

export function isOpen(life: Life): life is OpenLife {
  return life.raft !== undefined && life.replica !== undefined;
}

/** Throws any other error, as the API promises only these. */
export function answerOf(error: unknown, life: OpenLife): Answer {
  if (error instanceof NotCommittedError) return { kind: "failed", reason: error.reason };
  if (error instanceof ResultLostError) {
    const { index, term } = error;
    const { results, position } = life.machine;
    // A machine that keeps its state isn't given old commands again, so their results are lost.
    const isKept = results !== undefined && position === undefined;
    return { kind: "unknown", applied: { index, term, isKept } };
  }
  if (!(error instanceof OutcomeUnknownError)) throw error;
  if (error.reason !== "timeout") return { kind: "unknown" };
  const later = life.replica.outcome(error).then(
    (applied): Answer => ({ kind: "ok", ...applied }),
    (final: unknown) => answerOf(final, life),
  );
  return { kind: "unknown", later };
}

/** The machine of this process. Notes what it is given. */
export function noted(life: Life): Machine<unknown> & PackingMachine {
  const { machine } = life;
  const position = machine.position?.bind(machine);
  return {
    apply(command, at) {
      life.given = { index: at.index, command };
      return machine.apply(command, at);
    },
    get deadline() {
      return machine.deadline ?? Number.POSITIVE_INFINITY;
    },
    expire: (at) => machine.expire?.(at),
    snapshot: (resume) => machine.snapshot(resume),
    saveWithPacks: machine.saveWithPacks?.bind(machine),
    patchPacks: machine.patchPacks,
    packUser: machine.packUser,
    restore: (chunks, at) => machine.restore(chunks, at),
    results: machine.results,
    ...(position && {
      position: async () => {
        const kept = await position();
        life.machineHas = kept.index;
        return kept;
      },
    }),
  };
}
