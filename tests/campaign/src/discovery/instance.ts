/** A replica's volume and its process, with what the checks need to know about them. */

import { troubleIn } from "@holdfast/member";
import type { Members, NodeId } from "@holdfast/raft";
import type { SimDisk } from "@holdfast/virtual";
import type { Pod } from "../deployments/pod.ts";

export interface Volume {
  /** That of the platform, or the one that the directory has drawn. */
  readonly number: number;
  disk: SimDisk;
  /** The cluster that it has entered; 0 while it is empty. */
  clusterId: number;
  /** It has committed entries of that cluster. */
  hasData: boolean;
  id: NodeId;
  /** The newest configuration in its log. */
  members: Members | undefined;
}

/** A call `who` that was answered. */
export interface Question {
  readonly askedAt: number;
  readonly isEmpty: boolean;
  /** How long the process that answered had run. */
  readonly upMs: number;
}

export class Instance {
  readonly pod: Pod;
  readonly volume: Volume;
  readonly startedAt: number;
  /** When it last ran and could be reached. */
  workedAt: number;
  isClosing = false;
  /** An operator waits for `holdfast init` here. */
  isInitializing = false;
  /** What DNS has last told it. */
  answer: readonly string[] = [];
  /** The last answer that it has got from each of these addresses. */
  readonly questions: Map<string, Question> = new Map();
  /** The members that have told it that they close. */
  readonly closers: Set<Instance> = new Set();

  constructor(pod: Pod, volume: Volume, now: number) {
    this.pod = pod;
    this.volume = volume;
    this.startedAt = now;
    this.workedAt = now;
  }

  get address(): string {
    return `${this.pod.ip}:1`;
  }

  get isWorking(): boolean {
    const { program, network } = this.pod;
    return program.process.isAlive && !program.process.isPaused && network.cut === "none";
  }

  /** Unlike the volume's, it is never out of date. */
  get clusterId(): number {
    const { volume, pod } = this;
    return volume.hasData ? volume.clusterId : (pod.parts?.port.clusterId ?? 0);
  }

  /** As in `status()`, which the platform's probe reads. */
  get trouble(): string | undefined {
    if (this.pod.parts === undefined) return "is not open";
    return troubleIn(this.pod.parts.member.health.conditions());
  }

  get isReady(): boolean {
    return this.trouble === undefined;
  }
}
