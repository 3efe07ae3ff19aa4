/**
 * Lets the first release of a deployment act as Holdfast 0.11, which lacks cluster format 8, and
 * checks how the cluster moves to that format (formats-1, formats-2).
 */

import { type Index, receiversOf, type Write } from "@holdfast/raft";
import { FORMATS, formatBegunBy, IDENTITY_NAME, type Probe } from "@holdfast/replica";
import type { Pod } from "../../deployments/pod.ts";
import type { Fleet } from "../fleet.ts";
import type { Instance } from "../instance.ts";
import type { Caller, ServiceJudge } from "./context.ts";

/** The place and the value of the version that 0.11 refuses in an identity file. */
const [VERSION_AT, RAISED_VERSION] = [4, 6];

export class FormatWatch {
  readonly #fleet: Fleet;
  readonly #judge: ServiceJudge;
  readonly #oldPods = new WeakSet<Pod>();
  /** By cluster: the first entry at which a member has applied the format. */
  readonly #begunAt = new Map<number, Index>();
  #hasRestored = false;

  constructor(fleet: Fleet, judge: ServiceJudge) {
    this.#fleet = fleet;
    this.#judge = judge;
  }

  /**
   * Returns the option `holdsFormat` for a process of the old release. The simulator has only
   * today's restore, whose cluster has the format, so all processes count as new after one.
   */
  runAsOld(pod: Pod): () => boolean {
    this.#oldPods.add(pod);
    return () => this.#isOld(pod);
  }

  probeOf(pod: Pod, own: () => Instance): Probe {
    return {
      writing: (write) => void (hasEntry(write) && this.#checkMembers(pod)),
      durable: (write) => void (hasEntry(write) && this.#checkVersion(pod)),
      applied: (entry) => {
        if (formatBegunBy(entry) < FORMATS.newest) return;
        const { clusterId } = own();
        this.#begunAt.set(
          clusterId,
          Math.min(entry.index, this.#begunAt.get(clusterId) ?? Number.POSITIVE_INFINITY),
        );
      },
    };
  }

  /** Call it when the deployment has healed. */
  check({ member: { replica }, program }: Caller): void {
    const { clusterId, applied, format } = replica.status();
    if (clusterId === 0 || applied < (this.#begunAt.get(clusterId) ?? Number.POSITIVE_INFINITY))
      return;
    const check = "format: it never ends";
    this.#judge.expect(check, format === FORMATS.newest, program, () => `it is ${format}`);
  }

  #isOld(pod: Pod): boolean {
    this.#hasRestored ||= this.#fleet.all.some((one) => one.pod.parts?.member.replica.origin);
    return this.#oldPods.has(pod) && !this.#hasRestored;
  }

  #checkMembers({ parts, program }: Pod): void {
    const replica = parts?.member.replica;
    if (replica?.status().role !== "leader") return;
    const members = receiversOf(replica.members);
    const old = this.#fleet.all.find(
      ({ pod, volume, clusterId }) =>
        this.#isOld(pod) && clusterId === replica.status().clusterId && members.includes(volume.id),
    );
    const check = "format: it waits for all members";
    this.#judge.expect(check, !old, program, () => `${old?.address} is old`);
  }

  #checkVersion({ disk, program }: Pod): void {
    const judge = this.#judge;
    const left = disk.copy({ clock: undefined }).crash({ keep: "none" });
    const check = async (): Promise<void> => {
      const [version] = await (await left.open(IDENTITY_NAME)).read(VERSION_AT, 1);
      const isRaised = version === RAISED_VERSION;
      judge.expect("format: the directory is raised first", isRaised, program, () => `${version}`);
    };
    judge.spawn(check());
  }
}

function hasEntry({ entries }: Write): boolean {
  return entries.some((entry) => formatBegunBy(entry) === FORMATS.newest);
}
