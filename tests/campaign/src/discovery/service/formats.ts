/** Checks that a directory which has heard all members keeps the newest format (identity-17). */

import type { NodeId } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft";
import { FORMATS } from "@holdfast/replica";
import type { Caller, ServiceJudge } from "./context.ts";

export class FormatWatch {
  /** The members that each directory has heard, by its cluster and its id. */
  readonly #heard = new Map<string, readonly NodeId[]>();

  /** Call it when the deployment has healed, so that what the member has heard is on its disk. */
  note({ member: { replica } }: Caller): void {
    const { clusterId, id, format } = replica.status();
    if (format < FORMATS.newest) return;
    this.#heard.set(`${clusterId} ${id}`, receiversOf(replica.members));
  }

  /** Call it when the member has opened. */
  start({ member: { replica }, program }: Caller, judge: ServiceJudge): void {
    const { clusterId, id } = replica.status();
    const key = `${clusterId} ${id}`;
    // A start drops the peers that are no longer members.
    const heard = receiversOf(replica.members).filter((one) => this.#heard.get(key)?.includes(one));
    this.#heard.set(key, heard);
    program.after(replica.standing.electionTimeoutMs + 1, () => {
      if (!receiversOf(replica.members).every((one) => heard.includes(one))) return;
      const { format } = replica.status();
      const check = "format: a member that is away doesn't lower it";
      judge.expect(check, format === FORMATS.newest, program, () => `it is ${format}`);
    });
  }
}
