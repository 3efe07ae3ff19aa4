/** The order of a rolling upgrade of three members, the same for applications and servers. */

import { printLine } from "@holdfast/cli";
import type { ProgramGroup } from "@holdfast/testkit";
import type { Release } from "./program/records.ts";

export const IDS: readonly number[] = [1, 2, 3];

/** Where a run takes place. */
export interface Site {
  readonly dir: string;
  readonly checkouts: { readonly [Name in Release]: string };
  readonly processes: ProgramGroup;
}

/** A cluster under load. Its members are the processes `member-1` to `member-3`. */
export interface Subject {
  /** Whether a member also returns to the old release. */
  readonly goesBack?: boolean;
  /** Each member restarts only once, as other runs cover the rest. */
  readonly isBrief?: boolean;
  start(id: number, release: Release): void;
  /** Resolves when all members are well, and all callers have got more work done. */
  progress(): Promise<void>;
  lead(id: number): Promise<void>;
}

/** Each release leads members of the other, and brings one up to date that was down. */
export async function roll(subject: Subject, processes: ProgramGroup): Promise<void> {
  const step = async (text: string, action: () => unknown): Promise<void> => {
    printLine(`  ${text}`);
    await action();
    await subject.progress();
  };
  const restart = (id: number, signal: NodeJS.Signals, release: Release): Promise<void> =>
    step(`member ${id}: ${signal}, then the ${release} release`, async () => {
      await processes.stop(`member-${id}`, signal);
      await subject.progress();
      subject.start(id, release);
    });
  const lead = (id: number): Promise<void> => step(`member ${id} leads`, () => subject.lead(id));

  await step("three members of the old release", () => IDS.map((id) => subject.start(id, "old")));
  await restart(1, "SIGTERM", "new");
  await lead(1);
  if (!subject.isBrief) await restart(3, "SIGKILL", "old");
  await lead(3);
  await restart(2, "SIGKILL", "new");
  if (subject.goesBack) {
    await restart(2, "SIGTERM", "old");
    await restart(2, "SIGTERM", "new");
  }
  await restart(3, "SIGTERM", "new");
  if (subject.isBrief) return;
  // Now the log has entries of both releases.
  for (const id of IDS) await restart(id, "SIGKILL", "new");
}
