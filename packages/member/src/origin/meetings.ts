/**
 * What a member does when its cluster meets another one with the same past. A restored cluster
 * gives way to its origin if that still works (restore-11), and to a rival with a better claim
 * (restore-3). All its members then stop, and each remembers why (restore-12).
 */

import type { OperatorRequest } from "@holdfast/library";
import type { Disk, Replica } from "@holdfast/replica";
import { isSameAddress, type RestoredNode, type WatchOrigin } from "@holdfast/replica";
import { errorOf, isFinal, readDefeat } from "./defeat.ts";
import { ListedRivals } from "./listed-rivals.ts";
import { watchOrigin } from "./origin-watch.ts";
import { catchesUp, type MeetingHost, REPLY_MS, RestoredMember } from "./restored-member.ts";

const LOOK_MS = 20;

export class Meetings implements WatchOrigin {
  /** Undefined unless the cluster was restored. */
  restored: RestoredMember | undefined;
  readonly #host: MeetingHost;
  readonly #rivals: ListedRivals;
  /** Where an earlier process has found the origin. */
  #remembered: readonly string[] = [];
  /** Where that process ran. */
  #formerAddress: string | undefined;

  constructor(host: MeetingHost) {
    this.#host = host;
    this.#rivals = new ListedRivals(host.clock);
  }

  get isContested(): boolean {
    return this.#rivals.isContested;
  }

  async recall(disk: Disk): Promise<void> {
    const defeat = await readDefeat(disk);
    if (isFinal(defeat)) throw errorOf(defeat);
    this.#remembered = defeat?.addresses ?? [];
    this.#formerAddress = defeat?.ownAddress;
  }

  /** With discovery, the survey brings the claims. */
  met(address: string, isListed: boolean): void {
    if (this.#host.survey === undefined) this.#rivals.met(address, isListed);
  }

  async start(replica: Replica<unknown>, node: RestoredNode): Promise<void> {
    const { clock } = this.#host;
    const member = new RestoredMember(this.#host, replica, node);
    const end = clock.now() + REPLY_MS;
    const pause = (): Promise<void> => replica.pause(LOOK_MS, undefined);
    const serve = async (): Promise<void> => {
      while (member.isRunning && this.isContested) await pause();
      if (member.isRunning) node.serve();
    };
    this.restored = member;
    this.#rivals.start(member);
    // A copy at another address may run beside the origin. With discovery, addresses change anyway.
    if (this.#host.survey === undefined && member.address !== this.#formerAddress)
      this.#remembered = [];
    await watchOrigin(member, this.#remembered);
    while (member.isRunning && node.isAsking && clock.now() < end) await pause();
    await this.#rivals.asked();
    serve().catch((error: Error) => replica.broken(error));
  }

  /** Answers the call `claim`. */
  claimFor({ address }: OperatorRequest): object | null {
    if (this.restored?.isRunning !== true) return null;
    const { claim, node } = this.restored;
    const listsCaller = node.listed.some((one) => isSameAddress(one, `${address}`));
    return { address: this.restored.address, listsCaller, ...claim };
  }

  /** Answers the call `writes`, which comes from a cluster that was restored from this one. */
  async hasWritesAfter(request: OperatorRequest, replica: Replica<unknown>): Promise<unknown> {
    const fork = { index: Number(request["index"]), term: Number(request["term"]) };
    const isCurrent = await catchesUp(replica);
    const isAfter = this.#host.lastWrite?.isAfter(fork);
    return isAfter || isCurrent ? isAfter : undefined;
  }
}
